package node

import (
	"context"
	"path/filepath"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/serving/disks"
	"github.com/quorddb/quord/internal/storage/store"
)

const (
	// Intervals for measuring the free disk space. spaceEvery applies while there is much more than should stay free.
	spaceEvery    = time.Second
	lowSpaceEvery = 200 * time.Millisecond
	// maxBallast and ballastShare determine the size of the ballast.
	maxBallast   = 64 << 20
	ballastShare = 256
)

// watchDiskSpace reports the free disk space to the core and creates the ballast while there is enough space. It also
// checks that the data directory still exists. If not, the store fails, and the worker stops the node. Each round lets
// the store prove its last sync, and use what the format allows.
func (n *Node) watchDiskSpace() {
	failed, kept, separated, low := false, true, false, false
	onTmpfs := store.InMemory(filepath.Join(n.cfg.Dir, storeDir)) == "tmpfs" // where a ballast takes memory
	if onTmpfs {
		_ = n.store.RemoveBallast() // that of an earlier release only wastes memory
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-n.store.Grown():
		case <-n.ctx.Done():
			return
		}
		timer.Reset(lowSpaceEvery)
		if n.store.CheckDir() != nil {
			return
		}
		n.store.ProveIfQuiet()
		if n.worker.core.Format().Has(format.PlainStrings) {
			n.store.MarkPlainValues()
		}
		if !separated {
			separated = n.separateValues()
		}
		free, total, err := n.store.DiskSpace()
		switch {
		case err != nil:
			if !failed && n.ctx.Err() == nil {
				n.log.Warn("the room on the disk cannot be measured", "error", err)
			}
			failed = true
		case total > 0:
			failed = false
			if free/4 > store.MinFree(total) {
				timer.Reset(spaceEvery)
			}
			n.worker.do(n.ctx, func(c *core.Core) {
				c.GrowDisk(total, store.MinFree(total))
				c.SetDiskFree(free)
			})
			if s := n.standalone; !low && free < store.MinFree(total) && s != nil && s.OnLowDisk != nil {
				s.OnLowDisk()
			}
			low = free < store.MinFree(total) || low && free < 2*store.MinFree(total)
			ballast := min(maxBallast, total/ballastShare)
			if !onTmpfs && free > 2*store.MinFree(total)+ballast {
				err := n.store.KeepBallast(int64(ballast))
				if err != nil && kept && n.ctx.Err() == nil {
					n.log.Info("no room can be set aside on this file system", "error", err)
				}
				kept = err == nil
			}
		}
	}
}

// reclaimSpace lets the store free the space of deleted data, and tells the core how much it takes.
func (n *Node) reclaimSpace() {
	ticker := time.NewTicker(store.ReclaimEvery)
	defer ticker.Stop()
	for {
		if m, err := n.store.Metrics(); err == nil { // otherwise the core keeps the earlier size
			n.worker.do(n.ctx, func(c *core.Core) { c.SetStoredBytes(m.DiskBytes) })
		}
		reclaim := n.store.Reclaim
		select {
		case <-ticker.C:
		case <-n.store.Checkpointed():
			reclaim = n.store.Tidy
		case <-n.ctx.Done():
			return
		}
		var data int64
		var uncounted bool
		if !n.worker.do(n.ctx, func(c *core.Core) { data, uncounted = c.ReplicaBytes(), core.HasUncountedData(c) }) {
			return
		}
		n.store.SetUncounted(uncounted)
		if err := reclaim(n.ctx, data); err != nil && n.ctx.Err() == nil && n.store.Err() == nil {
			n.log.Warn("the space of deleted data could not be freed", "error", err)
		}
	}
}

// FilledByLeave implements operator.Node.
func (b *backend) FilledByLeave(ctx context.Context) (string, error) {
	tablets, err := b.Tablets(ctx)
	if err != nil {
		return "", err
	}
	return ask(ctx, b.node.worker, func(c *core.Core, done func(string, error)) {
		done(disks.FilledWithout(c.Membership(), b.node.self, tablets), nil)
	})
}
