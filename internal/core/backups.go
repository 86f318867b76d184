package core

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/cut"
)

// Backups returns the node's part in backups.
func (c *Core) Backups() *cut.Node { return c.backups }

// cutHost implements cut.Host.
type cutHost struct{ core *Core }

func (h cutHost) Slots() *slot.Map                 { return h.core.Slots() }
func (h cutHost) Submit(r *request.Request)        { h.core.submit(r) }
func (h cutHost) Others() []ident.NodeID           { return h.core.members.Others() }
func (h cutHost) Live(node ident.NodeID) bool      { return h.core.members.Live(node) }
func (h cutHost) PauseBatches(until time.Duration) { h.core.txn.coordinator.Pause(until) }
func (h cutHost) BetweenBatches() bool             { return h.core.txn.coordinator.Idle() }
func (h cutHost) DiskLow() bool                    { return h.core.disk.low }
func (h cutHost) InUse() bool                      { return h.core.now.Mono < h.core.usedAt+idleAfter }
func (h cutHost) InBackground(read, done func())   { h.core.inBackground(read, done) }
