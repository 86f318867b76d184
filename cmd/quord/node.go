package main

import (
	"context"
	"log/slog"

	"github.com/quorddb/quord/internal/cli/rdbsave"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
)

// runningNode is the interface of a started node for serve.
type runningNode interface {
	// Banner returns one line with the addresses, the id of the node and that of the cluster.
	Banner() string
	// SearchBytes returns the memory that the indexes take.
	SearchBytes() int64
	// Wait returns when the node stops by itself: nil after it has left the cluster, otherwise the cause.
	Wait() error
	// Close refuses new requests, transfers leadership, flushes the store and stops.
	Close(ctx context.Context) error
}

// openFunc starts a node. It returns when the node is a member of its cluster and serves requests, or when ctx ends.
type openFunc func(ctx context.Context, cfg config.Serve, log *slog.Logger) (runningNode, error)

func openNode(ctx context.Context, cfg config.Serve, log *slog.Logger) (runningNode, error) {
	return openNodeWith(ctx, cfg, log, rdbsave.Prepare, nil)
}

func openNodeWith(ctx context.Context, cfg config.Serve, log *slog.Logger, rdb server.PrepareRDB, standalone *node.Standalone) (runningNode, error) {
	backup, err := backupOfNode(cfg, log)
	if err != nil {
		return nil, err
	}
	b := thisBuild()
	n, err := node.OpenWith(ctx, cfg, httpd.Build{Version: b.Version, Commit: b.Commit}, log, backup, rdb, standalone)
	if err != nil {
		return nil, err // not n: a nil *Node is not a nil runningNode
	}
	return n, nil
}
