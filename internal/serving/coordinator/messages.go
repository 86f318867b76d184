package coordinator

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/serving/notices"
)

// messages returns the messages of the batch for the entry of its commit, from which the next coordinator can repeat them.
func (b *batch) messages() []byte {
	if len(b.events) == 0 || !b.c.group.Format().Has(format.RepeatedMessages) {
		return nil
	}
	stamp := pubsub.Stamp{Place: pubsub.Place{Index: b.id.Serial}, Term: b.id.Term, Time: b.data.time}
	for _, p := range b.asked {
		stamp.Prepared = append(stamp.Prepared, pubsub.Place{Slots: p.slots, Index: p.index})
	}
	return notices.EncodeBatch(&stamp, b.events)
}
