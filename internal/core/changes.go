package core

import (
	"bytes"
	"cmp"
	"sync/atomic"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/serving/waits"
)

// changes holds the changes of a tablet in this turn that clients may have to know.
type changes struct {
	cached changedKeys    // for clients that have them in a cache
	waited []waits.Change // for clients that wait for data
}

// noteChange records a change of a key for which clients may wait, or which they may have in a cache. Several goroutines may
// call it for different tablets, but none of them runs at the same time as another method (tablet.Lanes).
func (c *Core) noteChange(t uint32, change statemachine.Change) {
	p := c.tablet(t)
	if c.caches.used.Load() && p.led {
		p.changes.cached.note(pubsub.ChangedKey{Name: bytes.Clone(change.Key), Origin: cmp.Or(change.Writer, change.Write.Origin(t))})
	}
	if !c.waits.Idle() {
		p.changes.waited = c.waits.Note(p.changes.waited, t, change)
	}
}

// takeChanges collects the changes of a tablet.
func (c *Core) takeChanges(p *tabletState) {
	c.caches.take(&p.changes.cached)
	c.waits.Changed(p.changes.waited)
	p.changes.waited = nil
}

// caches collects the changed keys of the tablets that this node leads, for clients that keep values in a cache of their own
// (CLIENT TRACKING). A client learns of each change that was applied after it has read the key:
//   - The node of the client has subscribed to pubsub.CacheTopic before the read, and the read has seen the state of the leader.
//   - The leader publishes the key when it has applied the change. If it fails before that, the next leader declares all keys
//     changed.
type caches struct {
	used        atomic.Bool // clients of any node have a cache
	origin      uint64      // of the messages
	number      uint64      // of the latest message
	changedKeys             // in this turn
}

// changedKeys is a set of keys that have changed.
type changedKeys struct {
	keys  []pubsub.ChangedKey
	bytes int
	all   bool // any key may have changed
}

// maxChangedKeys bounds the size of one message. If more has changed in one turn, any key may have changed.
const maxChangedKeys = 64 << 10

// WatchChanges switches the messages about changed keys on or off. Any goroutine may call it.
func (c *Core) WatchChanges(on bool) { c.caches.used.Store(on) }

// note records a changed key, which the caller must not modify; one without a name stands for all keys.
func (x *changedKeys) note(key pubsub.ChangedKey) {
	const overhead = 48
	switch {
	case x.all:
	case key.Name == nil || x.bytes+len(key.Name)+overhead > maxChangedKeys:
		x.forget()
	default:
		x.keys = append(x.keys, key)
		x.bytes += len(key.Name) + overhead
	}
}

// take moves the keys of another set to this one.
func (x *changedKeys) take(other *changedKeys) {
	if other.all {
		x.forget()
	}
	for _, key := range other.keys {
		x.note(key)
	}
	*other = changedKeys{}
}

// forget makes clients forget all keys.
func (x *changedKeys) forget() { *x = changedKeys{all: true} }

// publishChanges publishes the changes of this turn, which are now visible.
func (c *Core) publishChanges() {
	x := &c.caches
	switch used := x.used.Load(); {
	case !used && x.number > 0: // the next subscriber expects the number 1
		x.origin, x.number = x.origin+1, 0
	case used && (x.all || len(x.keys) > 0):
		x.number++
		changed := pubsub.ChangedKeys{Origin: x.origin, Number: x.number, Keys: x.keys, All: x.all}
		c.Publish(changed.Message())
	}
	x.changedKeys = changedKeys{}
}
