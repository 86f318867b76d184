// Package notices makes the messages that log entries cause in the tablets that a node leads: keyspace notifications, and the
// changed keys for clients that keep values in a cache of their own (CLIENT TRACKING).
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

	number    uint64            // of the latest such message
	used      atomic.Bool       // clients of any node have a cache
	channels  eval.EventClasses // the kinds of channels on which the events are published
	published []pubsub.Message
}

// HasWork reports whether Published has messages.
func (n *Notices) HasWork() bool { return len(n.published) > 0 }

// Watched reports whether clients of any node have a cache.
func (n *Notices) Watched() bool { return n.used.Load() }

// Publish publishes messages that a log entry has caused: keyspace notifications, and changed keys for clients' caches.
// The replica that answers the entry's request calls it when the entry is applied. So the messages go out once, after the
// commit, and a subscriber that reads a key then sees the change. The caller must not modify their bytes afterwards. If the
// replica stops before, the messages are lost.
func (n *Notices) Publish(messages ...pubsub.Message) { n.published = append(n.published, messages...) }

// Published returns the messages since the last call. The caller publishes them on all nodes at the end of a turn.
func (n *Notices) Published() []pubsub.Message {
	messages := n.published
	n.published = nil
	return messages
}

// Adopt adopts the setting notify-keyspace-events in a new registry.
func (n *Notices) Adopt(r *registry.Registry) {
	classes, _ := eval.ParseEvents(r.Parameters()["notify-keyspace-events"]) // none if this version does not know a letter
	n.Wanted.Set(classes.Published())
	n.channels = classes
}

// PublishEvents publishes events, which are now visible.
func (n *Notices) PublishEvents(events statemachine.Events) {
	for _, e := range events {
		if n.channels&eval.KeyChannel != 0 {
			n.Publish(pubsub.Message{Channel: fmt.Appendf(nil, "__keyspace@%d__:%s", e.Database, e.Key), Payload: []byte(e.Name)})
		}
		if n.channels&eval.EventChannel != 0 {
			n.Publish(pubsub.Message{Channel: fmt.Appendf(nil, "__keyevent@%d__:%s", e.Database, e.Name), Payload: e.Key})
		}
	}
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
		n.Publish(changed.Message())
	}
	n.Changed = Keys{}
}
