package node

import (
	"context"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
)

// ReadBackup implements server.Backend.
func (b *backend) ReadBackup(ctx context.Context, node string, q wire.BackupRead) (*wire.BackupPage, error) {
	return ask(ctx, b.node.worker, func(c *core.Core, done func(*wire.BackupPage, error)) {
		m, err := c.Membership().Registry().Find(node)
		if err != nil {
			done(nil, err)
			return
		}
		c.Backups().Read(m.ID, q, func(page *wire.BackupPage) { done(page, nil) })
	})
}

// AnnounceBackup implements server.Backend.
func (b *backend) AnnounceBackup(ctx context.Context, m wire.BackupNotice) error {
	if !b.node.worker.do(ctx, func(c *core.Core) { c.Backups().Announce(&m) }) {
		return errStopping
	}
	return nil
}

// KeepsHistory implements operator.Node.
func (b *backend) KeepsHistory(ctx context.Context) bool {
	var id uint64
	b.node.worker.do(ctx, func(c *core.Core) { id, _, _ = c.Membership().Registry().History() })
	return id != 0
}
