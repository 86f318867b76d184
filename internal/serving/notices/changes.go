package notices

import (
	"maps"
	"slices"
	"sync"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/pubsub"
)

// Keys is a set of keys that have changed.
type Keys struct {
	keys  []pubsub.ChangedKey
	bytes int
	all   bool // any key may have changed
}

const (
	// If more than maxChangedKeys keys or maxChangedBytes of names have changed in one turn, any key may have changed.
	maxChangedKeys, maxChangedBytes = 100_000, 8 << 20
	// A message has about partBytes at most, so that it does not hold up others. A key takes keyBytes besides its name.
	partBytes, keyBytes = 64 << 10, 10
	// maxAnnouncers bounds the nodes in announcements. A cluster has fewer members, but they may be replaced.
	maxAnnouncers = 8192
)

// Watch switches the messages about changed keys on or off. Any goroutine may call it.
func (n *Notices) Watch(on bool) { n.used.Store(on) }

// Note records a changed key, which the caller must not modify; one without a name stands for all keys.
func (x *Keys) Note(key pubsub.ChangedKey) {
	switch {
	case x.all:
	case key.Name == nil || len(x.keys) == maxChangedKeys || x.bytes+len(key.Name) > maxChangedBytes:
		x.Forget()
	default:
		x.keys = append(x.keys, key)
		x.bytes += len(key.Name)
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
		b := new(Batch)
		for more := true; more; more = len(n.Changed.keys) > 0 {
			n.number++
			changed := pubsub.ChangedKeys{Origin: n.Origin, Number: n.number, Keys: n.Changed.cutPart(), All: n.Changed.all}
			b.Messages = append(b.Messages, Message{Publication: pubsub.Publication{Message: changed.Message(), Expendable: true}})
		}
		n.post(b)
		clear(n.announced.told)
		n.Expect(ident.NodeID{}, pubsub.Mark{Origin: n.Origin, Number: n.number})
	}
	n.Changed = Keys{}
}

// cutPart removes the keys for one message.
func (x *Keys) cutPart() (part []pubsub.ChangedKey) {
	n := 0
	for size := 0; n < len(x.keys) && size < partBytes; n++ {
		size += len(x.keys[n].Name) + keyBytes
	}
	part, x.keys = x.keys[:n], x.keys[n:]
	return part
}

// announcements tell of messages about changed keys that may still be on their way.
type announcements struct {
	told map[ident.NodeID]bool // the nodes that know of this node's latest message

	mu    sync.Mutex
	marks map[ident.NodeID]pubsub.Mark // guarded by mu: by sender; zero stands for this node
}

// Announce returns the mark that has to precede a reply to a node. It returns false if the node needs none.
func (n *Notices) Announce(to ident.NodeID) (pubsub.Mark, bool) {
	a := &n.announced
	if n.number == 0 || a.told[to] {
		return pubsub.Mark{}, false
	}
	if a.told == nil {
		a.told = map[ident.NodeID]bool{}
	}
	a.told[to] = true
	return pubsub.Mark{Origin: n.Origin, Number: n.number}, true
}

// Expect notes the mark that a node has announced.
func (n *Notices) Expect(from ident.NodeID, m pubsub.Mark) {
	a := &n.announced
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.marks == nil || len(a.marks) >= maxAnnouncers {
		a.marks = map[ident.NodeID]pubsub.Mark{}
	}
	a.marks[from] = m
}

// Announced returns marks that cover the changes before all replies that this node has had from leaders, in any order.
func (n *Notices) Announced() []pubsub.Mark {
	a := &n.announced
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Values(a.marks))
}
