package server

import (
	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/serving/family"
)

// countLongPipeline counts the writes of a batch that would need the coordinator for their order, if the only tablet were split.
func (b *batch) countLongPipeline() {
	if len(b.calls) < growth.LongPipeline || b.slots.Len() > 1 || !b.plan.Rules().Ordered {
		return
	}
	var first, last *call
	writes := 0
	for i := range b.calls {
		if k := &b.calls[i]; k.kind == plannedCall && k.queue == nil {
			if _, ok := family.WrittenKey(k.entry.spec, k.args); ok {
				if writes, last = writes+1, k; first == nil {
					first = k
				}
			}
		}
	}
	slotOf := func(k *call) uint16 { return b.slots.Layout().Slot(k.database, k.args[k.entry.spec.First]) }
	if writes >= growth.LongPipeline && slotOf(first) != slotOf(last) {
		b.srv.cfg.Pipelines.Add(writes)
	}
}
