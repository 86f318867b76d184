package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorddb/quord/internal/base/durable"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/storage/store"
)

// Standalone describes a node that runs in the place of redis-server. It is the only member of its cluster, and has no port for
// peers.
type Standalone struct {
	server.Standalone
	// Binds replace all TCP addresses of the settings but that for HTTP. There may be none.
	Binds []Bind
	// Prepare runs when the node has bound its addresses and can serve, before it accepts the first client. connect returns a
	// connection that has all rights. An error ends the start.
	Prepare func(ctx context.Context, connect func() net.Conn) error
	// OnLowDisk, unless it is nil, is called each time the free space falls so low that the node refuses writes.
	OnLowDisk func()
}

// Bind is a TCP address for clients. As in Redis it belongs to either IPv4 or IPv6, and a name stands for an address of IPv4.
type Bind struct {
	Addr string // host:port
	// Optional lets the node start if the machine lacks the address.
	Optional bool
}

// Exists reports whether a directory holds a node, or the remains of one. A directory that cannot be read counts as one.
func Exists(dir string) bool { return mayExist(KeyPath(dir)) || HasStore(dir) }

// HasStore is like Exists for the store alone.
func HasStore(dir string) bool { return mayExist(filepath.Join(dir, storeDir, store.FormatFile)) }

func mayExist(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, os.ErrNotExist)
}

// Paths returns all files and directories that a node makes in its directory, with the drafts of the files.
func Paths(dir string) []string {
	paths := []string{filepath.Join(dir, storeDir)}
	for _, name := range []string{keyFile, config.TokenName, auditHeadFile, passwordFile} {
		paths = append(paths, filepath.Join(dir, name), filepath.Join(dir, name+durable.Draft))
	}
	return paths
}

// listen binds the addresses.
func (s *Standalone) listen() (listeners, error) {
	l := listeners{peer: &noPeers{closed: make(chan struct{})}}
	for _, b := range s.Binds {
		network := "tcp4"
		if strings.HasPrefix(b.Addr, "[") {
			network = "tcp6"
		}
		at, err := bindOn(network, b.Addr)
		switch {
		case err == nil:
			l.clients = append(l.clients, at)
		case errors.Is(err, unix.EAFNOSUPPORT), b.Optional && errors.Is(err, unix.EADDRNOTAVAIL):
		default:
			return l, fmt.Errorf("%s cannot be listened on: %w", b.Addr, err)
		}
	}
	if len(s.Binds) > 0 && len(l.clients) == 0 {
		return l, errors.New("this machine has none of the addresses of bind")
	}
	return l, nil
}

// front returns the server's part. s may be nil.
func (s *Standalone) front() *server.Standalone {
	if s == nil {
		return nil
	}
	return &s.Standalone
}

// admitsOthers reports whether clients on other machines need no password if their user has none. s may be nil.
func (s *Standalone) admitsOthers() bool {
	return s != nil && !s.Protected && slices.ContainsFunc(s.Binds, func(b Bind) bool { return !config.IsLoopback(b.Addr) })
}

// dump returns nil unless the node writes the files of Redis. s may be nil.
func (s *Standalone) dump() *server.Dump {
	if s == nil {
		return nil
	}
	return s.Dump
}

// saveAtStop makes the last save, if one is due and the node has not failed. It returns a context for the rest of the stop, whose deadline is
// later than that of ctx by the time of the save.
func (n *Node) saveAtStop(ctx context.Context) (context.Context, context.CancelFunc, error) {
	began, dump := time.Now(), n.standalone.dump()
	select {
	case <-n.worker.done:
		dump = nil
	default:
	}
	err := dump.Finish()
	deadline, limited := ctx.Deadline()
	if dump == nil || !limited {
		return ctx, func() {}, err
	}
	rest, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(time.Since(began)))
	return rest, cancel, err
}

// checkAlone refuses a node whose cluster has grown: the others could not reach it, and its users would replace theirs. s and reg may
// be nil.
func (s *Standalone) checkAlone(reg *registry.Registry) error {
	if s == nil || reg == nil || len(reg.Members()) <= 1 {
		return nil
	}
	return fmt.Errorf("this node is one of %d members of a cluster: start it with `quord serve`", len(reg.Members()))
}

// prepare waits until the node can serve, and calls Prepare. s may be nil.
func (s *Standalone) prepare(ctx context.Context, n *Node) error {
	if s == nil {
		return nil
	}
	if s.Dump != nil {
		s.Dump.Attach(n.server.Load())
	}
	for {
		ready, err := ask(ctx, n.worker, func(c *core.Core, done func(bool, error)) { done(c.Ready() == nil, nil) })
		switch {
		case errors.Is(err, errStopping):
			<-n.worker.done
			return errors.Join(err, n.worker.cause)
		case err != nil:
			return err
		case ready:
			return s.Prepare(ctx, n.server.Load().ConnectSetup)
		}
		time.Sleep(tickEvery)
	}
}

// nowhere stands in the registry for an address that a member must have, and at which this node does not listen.
var nowhere = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}

// noPeers is a listener without a socket.
type noPeers struct {
	closing sync.Once
	closed  chan struct{}
}

func (l *noPeers) Addr() net.Addr { return nowhere }

func (l *noPeers) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l *noPeers) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return nil
}
