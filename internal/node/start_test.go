package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// Two processes never use the same directory. The second one gets an error that says why, and the first one is not
// affected.
func TestDirectoryInUse(t *testing.T) {
	m := newMachine(t)
	m.start("--init")
	other := newMachine(t)
	other.dir = m.dir
	_, err := other.open(context.Background())
	if err == nil || !strings.Contains(err.Error(), m.dir) || !strings.Contains(err.Error(), "in use") {
		t.Errorf("a second process: %v", err)
	}
	m.client().must("+OK", "SET", "a", "b")
}

// If an address is in use, the error contains it, and nothing has been written.
func TestAddressInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, which := range []string{"addr", "peer-addr", "http-addr"} {
		m := newMachine(t)
		_, err := m.open(context.Background(), "--init", "--"+which, l.Addr().String())
		if err == nil || !strings.Contains(err.Error(), "--"+which+" "+l.Addr().String()) {
			t.Errorf("%s in use: %v", which, err)
		}
		if _, err := os.Stat(m.dir); err == nil {
			t.Error("a data directory was made")
		}
		for _, a := range []string{m.addr, m.peer} {
			free, err := net.Listen("tcp", a)
			if err != nil {
				t.Errorf("%s is still listened on: %v", a, err)
				continue
			}
			free.Close()
		}
	}
}

// Until a node can serve requests, the system refuses connections of clients, so that they use another node at once.
func TestNoConnectionsBeforeTheNodeServes(t *testing.T) {
	m := newMachine(t)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		_, err := m.open(ctx, "--join", freeAddr(t)) // nobody answers there
		ended <- err
	}()
	eventually(t, "the node accepts connections of other nodes", func() error {
		conn, err := net.Dial("tcp", m.peer)
		if err == nil {
			conn.Close()
		}
		return err
	})
	if conn, err := net.Dial("tcp", m.addr); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a client connects: %v, %v", conn, err)
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("the node ends with %v", err)
	}
	m.start("--init")
	m.client().must("+PONG", "PING")
}

// An address without a host, or an unspecified one, accepts clients by IPv4 and IPv6, if the machine has both.
func TestBind(t *testing.T) {
	for address, clients := range map[string][]string{
		"127.0.0.1:0": {"127.0.0.1"}, "localhost:0": {"localhost"}, ":0": {"127.0.0.1", "::1"}, "0.0.0.0:0": {"127.0.0.1"}, "[::1]:0": {"::1"},
	} {
		usual, err := net.Listen("tcp", address)
		if err != nil {
			t.Logf("this machine has no %s: %v", address, err)
			continue
		}
		usual.Close()
		b, err := bind(address)
		if err != nil {
			t.Errorf("%s: %v", address, err)
			continue
		}
		if got, want := b.addr.(*net.TCPAddr), usual.Addr().(*net.TCPAddr); !got.IP.Equal(want.IP) || got.Port == 0 {
			t.Errorf("%s is bound to %v, want %v", address, got, want)
		}
		l, err := b.listen()
		if err != nil {
			t.Fatalf("%s: %v", address, err)
		}
		for _, host := range clients {
			conn, err := net.Dial("tcp", net.JoinHostPort(host, strconv.Itoa(l.Addr().(*net.TCPAddr).Port)))
			if err != nil {
				t.Errorf("%s, from %s: %v", address, host, err)
				continue
			}
			conn.Close()
		}
		l.Close()
	}
	if _, err := bind("nowhere.invalid:1"); err == nil {
		t.Error("an unknown host is bound")
	}
}

