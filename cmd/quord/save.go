package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
)

const (
	// savePause passes before the backup of a BGSAVE. Tools for Redis Cluster send that to every master, and one backup then serves all that
	// are asked within a second. Otherwise --backup-keep would delete an earlier one for each node.
	savePause = time.Second + 2*clocksDiffer
	// clocksDiffer is by how much the clocks of two nodes may differ.
	clocksDiffer = 250 * time.Millisecond
)

// backupOfNode returns what a node does for SAVE and BGSAVE: the work of `quord backup`. It returns nil without --backup-to.
func backupOfNode(cfg config.Serve, log *slog.Logger) (node.Backup, error) {
	if cfg.BackupTo == "" {
		return nil, nil //nolint:nilnil // nothing is saved
	}
	dest, err := bucket.Open(cfg.BackupTo, os.Getenv)
	if err != nil {
		return nil, usagef("--backup-to: %w", err)
	}
	recipients, err := backup.ParseRecipients(cfg.BackupRecipients)
	if err != nil {
		return nil, usagef("--backup-recipient: %w", err)
	}
	progress := backup.Progress{Log: slog.NewLogLogger(log.Handler(), slog.LevelInfo).Writer(), Show: func(string) {}}
	options := backup.TakeOptions{To: recipients, Version: thisBuild().Version, Progress: progress}
	return func(ctx context.Context, connect func() net.Conn) error {
		options := options
		options.Since = time.Now().Add(clocksDiffer)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(savePause):
		}
		b, err := backup.Take(ctx, client.Login{Addr: "this node", Through: connect}, dest, options)
		if errors.Is(err, backup.ErrDone) {
			return nil
		}
		if b == nil {
			return err
		}
		log.Info("a backup is complete", "path", b.Path(), "keys", b.Keys, "bytes", b.Size())
		if cfg.BackupKeep > 0 {
			_, unpruned := b.Prune(ctx, cfg.BackupKeep, progress.Log)
			err = errors.Join(err, unpruned)
		}
		return err
	}, nil
}
