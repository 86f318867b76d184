// Package notices makes the messages that log entries cause in the tablets that a node leads: those that scripts and transactions
// publish, keyspace notifications, and the changed keys for clients that keep values in a cache of their own (CLIENT TRACKING).
//
// The replica that has proposed an entry publishes its messages when it has applied it; for a batch, the coordinator does. So a message leaves
// after the commit, and a subscriber that reads a key then sees the change. A retry or the replay of a log publishes nothing. If that
// replica stops first, the next leader repeats the messages of scripts and transactions (repeat.go). Keyspace notifications are then lost.
//
// # Order
//
// From format.OrderedMessages on, two writes with a common key publish in the order of their commits. The messages of one node arrive in
// their order. So only a change of the publishing node needs care, and the earlier node first waits until its messages are delivered:
//
//	from a leader to the coordinator   the reply to Prepare waits for the messages that may concern its keys (Wrap)
//	from the coordinator to a leader   Finish waits, and so the keys stay locked (package coordinator). Keys move in this way, too
//	from a leader to the next one      the transfer of leadership waits (tablet.Config.Publishes). A split keeps the leader
//	from a leader to the client        the reply waits for the messages of its entry (Wrap), so those of the client's next command come later
//
// The worker itself never waits. The order does not hold for a node that is late (package pubsub), nor for the last notifications of a leader that fails.
//
// # Caches
//
// A client learns of each change that was applied after it has read the key:
//   - The node of the client has subscribed to pubsub.CacheTopic before the read, and the read has seen the state of the leader.
//   - The leader publishes the key when it has applied the change. If it fails before that, the next leader declares all keys
//     changed.
//
// Before a reply, the leader tells the client's node the number of its latest message about changed keys (Announce). So a session can
// wait for the invalidations of its own write.
//
// Concurrency: One goroutine uses a Notices. Any may call Watch, Watched, Announced, Dropped and Takeovers. The package is pure.
package notices

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/audience"
)

// Notices collects the messages of a turn.
type Notices struct {
	Wanted   statemachine.EventFilter
	Audience audience.Counter
	Changed  Keys   // in this turn
	Origin   uint64 // of the messages about changed keys; random at first

	number      uint64            // of the latest such message
	used        atomic.Bool       // clients of any node have a cache
	channels    eval.EventClasses // the kinds of channels on which the events are published
	ordered     bool              // the cluster has format.OrderedMessages
	announced   announcements
	first, last *Batch               // the batches of this turn, or nil
	undelivered []*Batch             // the awaited batches from the first undelivered one on, in their order
	byWrite     map[writeID][]*Batch // the undelivered ones; several tablets may have a write with the same number
	kept        kept
	committed   *pubsub.Stamp // of the latest batch with messages that this node has committed as the coordinator
	dropped     atomic.Uint64
	takeovers   atomic.Uint64
}

// Elected reports that this node has begun to lead a tablet.
func (n *Notices) Elected(g *tablet.Group) {
	n.Changed.Forget()
	if tablet.TookOver(g) {
		n.takeovers.Add(1)
	}
}

// Takeovers returns how often this node has succeeded a leader without a handover. No node can tell how many messages were lost then.
func (n *Notices) Takeovers() uint64 { return n.takeovers.Load() }

// Dropped returns the number of messages that this node should have published or repeated, and had no room for.
func (n *Notices) Dropped() uint64 { return n.dropped.Load() }

// HasWork reports whether Published has messages.
func (n *Notices) HasWork() bool { return n.first != nil }

// Watched reports whether clients of any node have a cache.
func (n *Notices) Watched() bool { return n.used.Load() }

// Notifies reports whether keyspace notifications are switched on.
func (n *Notices) Notifies() bool { return n.channels.Published() != 0 }

// post adds a batch to those of this turn. The caller must not modify its bytes afterwards.
func (n *Notices) post(b *Batch) {
	if n.first == nil {
		n.first = b
	} else {
		n.last.next = b
	}
	n.last = b
}

// Published returns the next batch, or nil. The caller publishes all of them on all nodes at the end of a turn.
func (n *Notices) Published() *Batch {
	b := n.first
	if b == nil {
		n.last = nil
		return nil
	}
	n.first, b.next = b.next, nil
	return b
}

// Adopt adopts the setting notify-keyspace-events in a new registry.
func (n *Notices) Adopt(r *registry.Registry) {
	classes, _ := eval.ParseEvents(r.Parameters()["notify-keyspace-events"]) // none if this version does not know a letter
	n.Wanted.Set(classes.Published() | eval.MessageEvent)
	n.ordered = r.Settings().Has(format.OrderedMessages)
	n.channels = classes
}

// Applied handles the events of the entries that a replica has applied in this turn, which are now visible.
func (n *Notices) Applied(now time.Duration, g *tablet.Group) {
	for _, e := range g.TakeEvents() {
		stamp := stampOf(&e)
		if !e.Own {
			n.kept.add(now, &e, stamp)
			continue
		}
		n.repeat(now, g)
		if e.Batch != nil {
			n.committed = stamp
		}
		if e.Batch != nil && (!g.Leading() || g.Term() != e.Term) { // the coordinator has dropped the batch, and this node may lead again
			n.kept.add(now, &e, stamp)
			continue
		}
		n.publish(e.Events, e.Slots, writeOf(e.ID), stamp, nil)
	}
	if g.Leading() {
		n.repeat(now, g)
	}
}

// PublishCommitted publishes the events of the batch that the coordinator has just committed. It returns the messages that later ones about
// the same keys have to wait for, or nil.
func (n *Notices) PublishCommitted(events statemachine.Events, masters Masters) *Batch {
	stamp := n.committed
	n.committed = nil
	return n.publish(events, slot.Range{}, writeID{}, stamp, masters)
}

// publish publishes the events of a write to some slots. stamp and masters may be nil. It returns their batch if that is awaited.
func (n *Notices) publish(events statemachine.Events, slots slot.Range, write writeID, stamp *pubsub.Stamp, masters Masters) *Batch {
	if len(events) == 0 {
		return nil
	}
	b := &Batch{events: events, slots: slots, write: write}
	for _, e := range events {
		if e.IsMessage {
			channel, payload := e.Message()
			if stamp != nil {
				next := *stamp
				next.Ordinal++
				stamp = &next
			}
			b.add(pubsub.Publication{Message: pubsub.Message{Kind: kindOf(e.Name), Channel: channel, Payload: payload, Stamp: stamp}}, true)
			continue
		}
		n.notify(b, &e, masters)
	}
	n.post(b)
	if !b.Awaited {
		return nil
	}
	n.await(b)
	return b
}
