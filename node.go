package quord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/cli/rdbsave"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/node"
)

// closeWithin bounds the time that Close gives to running requests.
const closeWithin = 30 * time.Second

// Node is a running node. Its methods may be called from any goroutine.
type Node struct {
	node *node.Node
	stop func() error // stops the node once; later calls wait for the first one, and return its result
}

// Open starts a node. It returns when the node is a member of its cluster and accepts clients. A new node waits for a
// member in Config.Join until ctx ends. After Open has returned, ctx has no effect.
//
// A new member gets its replicas in the background. QUORD.STATUS and `quord status` tell when the cluster is healthy.
func Open(ctx context.Context, cfg Config) (*Node, error) {
	settings, err := cfg.resolve()
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return nil, fmt.Errorf("quord: %w", err)
	}
	inner, err := node.OpenWith(ctx, settings, build(), cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler)), nil, rdbsave.Prepare, nil)
	if err != nil {
		if len(cfg.Join) > 0 && errors.Is(err, ctx.Err()) {
			err = fmt.Errorf("no member at %s has admitted it (Config.Join takes peer addresses): %w", strings.Join(cfg.Join, ", "), err)
		}
		return nil, fmt.Errorf("quord: start the node in %s: %w", cfg.Dir, err)
	}
	n := &Node{node: inner, stop: sync.OnceValue(func() error {
		ctx, cancel := context.WithTimeout(context.Background(), closeWithin)
		defer cancel()
		if err := errors.Join(inner.Close(ctx), inner.Wait()); err != nil {
			return fmt.Errorf("quord: the node in %s: %w", cfg.Dir, err)
		}
		return nil
	})}
	go n.Wait() // a node that stops by itself closes its ports, so that its clients go to other nodes
	return n, nil
}

// Addr returns the address for Redis clients, host:port.
func (n *Node) Addr() string { return n.node.Addresses().RESP }

// PeerAddr returns the address for Config.Join of other nodes, host:port.
func (n *Node) PeerAddr() string { return n.node.Addresses().Peer }

// Close hands the node's leaderships to other nodes, gives running requests up to 30 seconds, and frees the addresses
// and the directory. The node stays a member of its cluster. Close returns the same as Wait, and may be called again.
func (n *Node) Close() error { return n.stop() }

// Wait returns when the node has stopped. The result is nil after Close or `quord leave`. Otherwise it is the cause,
// such as a failed disk.
func (n *Node) Wait() error {
	_ = n.node.Wait() // stop returns the cause
	return n.stop()
}

// build returns the version of this module in the host program, which `quord ring` shows.
func build() httpd.Build {
	b := httpd.Build{Version: "devel", Commit: "unknown"}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range info.Deps {
			if m.Path == "github.com/quorddb/quord" && m.Replace == nil && m.Version != "(devel)" {
				b.Version = m.Version
			}
		}
	}
	return b
}