// Without its key, a directory is unusable: a node with a new key could vote a second time in the same term.
func TestLostOrDamagedKey(t *testing.T) {
	m := newMachine(t)
	m.start("--init")
	m.client().must("+OK", "SET", "key", "value")
	m.stop()
	path := filepath.Join(m.dir, keyFile)
	pem, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, bad := range []struct{ content, want string }{
		{"", "want a PEM block"}, {"-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n", path + " is no key"},
	} {
		if err := os.WriteFile(path, []byte(bad.content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := m.open(context.Background()); err == nil || !strings.Contains(err.Error(), bad.want) {
			t.Errorf("key %q: %v", bad.content, err)
		}
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if _, err := m.open(context.Background(), "--init"); err == nil || !strings.Contains(err.Error(), "identity is lost") {
		t.Errorf("without its key: %v", err)
	}
	// Any 32 bytes are a valid key, so a key with a flipped bit is that of another node. The data must survive the
	// attempt to start with it.
	if _, err := makeKey(m.dir); err != nil {
		t.Fatal(err)
	}
	if _, err := m.open(context.Background()); err == nil || !strings.Contains(err.Error(), "Put the right key back") {
		t.Errorf("with another key: %v", err)
	}
	if err := os.WriteFile(path, pem, 0o600); err != nil {
		t.Fatal(err)
	}
	// The store may be missing because a file system is not mounted. A new, empty cluster under the old identity would
	// be mistaken for the existing one.
	held, away := filepath.Join(m.dir, storeDir), filepath.Join(m.dir, "away")
	if err := os.Rename(held, away); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{nil, {"--init"}, {"--join", "127.0.0.1:1"}} {
		if _, err := m.open(context.Background(), args...); err == nil || !strings.Contains(err.Error(), "but no store") {
			t.Errorf("without its store, %v: %v", args, err)
		}
	}
	if err := os.Rename(away, held); err != nil {
		t.Fatal(err)
	}
	m.start()
	m.client().must("value", "GET", "key")
}

// If the registry of a node is damaged, the node starts only with --join. Then it gets the registry from other nodes
// and keeps its identity.
func TestDamagedRegistry(t *testing.T) {
	one, other := newMachine(t), newMachine(t)
	one.start("--init")
	other.start("--join", one.peer)
	one.healthy(2)
	other.client().must("+OK", "SET", "key", "value")
	self := other.node.self
	other.stop()
	s, err := store.Open(store.Config{Dir: filepath.Join(other.dir, storeDir)})
	if err != nil {
		t.Fatal(err)
	}
	w := &kv.Write{State: []kv.Op{
		{Kind: kv.Set, Key: []byte("r"), Value: []byte("damaged")}, {Kind: kv.Set, Key: []byte("nregistry"), Value: []byte("damaged")},
	}}
	if err := errors.Join(commit(s, w), s.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := other.open(context.Background()); err == nil || !strings.Contains(err.Error(), "--join") {
		t.Fatalf("without --join: %v", err)
	}
	other.start("--join", one.peer)
	one.healthy(2)
	if other.node.self != self {
		t.Fatalf("node %s has become %s", self, other.node.self)
	}
	other.client().must("value", "GET", "key")
}

// If the first start ends before it has created the key, for example because the disk is full, it leaves an empty
// store. The next start continues from there.
func TestStartIsCutBeforeTheKey(t *testing.T) {
	m := newMachine(t)
	cfg := m.config()
	s, err := store.Open(store.Config{Dir: filepath.Join(cfg.Dir, storeDir)})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	m.start("--init")
	m.client().must("+OK", "SET", "key", "value")
}

// If --join contains a node of another cluster, either the node or the list is wrong. The node reports that it is not
// ready, and why, but continues to serve its data.
func TestOtherCluster(t *testing.T) {
	t.Parallel()
	one, other := newMachine(t), newMachine(t)
	one.start("--init")
	other.start("--init")
	other.client().must("+OK", "SET", "a", "other")
	if _, err := other.node.net.DialSeed(context.Background(), one.peer); err == nil || !strings.Contains(err.Error(), "never merge") {
		t.Errorf("dialled: %v", err)
	}
	eventually(t, "a word in the log", func() error {
		if !strings.Contains(one.log.String(), "never merge") {
			return errors.New("none yet")
		}
		return nil
	})
	other.stop()
	ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
	defer cancel()
	var err error
	if other.node, err = other.open(ctx, "--join", one.peer); err != nil {
		t.Fatal(err)
	}
	other.unready("--join names members of cluster")
	one.healthy(1)
	other.client().must("other", "GET", "a")
}

// A node with a new address keeps its identity.
func TestOtherAddress(t *testing.T) {
	t.Parallel()
	ms := []*machine{newMachine(t), newMachine(t), newMachine(t)}
	ms[0].start("--init")
	ms[1].start("--join", ms[0].peer)
	ms[2].start("--join", ms[0].peer)
	ms[0].healthy(3)
	ms[1].stop()
	ms[1].addr, ms[1].peer = freeAddr(t), freeAddr(t)
	ms[1].start()
	ms[0].healthy(3)
	eventually(t, "the new address", func() error {
		r, err := (&backend{node: ms[2].node}).Ring(context.Background())
		if err == nil && !strings.Contains(fmt.Sprintf("%+v", r), ms[1].peer) {
			err = fmt.Errorf("%+v", r)
		}
		return err
	})
}

// A node whose data directory was removed must stop, with or without writes, because it can no longer keep acknowledged
// data.
func TestDirectoryRemovedWhileRunning(t *testing.T) {
	for _, busy := range []bool{false, true} {
		m := newMachine(t)
		m.start("--init")
		c := m.client()
		c.must("+OK", "SET", "a", "b")
		// The node may add a file to a directory that is being emptied, but not to one that has another name.
		if err := errors.Join(os.Rename(m.dir, m.dir+".gone"), os.RemoveAll(m.dir+".gone")); err != nil {
			t.Fatal(err)
		}
		if busy {
			if got, err := c.do("SET", "a", "c"); err == nil && got == "+OK" {
				t.Error("a write was acknowledged after the directory had been removed")
			}
		}
		if err := m.node.Wait(); !errors.Is(err, store.ErrDirGone) {
			t.Errorf("busy %t: %v", busy, err)
		}
		if err := m.node.Close(t.Context()); !errors.Is(err, store.ErrDirGone) {
			t.Errorf("busy %t: close: %v", busy, err)
		}
		m.node = nil
	}
}
