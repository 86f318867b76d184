package embedded

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord"
	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cli/client"
)

// patience bounds every wait.
const patience = 2 * time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open starts a node. Its context ends at once, which must not stop the node.
func open(t *testing.T, cfg quord.Config) *quord.Node {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	n, err := quord.Open(ctx, cfg)
	must(t, err)
	t.Cleanup(func() { _ = n.Close() }) // tests that care about the result close the node themselves
	return n
}

func connect(t *testing.T, n *quord.Node) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: n.Addr(), ReadTimeout: patience})
	t.Cleanup(func() { must(t, c.Close()) })
	return c
}

func eventually(t *testing.T, try func() error) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for range time.Tick(50 * time.Millisecond) {
		if err := try(); err == nil || time.Now().After(deadline) {
			must(t, err)
			return
		}
	}
}

func awaitHealthy(t *testing.T, n *quord.Node, nodes int) {
	t.Helper()
	c := client.New(client.Login{Addr: n.Addr(), Protocol: 3}, patience)
	defer c.Close()
	eventually(t, func() error {
		var s admin.Status
		if err := c.Ask(t.Context(), &s, "QUORD.STATUS"); err != nil || !s.Healthy || s.Nodes.Up != nodes {
			return fmt.Errorf("want %d healthy nodes, got %+v (%v)", nodes, s, err)
		}
		return nil
	})
}

func wantValue(t *testing.T, n *quord.Node, key, want string) {
	t.Helper()
	c, got := connect(t, n), ""
	eventually(t, func() (err error) {
		if got, err = c.Get(t.Context(), key).Result(); errors.Is(err, redis.Nil) {
			return nil
		}
		return err
	})
	if got != want {
		t.Fatalf("%s is %q, want %q", key, got, want)
	}
}

// Three nodes in one process survive the loss of one, and find each other again at new ports.
func TestClusterInOneProcess(t *testing.T) {
	short.Skip(t, short.RealTime)
	t.Parallel()
	dir := t.TempDir()
	start := func() (nodes []*quord.Node) {
		var join []string
		for _, name := range []string{"a", "b", "c"} {
			nodes = append(nodes, open(t, quord.Config{Dir: filepath.Join(dir, name), Join: join}))
			join = []string{nodes[0].PeerAddr()}
		}
		awaitHealthy(t, nodes[0], 3)
		return nodes
	}
	nodes := start()
	for _, addr := range []string{nodes[0].Addr(), nodes[0].PeerAddr()} {
		if !strings.HasPrefix(addr, "127.0.0.1:") {
			t.Errorf("the default address %s is not loopback", addr)
		}
	}
	must(t, connect(t, nodes[0]).Set(t.Context(), "k", "v", 0).Err())
	must(t, nodes[0].Close())
	wantValue(t, nodes[1], "k", "v")
	for _, n := range nodes {
		must(t, errors.Join(n.Close(), n.Wait()))
	}
	wantValue(t, start()[2], "k", "v")
}

// A node that ends by itself tells its program, and frees its directory and its address.
func TestNodeLeaves(t *testing.T) {
	short.Skip(t, short.RealTime)
	t.Parallel()
	addr, err := freeport.Addr()
	must(t, err)
	first := open(t, quord.Config{Dir: t.TempDir()})
	second := open(t, quord.Config{Dir: t.TempDir(), Addr: addr, Join: []string{first.PeerAddr()}})
	awaitHealthy(t, first, 2)
	t.Log(connect(t, second).Do(t.Context(), "QUORD.LEAVE")) // the connection may end before the reply
	eventually(t, func() error {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			return nil
		}
		return errors.Join(errors.New("the node still accepts clients"), c.Close())
	})
	must(t, second.Wait())
}

// Two nodes in one directory would destroy its data, whatever names they know it by.
func TestDirectoryHasOneNode(t *testing.T) {
	top := t.TempDir()
	t.Chdir(top)
	must(t, os.Symlink(top, "link"))
	n := open(t, quord.Config{Dir: "link/new/data"})
	for _, dir := range []string{"link/new/data", "new/data/", filepath.Join(top, "new/data")} {
		if _, err := quord.Open(t.Context(), quord.Config{Dir: dir}); err == nil || !strings.Contains(err.Error(), "in use") {
			t.Fatalf("a second node in %s: %v", dir, err)
		}
	}
	t.Chdir(t.TempDir())
	must(t, connect(t, n).Set(t.Context(), "k", "v", 0).Err())
	must(t, n.Close())
	wantValue(t, open(t, quord.Config{Dir: filepath.Join(top, "new/data")}), "k", "v")
}

// The settings of `quord serve` take effect.
func TestSettings(t *testing.T) {
	t.Parallel()
	n := open(t, quord.Config{Dir: t.TempDir(), Settings: map[string]string{"password": "secret"}})
	if err := connect(t, n).Ping(t.Context()).Err(); !redis.HasErrorPrefix(err, "NOAUTH") {
		t.Errorf("a client without the password: %v", err)
	}
	c := redis.NewClient(&redis.Options{Addr: n.Addr(), Password: "secret", ReadTimeout: patience})
	must(t, errors.Join(c.Ping(t.Context()).Err(), c.Close()))
}

// A mistake is named, and leaves no directory behind.
func TestMistakes(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer taken.Close()
	dir := filepath.Join(t.TempDir(), "data")
	for want, cfg := range map[string]quord.Config{
		"Config.Dir is empty":              {},
		"without a password only loopback": {Dir: dir, Addr: "0.0.0.0:0"},
		"address already in use":           {Dir: dir, PeerAddr: taken.Addr().String()},
		`join "a:b:c" (Config)`:            {Dir: dir, Join: []string{"a:b:c"}},
		"did you mean memory?":             {Dir: dir, Settings: map[string]string{"memroy": "1GiB"}},
		"want a size of at least":          {Dir: dir, Settings: map[string]string{"memory": "1"}},
		"use Config.Logger":                {Dir: dir, Settings: map[string]string{"log-level": "debug"}},
	} {
		if _, err := quord.Open(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", cfg, err, want)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Fatalf("%+v has made the directory", cfg)
		}
	}
}

// A node that finds no member gives up with its context, and can be opened again.
func TestJoinEndsWithContext(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	go func() {
		defer cancel()
		if c, err := silent.Accept(); err == nil {
			_ = c.Close()
		}
	}()
	cfg := quord.Config{Dir: t.TempDir(), Join: []string{silent.Addr().String()}}
	if _, err := quord.Open(ctx, cfg); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "no member at "+cfg.Join[0]) {
		t.Fatal(err)
	}
	cfg.Join = []string{open(t, quord.Config{Dir: t.TempDir()}).PeerAddr()}
	awaitHealthy(t, open(t, cfg), 2)
}
