package node

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ed25519"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/node/config"
)

// eventTimeout is the timeout for events that should happen soon.
const eventTimeout = 30 * time.Second

// machine is the environment of a test node: its directory, its addresses, and the running node, if any.
type machine struct {
	t    testing.TB
	dir  string
	addr string
	peer string
	// flags are given at each start.
	flags []string
	log   *logbook
	node  *Node
}

func newMachine(t testing.TB) *machine {
	t.Helper()
	m := &machine{t: t, dir: filepath.Join(t.TempDir(), "data"), addr: freeAddr(t), peer: freeAddr(t), log: &logbook{}}
	t.Cleanup(func() {
		m.stop()
		if t.Failed() {
			t.Logf("%s said:\n%s", m.addr, m.log)
		}
	})
	return m
}

// freeAddr returns an unused loopback address.
func freeAddr(t testing.TB) string {
	t.Helper()
	addr, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

func newTestKey(t testing.TB) ed25519.PrivateKey {
	t.Helper()
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// config returns settings of a node with few tablets.
func (m *machine) config(flags ...string) config.Serve {
	m.t.Helper()
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	config.Flags(fs)
	args := append([]string{
		"--dir", m.dir, "--addr", m.addr, "--peer-addr", m.peer, "--http-addr", "", "--cluster-addr", "", "--tablets", "16", "--memory", "64MiB",
		"--replace-after", "3s",
	}, append(slices.Clone(m.flags), flags...)...)
	if err := fs.Parse(args); err != nil {
		m.t.Fatal(err)
	}
	cfg, err := config.Load(fs, nil)
	if err != nil {
		m.t.Fatal(err)
	}
	return cfg
}

func (m *machine) open(ctx context.Context, flags ...string) (*Node, error) {
	return Open(ctx, m.config(flags...), httpd.Build{Version: "test", Commit: "c0ffee"}, slog.New(slog.NewTextHandler(m.log, nil)))
}

// start starts a node and waits until it is ready.
func (m *machine) start(flags ...string) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
	defer cancel()
	n, err := m.open(ctx, flags...)
	if err != nil {
		m.t.Fatalf("start %s: %v\n%s", m.addr, err, m.log)
	}
	m.node = n
	eventually(m.t, m.addr+" is ready", func() error { return n.Ready() })
}

// stop stops the node gracefully and reports the error of Close.
func (m *machine) stop() {
	if m.node == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
	defer cancel()
	if err := m.node.Close(ctx); err != nil {
		m.t.Errorf("close %s: %v", m.addr, err)
	}
	m.node = nil
}

// eventually waits until cond returns nil.
func eventually(t testing.TB, what string, cond func() error) {
	t.Helper()
	var err error
	for end := time.Now().Add(eventTimeout); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if err = cond(); err == nil {
			return
		}
	}
	t.Fatalf("still not: %s: %v", what, err)
}

// healthy waits until the node reports a healthy cluster with this number of nodes.
func (m *machine) healthy(nodes int) {
	m.t.Helper()
	b := &backend{node: m.node}
	eventually(m.t, "a healthy cluster", func() error {
		s, err := b.Status(context.Background())
		if err == nil && (!s.Healthy || s.Nodes.Up != nodes || s.Tablets.Moving > 0) {
			err = fmt.Errorf("%+v", s)
		}
		return err
	})
}

// client is a connection of a Redis client.
type client struct {
	t    testing.TB
	conn net.Conn
	r    *bufio.Reader
}

func (m *machine) client() *client {
	m.t.Helper()
	conn, err := net.Dial("tcp", m.addr)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { conn.Close() })
	return &client{m.t, conn, bufio.NewReader(conn)}
}

// do sends a command and returns its reply as text.
func (c *client) do(args ...string) (string, error) {
	if err := c.conn.SetDeadline(time.Now().Add(eventTimeout)); err != nil {
		return "", err
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "*%d\r\n", len(args))
	for _, a := range args {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(a), a)
	}
	if _, err := c.conn.Write(b.Bytes()); err != nil {
		return "", err
	}
	return c.reply()
}

// reply reads one reply. For a list it reads only the header.
func (c *client) reply() (string, error) {
	line, err := c.r.ReadString('\n')
	if err != nil {
		return "", err
	}
	line = strings.TrimSuffix(line, "\r\n")
	if line[0] != '$' || line == "$-1" {
		return line, nil
	}
	n, err := strconv.Atoi(line[1:])
	if err != nil {
		return "", err
	}
	value := make([]byte, n+2)
	_, err = io.ReadFull(c.r, value)
	return string(value[:n]), err
}

func (c *client) must(want string, args ...string) {
	c.t.Helper()
	if got, err := c.do(args...); err != nil || got != want {
		c.t.Fatalf("%q: %q, %v; want %q", args, got, err, want)
	}
}

// logbook is a log that tests can read.
type logbook struct {
	mu sync.Mutex
	b  bytes.Buffer // guarded by mu
}

// Write implements io.Writer.
func (l *logbook) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

// String returns everything that was logged.
func (l *logbook) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}
