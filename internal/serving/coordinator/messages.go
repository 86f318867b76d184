package coordinator

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/serving/notices"
)

// receivers returns the replies to PUBLISH for the scripts of the batch. They stay the same in all passes.
func (b *batch) receivers() statemachine.Receivers {
	var scripts []request.Command
	for i := range b.items {
		if cmd := b.items[i].command; cmd.MayPublish() {
			scripts = append(scripts, *cmd)
		}
	}
	return b.c.host.Receivers(b.c.group, scripts)
}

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
