package node

import (
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/serving/notices"
	"github.com/quorddb/quord/internal/storage/kv"
)

// effects implements driver.Host for a worker.
type effects struct{ *worker }

func (w effects) Now() core.Now { return w.clock.now() }

func (w effects) Schedule() driver.Schedule {
	w.scheduledAt = elapsed()
	if w.fixed != nil {
		return *w.fixed
	}
	return w.times.Schedule(w.scheduledAt, len(w.members) == 0)
}

func (w effects) Begin(t *core.Turn) {
	if t.Sync {
		w.times.Wrote(elapsed(), len(t.Write.Log))
	}
	w.configureFront() // before a status tells other nodes that this one has the new users
}

func (w effects) Send(to ident.NodeID, frame []byte) { w.frames(to, frame) }

func (w effects) Write(write *kv.Write, sync bool) error {
	w.task.Flush() // the followers write while this node does
	return w.write(write, sync)
}

func (w effects) Evaluate() *kv.Write {
	start := elapsed()
	changes := w.core.Apply()
	if changes != nil {
		w.evaluation = elapsed() - start
		w.times.Evaluated(w.evaluation)
	}
	return changes
}

func (w effects) Store(changes *kv.Write) error {
	err := w.write(changes, false)
	if err == nil && len(changes.Derived) > 0 && w.evaluated != nil {
		w.evaluated(w.evaluation)
	}
	return err
}

func (w effects) Applied(messages *notices.Batch) {
	if messages != nil {
		w.publisher.post(messages, func() { w.inbox.call(func(c *core.Core) { c.Notices().Delivered(messages) }) })
	}
}
