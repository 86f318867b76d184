// Package notices makes the messages that log entries cause in the tablets that a node leads: those that scripts and transactions
// publish, keyspace notifications, and the changed keys for clients that keep values in a cache of their own (CLIENT TRACKING).
//
// The replica that has proposed an entry publishes its messages when it has applied it; for a batch, the coordinator does. So a message leaves
// once, after the commit, and a subscriber that reads a key then sees the change. A retry or the replay of a log publishes nothing. If that
// replica stops first, the messages are lost: no other one can know whether they have left.
//
// # Order
//
// From format.OrderedMessages on, two writes with a common key publish in the order of their commits. The messages of one node arrive in
// their order. So only a change of the publishing node needs care, and the earlier node first waits until its messages are delivered:
//
//	from a leader to the coordinator   the reply to Prepare waits (Wrap)
//	from the coordinator to a leader   Finish waits, and so the keys stay locked (package coordinator). Keys move in this way, too
//	from a leader to the next one      the transfer of leadership waits (tablet.Config.Publishes). A split keeps the leader
//	from a leader to the client        the reply waits (Wrap), so the messages of the client's next command come later
//
// The worker itself never waits. The order does not hold for a node that is late (package pubsub), nor for the last messages of a leader that fails.
//
// # Caches
//
// A client learns of each change that was applied after it has read the key:
//   - The node of the client has subscribed to pubsub.CacheTopic before the read, and the read has seen the state of the leader.
//   - The leader publishes the key when it has applied the change. If it fails before that, the next leader declares all keys
//     changed.
//
// Concurrency: One goroutine uses a Notices. Any may call Watch and Watched. The package is pure.
package notices

import (
	"fmt"
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// Notices collects the messages of a turn.
type Notices struct {
	Wanted  statemachine.EventFilter
	Changed Keys   // in this turn
	Origin  uint64 // of the messages about changed keys; random at first

	number      uint64            // of the latest such message
	used        atomic.Bool       // clients of any node have a cache
	channels    eval.EventClasses // the kinds of channels on which the events are published
	ordered     bool              // the cluster has format.OrderedMessages
	next        *Batch            // the messages of this turn, or nil
	undelivered []*Batch          // the awaited batches, in their order
}

// HasWork reports whether Published has messages.
func (n *Notices) HasWork() bool { return n.next != nil }

// Watched reports whether clients of any node have a cache.
func (n *Notices) Watched() bool { return n.used.Load() }

// Notifies reports whether keyspace notifications are switched on.
func (n *Notices) Notifies() bool { return n.channels.Published() != 0 }

// publish adds a message to the batch of this turn. The caller must not modify its bytes afterwards.
func (n *Notices) publish(m Message) {
	if n.next == nil {
		n.next = new(Batch)
	}
	n.next.Messages = append(n.next.Messages, m)
}

// Published returns the messages since the last call, or nil. The caller publishes them on all nodes at the end of a turn.
func (n *Notices) Published() *Batch {
	b := n.next
	n.next = nil
	return b
}

// Adopt adopts the setting notify-keyspace-events in a new registry.
func (n *Notices) Adopt(r *registry.Registry) {
	classes, _ := eval.ParseEvents(r.Parameters()["notify-keyspace-events"]) // none if this version does not know a letter
	n.Wanted.Set(classes.Published() | eval.MessageEvent)
	n.ordered = r.Settings().Has(format.OrderedMessages)
	n.channels = classes
}

// PublishEvents publishes events, which are now visible. slots are those of their tablet, or none for the coordinator's. It returns the batch
// that later messages about the same keys have to wait for, or nil.
func (n *Notices) PublishEvents(events statemachine.Events, slots slot.Range) *Batch {
	awaited := false
	notify := func(channel, payload []byte) {
		n.publish(Message{Publication: pubsub.Publication{Message: pubsub.Message{Channel: channel, Payload: payload}, Expendable: true}, Awaited: n.ordered})
		awaited = awaited || n.ordered
	}
	for _, e := range events {
		if e.IsMessage {
			channel, payload := e.Message()
			n.publish(Message{Publication: pubsub.Publication{Message: pubsub.Message{Kind: kindOf(e.Name), Channel: channel, Payload: payload}}, Awaited: true})
			awaited = true
			continue
		}
		if n.channels&eval.KeyChannel != 0 {
			notify(fmt.Appendf(nil, "__keyspace@%d__:%s", e.Database, e.Key), []byte(e.Name))
		}
		if n.channels&eval.EventChannel != 0 {
			notify(fmt.Appendf(nil, "__keyevent@%d__:%s", e.Database, e.Name), e.Key)
		}
	}
	if !awaited {
		return nil
	}
	n.await(slots)
	return n.next
}

// Keys is a set of keys that have changed.
type Keys struct {
	keys  []pubsub.ChangedKey
	bytes int
	all   bool // any key may have changed
}

// maxChangedKeys bounds the size of one message. If more has changed in one turn, any key may have changed.
const maxChangedKeys = 64 << 10

// Watch switches the messages about changed keys on or off. Any goroutine may call it.
func (n *Notices) Watch(on bool) { n.used.Store(on) }

// Note records a changed key, which the caller must not modify; one without a name stands for all keys.
func (x *Keys) Note(key pubsub.ChangedKey) {
	const overhead = 48
	switch {
	case x.all:
	case key.Name == nil || x.bytes+len(key.Name)+overhead > maxChangedKeys:
		x.Forget()
	default:
		x.keys = append(x.keys, key)
		x.bytes += len(key.Name) + overhead
	}
}

// Take moves the keys of another set to this one.
func (x *Keys) Take(other *Keys) {
	if other.all {
		x.Forget()
	}
	for _, key := range other.keys {
		x.Note(key)
	}
	*other = Keys{}
}

// Forget makes clients forget all keys.
func (x *Keys) Forget() { *x = Keys{all: true} }

// PublishChanges publishes the changes of this turn, which are now visible.
func (n *Notices) PublishChanges() {
	switch used := n.used.Load(); {
	case !used && n.number > 0: // the next subscriber expects the number 1
		n.Origin, n.number = n.Origin+1, 0
	case used && (n.Changed.all || len(n.Changed.keys) > 0):
		n.number++
		changed := pubsub.ChangedKeys{Origin: n.Origin, Number: n.number, Keys: n.Changed.keys, All: n.Changed.all}
		n.publish(Message{Publication: pubsub.Publication{Message: changed.Message(), Expendable: true}})
	}
	n.Changed = Keys{}
}
