package notices

import (
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
)

// Batch holds the messages of one turn. The node publishes them in their order, and after those of earlier batches.
type Batch struct {
	Messages []Message
	// Awaited is set if a message is. The node then calls Notices.Delivered when each of these is delivered or lost. It waits for
	// no other node for longer than pubsub.Patience, which bounds the undelivered batches and the replies that wait for them.
	Awaited bool

	slots     []slot.Range // of the tablets with awaited messages
	then      []func(*Batch)
	delivered bool
	over      bool            // it and all earlier ones are delivered
	clients   map[topic]int64 // nil until CountSubscribers needs it
}

// Message is a message in a Batch. The node sets the Owner of its Publication, and Here.
type Message struct {
	pubsub.Publication
	// Awaited is set for a message whose order is kept.
	Awaited bool
	// Here is the number of the clients on this node that have been sent the message.
	Here int
}

type topic struct {
	kind    pubsub.Kind
	channel string
}

// await makes the batch of this turn an undelivered one, with messages about some slots.
func (n *Notices) await(slots slot.Range) {
	b := n.next
	if !b.Awaited {
		b.Awaited, n.undelivered = true, append(n.undelivered, b)
	}
	b.slots = append(b.slots, slots)
}

// Delivered reports that the awaited messages of a batch are delivered or lost. Those who wait for it go on when all earlier batches are, too.
func (n *Notices) Delivered(b *Batch) {
	b.delivered = true
	for len(n.undelivered) > 0 && n.undelivered[0].delivered {
		first := n.undelivered[0]
		n.undelivered[0], n.undelivered = nil, n.undelivered[1:]
		first.over = true
		for _, fn := range first.then {
			fn(first)
		}
	}
}

// Undelivered returns the latest batch with messages about some of these slots that is not delivered yet, or nil.
func (n *Notices) Undelivered(slots slot.Range) *Batch {
	for _, b := range slices.Backward(n.undelivered) {
		if slices.ContainsFunc(b.slots, slots.Overlaps) {
			return b
		}
	}
	return nil
}

// Then calls fn when an undelivered batch and all earlier ones are delivered.
func (b *Batch) Then(fn func(*Batch)) { b.then = append(b.then, fn) }

// Waits reports whether the replies to a write have to wait for the undelivered messages of its tablet. While keyspace notifications
// are on, any write may publish.
func (n *Notices) Waits(commands []request.Command) bool {
	if n.Notifies() {
		return true
	}
	for i := range commands {
		if commands[i].Spec == txn.PrepareCommand || commands[i].MayPublish() {
			return true
		}
	}
	return false
}

// Wrap returns the waiter for such a write to a tablet that g leads. It passes the replies to w after the delivery. hold wraps a waiter in
// those that must hear of the write when it is applied. If they hold the replies back, that overlaps with the delivery.
func (n *Notices) Wrap(g *tablet.Group, commands []request.Command, w tablet.Waiter, hold func(tablet.Waiter) tablet.Waiter) tablet.Waiter {
	waiter := &deliveryWaiter{notices: n, group: g, last: afterDelivery{Waiter: w}}
	if slices.ContainsFunc(commands, func(c request.Command) bool { return c.HasPublish() }) {
		waiter.last.commands, _ = request.Clone(commands) // their sender may reuse them when it gives up
	}
	waiter.Waiter = hold(&waiter.last)
	return waiter
}

// deliveryWaiter notes the batch that a write has to wait for.
type deliveryWaiter struct {
	tablet.Waiter
	notices *Notices
	group   *tablet.Group
	last    afterDelivery
}

// CountLookups implements tablet.LookupCounter.
func (w *deliveryWaiter) CountLookups(found, missed uint64) {
	if counter, ok := w.last.Waiter.(tablet.LookupCounter); ok {
		counter.CountLookups(found, missed)
	}
}

// Ended implements tablet.Waiter.
func (w *deliveryWaiter) Ended(o request.Outcome, replies [][]byte) {
	w.last.batch = w.notices.Undelivered(w.group.Slots())
	w.Waiter.Ended(o, replies)
}

// afterDelivery passes replies on when a batch is delivered.
type afterDelivery struct {
	tablet.Waiter
	batch    *Batch            // may be nil
	commands []request.Command // nil unless a reply counts subscribers
}

// Ended implements tablet.Waiter.
func (w *afterDelivery) Ended(o request.Outcome, replies [][]byte) {
	if w.batch == nil || o != request.Done {
		w.Waiter.Ended(o, replies)
		return
	}
	end := func(b *Batch) { w.Waiter.Ended(o, b.CountSubscribers(w.commands, replies)) }
	if w.batch.over {
		end(w.batch)
	} else {
		w.batch.Then(end)
	}
}

// CountSubscribers returns replies in which each PUBLISH of a transaction has the number of the clients that its channel's messages in the
// delivered batch have reached. The evaluation has replied 0, because all replicas must agree.
func (b *Batch) CountSubscribers(commands []request.Command, replies [][]byte) [][]byte {
	shared := true // the tablet keeps the replies for a retry
	for i := range min(len(commands), len(replies)) {
		if !commands[i].HasPublish() {
			continue
		}
		if shared {
			replies, shared = slices.Clone(replies), false
		}
		replies[i] = b.countIn(&commands[i], replies[i])
	}
	return replies
}

// countIn is CountSubscribers for one transaction. It leaves the reply of one that was not executed as it is.
func (b *Batch) countIn(exec *request.Command, reply []byte) []byte {
	t, _ := exec.Transaction() // a damaged one is empty
	n, rest, err := resp.Elements(command.AfterEffects(reply))
	if err != nil || n != len(t.Commands) {
		return reply
	}
	out := append(make([]byte, 0, len(reply)), reply[:len(reply)-len(rest)]...)
	for _, c := range t.Commands {
		size, err := resp.Len(rest)
		if err != nil {
			return reply
		}
		if c.Spec.Publishes() && rest[0] == ':' {
			out = resp.AppendInt(out, b.reached(topic{kindOf(c.Spec.Name), string(c.Args[1])}))
		} else {
			out = append(out, rest[:size]...)
		}
		rest = rest[size:]
	}
	return out
}

// reached returns the number of the clients that the last message of a channel has reached.
func (b *Batch) reached(t topic) int64 {
	if b.clients == nil {
		b.clients = map[topic]int64{}
		for i := range b.Messages {
			if m := &b.Messages[i]; m.Awaited && !m.Expendable {
				b.clients[topic{m.Kind, string(m.Channel)}] = m.Clients + int64(m.Here)
			}
		}
	}
	return b.clients[t]
}

// kindOf returns the kind of the channels of PUBLISH or SPUBLISH.
func kindOf(name string) pubsub.Kind {
	if name == "spublish" {
		return pubsub.Shard
	}
	return pubsub.Channel
}
