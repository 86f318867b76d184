package core

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/cut"
)

// Backups returns the node's part in backups.
func (c *Core) Backups() *cut.Node { return c.backups }

// cutHost implements cut.Host.
type cutHost struct{ core *Core }

func (h cutHost) PauseBatches(until time.Duration) { h.core.txn.coordinator.Pause(until) }
func (h cutHost) BetweenBatches() bool             { return h.core.txn.coordinator.Idle() }

func (h cutHost) Load() cut.Load {
	return cut.Load{Uses: h.core.uses + countLookups(h.core), Busy: h.core.processors.Worker >= growth.MostBusy}
}

// keepHistory makes the tablets that a node leads follow the setting of history, and trim their changes while they are idle.
func keepHistory(c *Core) {
	r := c.members.Registry()
	id, millis, used := r.History()
	if !used {
		return
	}
	low := func(replica tablet.Replica) bool {
		n, live := c.members.Node(replica.Node)
		return replica.Node == c.self && c.disk.low || live && n.Status.DiskLow
	}
	for _, p := range c.tablets {
		if !p.led || p.group == nil {
			continue
		}
		wanted := backlog.Settings{ID: history.ID(id), Millis: millis, Bytes: backlog.MaxBytes, Revision: r.Revision()}
		switch {
		case id == 0:
			wanted.Bytes = 0
		case slices.ContainsFunc(p.group.Descriptor().Replicas, low):
			wanted.Bytes = backlog.LowBytes
		case p.group.Format().Has(format.LargeTablets):
			wanted.Bytes = tablet.HistoryOf(p.group).Bound(p.group.Sizes().Bytes.Total())
		}
		if p.history.Keep(p.group, c.now.Mono, wanted) {
			c.touch(p)
		}
	}
}
