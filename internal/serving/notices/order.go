package notices

import (
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
)

// Batch holds the messages of one entry, or those about the changed keys of one turn. The node publishes them in their order, and after those of earlier batches.
type Batch struct {
	Messages []Message
	// Awaited is set if a message is. The node then calls Notices.Delivered when each of these is delivered or lost. It waits for
	// no other node for longer than pubsub.Patience, which bounds the undelivered batches and the replies that wait for them.
	Awaited bool

	next      *Batch // in this turn
	events    statemachine.Events
	slots     slot.Range // of the tablet
	write     writeID    // zero if the entry is no write of a node
	then      []func(*Batch)
	delivered bool
	clients   map[topic]int64 // nil until CountSubscribers needs it
	// singleFields counts towards maxSingleFields.
	singleFields int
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

// writeID identifies a write to a tablet in all its attempts.
type writeID struct {
	node         ident.NodeID
	boot, number uint64
}

func writeOf(id statemachine.RequestID) writeID { return writeID{id.Node, id.Boot, id.Number} }

func (b *Batch) add(p pubsub.Publication, awaited bool) {
	b.Messages, b.Awaited = append(b.Messages, Message{Publication: p, Awaited: awaited}), b.Awaited || awaited
}

// await makes a batch an undelivered one.
func (n *Notices) await(b *Batch) {
	n.undelivered = append(n.undelivered, b)
	if n.byWrite == nil {
		n.byWrite = map[writeID][]*Batch{}
	}
	if b.write != (writeID{}) {
		n.byWrite[b.write] = append(n.byWrite[b.write], b)
	}
}

// Delivered reports that the awaited messages of a batch are delivered or lost.
func (n *Notices) Delivered(b *Batch) {
	b.delivered = true
	for len(n.undelivered) > 0 && n.undelivered[0].delivered {
		n.undelivered[0], n.undelivered = nil, n.undelivered[1:]
	}
	if others := slices.DeleteFunc(n.byWrite[b.write], func(o *Batch) bool { return o == b }); len(others) > 0 {
		n.byWrite[b.write] = others
	} else {
		delete(n.byWrite, b.write)
	}
	for _, fn := range b.then {
		fn(b)
	}
	b.then, b.events = nil, nil
}

// Undelivered reports whether messages about some of these slots are not delivered yet.
func (n *Notices) Undelivered(slots slot.Range) bool {
	return slices.ContainsFunc(n.undelivered, func(b *Batch) bool { return !b.delivered && b.slots.Overlaps(slots) })
}

// concerns reports whether the batch may have messages about locked keys. The message of a script may be about any key of its tablet.
func (b *Batch) concerns(locks *txn.Locks) bool {
	return slices.ContainsFunc(b.events, func(e eval.Event) bool {
		key, _ := e.Subject()
		return e.IsMessage || locks.Has(e.Database, key)
	})
}

// Then calls fn when an undelivered batch is delivered.
func (b *Batch) Then(fn func(*Batch)) { b.then = append(b.then, fn) }

// Waits reports whether the replies to a write may have to wait for undelivered messages. While keyspace notifications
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

// Wrap returns the waiter for such a write to a tablet that g leads. It passes the replies on after the delivery. hold wraps a waiter in
// those that must hear of the write when it is applied. If they hold the replies back, that overlaps with the delivery.
func (n *Notices) Wrap(g *tablet.Group, r *tablet.Request, hold func(tablet.Waiter) tablet.Waiter) tablet.Waiter {
	commands := r.Commands
	waiter := &deliveryWaiter{notices: n, group: g, write: writeOf(r.ID), prepares: commands[0].Spec == txn.PrepareCommand, last: afterDelivery{Waiter: r.Waiter}}
	if slices.ContainsFunc(commands, func(c request.Command) bool { return c.HasPublish() }) {
		waiter.last.commands, _ = request.Clone(commands) // their sender may reuse them when it gives up
	}
	waiter.Waiter = hold(&waiter.last)
	return waiter
}

// deliveryWaiter notes the batches that a write has to wait for.
type deliveryWaiter struct {
	tablet.Waiter
	notices  *Notices
	group    *tablet.Group
	write    writeID
	prepares bool
	last     afterDelivery
}

// CountLookups implements tablet.LookupCounter.
func (w *deliveryWaiter) CountLookups(found, missed uint64) {
	if counter, ok := w.last.Waiter.(tablet.LookupCounter); ok {
		counter.CountLookups(found, missed)
	}
}

// Ended implements tablet.Waiter.
func (w *deliveryWaiter) Ended(o request.Outcome, replies [][]byte) {
	candidates := w.notices.byWrite[w.write]
	if w.prepares {
		candidates = w.notices.undelivered
	}
	for _, b := range candidates {
		if b.slots.Overlaps(w.group.Slots()) && (b.write == w.write || b.concerns(w.group.Locks())) {
			w.last.batches = append(w.last.batches, b)
		}
	}
	w.Waiter.Ended(o, replies)
}

// afterDelivery passes replies on when some batches are delivered.
type afterDelivery struct {
	tablet.Waiter
	batches  []*Batch
	commands []request.Command // nil unless a reply counts subscribers
}

// Ended implements tablet.Waiter.
func (w *afterDelivery) Ended(o request.Outcome, replies [][]byte) {
	for ; len(w.batches) > 0 && o == request.Done; w.batches = w.batches[1:] {
		b := w.batches[0]
		if !b.delivered {
			b.Then(func(*Batch) { w.Ended(o, replies) })
			return
		}
		replies = b.CountSubscribers(w.commands, replies)
	}
	w.Waiter.Ended(o, replies)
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
