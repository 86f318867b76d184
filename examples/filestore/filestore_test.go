package main

import (
	"crypto/ed25519"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/examples/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m, main) }

// Files outlive the leader of the ledger, and a reader notices a block or a root that the publisher has not written.
func TestPublishAndRead(t *testing.T) {
	c, dir, key := rig.Cluster(t), t.TempDir(), filepath.Join(t.TempDir(), "key")
	nodes := rig.Prefer(c, c.Nodes[0])
	run := func(args ...string) (string, error) {
		var stderr strings.Builder
		cmd := rig.Command(t, append([]string{nodes, "-key", key}, args...)...)
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			err = errors.New(stderr.String())
		}
		return string(out), err
	}
	want := func(text string, args ...string) {
		t.Helper()
		if out, err := run(args...); out != text || err != nil {
			t.Fatalf("%v: %.80q (%v), want %.80q", args, out, err, text)
		}
	}
	refused := func(reason string, args ...string) {
		t.Helper()
		if out, err := run(args...); out != "" || err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%v: %.80q (%v), want the error %q", args, out, err, reason)
		}
	}
	large := make([]byte, 5*blockSize+1)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(large) // it never fails
	write := func(name string, content []byte) { rig.Must(t, os.WriteFile(filepath.Join(dir, name), content, 0o644)) }
	rig.Must(t, os.Mkdir(filepath.Join(dir, "sub"), 0o755))
	write("sub/large", large)
	write("empty", nil)
	write("news", []byte("first"))
	line, err := run("publish", dir)
	rig.Must(t, err)
	publisher := strings.TrimSpace(line)

	leader := rig.Leader(t, c, ledger+publisher)
	nodes = rig.Prefer(c, leader)
	rig.Must(t, leader.Kill())
	want("\"empty\"\n\"news\"\n\"sub/large\"\n", "ls", publisher)
	want(string(large), "cat", publisher, "sub/large")
	want("", "cat", publisher, "empty")
	write("news", []byte("second"))
	want(line, "publish", dir)
	want("second", "cat", publisher, "news")

	refused("no file", "cat", publisher, "missing")
	refused("published nothing", "ls", strings.Repeat("0", 64))
	refused("holds the private key", "publish", filepath.Dir(key))

	db := redis.NewClient(&redis.Options{Addr: c.Running()[0].Addr})
	defer db.Close()
	rig.Eventually(t, func() error { return db.Set(t.Context(), "block:"+hashOf([]byte("second")), "forged", 0).Err() })
	refused("does not match its hash", "cat", publisher, "news")

	// The ledger lets any of its writers sign any key, so readers must check whose signature it is.
	owner, err := loadKey(key)
	rig.Must(t, err)
	other, err := loadKey(key + "2")
	rig.Must(t, err)
	v, err := store{db}.latest(t.Context(), ed25519.PublicKey(owner[32:]))
	rig.Must(t, err)
	signature := ed25519.Sign(other, signed(v.ledgerID, v.leafHash[:], ledger+publisher, v.root))
	rig.Eventually(t, func() error { return db.Do(t.Context(), "QUORD.WRITER", ledger, "ALLOW", []byte(other[32:])).Err() })
	rig.Eventually(t, func() error {
		return db.Do(t.Context(), "QUORD.APPEND", ledger+publisher, v.root, []byte(other[32:]), v.leafHash[:], signature).Err()
	})
	refused("publisher's signature", "ls", publisher)
}
