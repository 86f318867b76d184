package indexing

import (
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/shard"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// defaultPending is the default bound on a replica's pending keys, and maxPendingBytes bounds their memory on a node. Beyond either,
	// the replica forgets its pending keys and marks their slots as missing.
	defaultPending  = 1 << 15
	maxPendingBytes = 16 << 20
	// placeBytes is the memory of a pending key besides its name.
	placeBytes = 64
)

// Replica holds the shards of one replica. The system group has a nil Replica, on which the exported methods do nothing.
type Replica struct {
	service *Service
	group   *tablet.Group
	stopped bool
	queued  bool // it is in Service.queue

	// The state of the group at the last call of Applied.
	applied  uint64
	database record.Database // the stored number of database 0
	slots    slot.Range
	layout   uint64

	catalog  *catalog.Catalog // nil while it cannot be read
	indexes  []*index         // in the order of the catalog
	prefixes prefixes         // of all indexes with a shard

	noted notes
	// pending holds the keys that the next round has to index, in the order of their first changes.
	pending      []shard.Place
	isPending    map[shard.Place]bool
	pendingBytes int
	pendingSince time.Duration
	// narrowed is set if the shards may have documents that a split or a new layout has taken from the tablet.
	narrowed bool
	// compacts is set if the node needs the memory of the shards' dead or large documents.
	compacts bool

	running *round // or nil
	walk    *walk  // or nil
	waiting []*search
	// problem is the error of a failed round. It stays set until no index lacks slots. The next round begins at retryAt.
	problem error
	retryAt time.Duration

	// heirs are the replicas that were split off this one, and wait for their documents from its next round. parent is set in a waiting
	// heir.
	heirs  []*Replica
	parent *Replica
	// inherited are the slots that the replica had when it was split off.
	inherited slot.Range
}

// notes are the changes that a lane has seen since the last call of Applied.
type notes struct {
	keys      []shard.Place
	libraries bool // the catalog may have changed
	cleared   bool // database 0 was flushed
}

// Start begins to index a replica that is put into service.
func (s *Service) Start(g *tablet.Group) *Replica {
	r := &Replica{service: s, group: g, isPending: map[shard.Place]bool{}, catalog: catalog.Empty}
	if g.Initialized() {
		r.applied, r.database, r.slots, r.layout = g.Applied(), g.Inspector().Database(), g.Slots(), g.Layout().Number()
		r.loadCatalog()
	}
	if len(r.indexes) > 0 {
		s.node.Members.StatusSoon() // the leader must learn of the build before it hands over
	}
	return r
}

// Stop drops the shards of a replica that is taken out of service, and ends its searches.
func (r *Replica) Stop() {
	if r == nil {
		return
	}
	r.stopped = true
	r.leaveParent()
	for len(r.heirs) > 0 {
		r.heirs[0].leaveParent()
	}
	r.setIndexes(nil)
	r.takePending()
	waiting := r.waiting
	r.waiting = nil
	for _, q := range waiting {
		q.read.Refuse(request.Unknown)
	}
}

// Note implements tablet.Config.Flushed. It records changes of the catalog and of indexed keys for Applied.
func (r *Replica) Note(changes []kv.Op) {
	if r == nil {
		return
	}
	heads := byte(record.Head) + byte(r.database)
	for i := range changes {
		switch op := &changes[i]; {
		case statemachine.IsLibraryKey(op.Key):
			r.noted.libraries = true
		case op.Key[0] != heads || len(r.indexes) == 0:
		case op.Kind == kv.DeleteRange:
			r.noted.cleared = true
		default:
			if at, _, key, err := record.ParseKey(op.Key); err == nil && r.prefixes.holds(key) {
				r.noted.keys = append(r.noted.keys, shard.Place{Key: string(key), Slot: at})
			}
		}
	}
}

// Applied processes the changes that Note has recorded. The store must have them by now.
func (r *Replica) Applied() {
	if r == nil || r.applied == r.group.Applied() {
		return
	}
	g, noted := r.group, r.noted
	database, slots, layout := g.Inspector().Database(), g.Slots(), g.Layout().Number()
	split, newLayout := slots != r.slots, layout != r.layout
	restart := noted.cleared || database != r.database
	r.noted, r.applied, r.database, r.slots, r.layout = notes{}, g.Applied(), database, slots, layout
	if len(r.indexes) > 0 && (split || newLayout) {
		r.narrowed = true
	}
	if split {
		r.cancelWalk()
	}
	if restart {
		r.leaveParent()
		r.takePending()
	}
	if restart || newLayout { // a key that was stranded may be in its place again
		r.rebuild(func(x *index) bool { return restart || x.strands })
	}
	if noted.libraries {
		r.loadCatalog()
	}
	r.addPending(noted.keys)
	if r.hasWork() || len(r.waiting) > 0 {
		r.service.enqueue(r)
	}
}

// behind reports whether the group has applied entries since the last call of Applied.
func (r *Replica) behind() bool { return r.applied != r.group.Applied() }

// addPending makes keys pending, or their slots missing if there are too many.
func (r *Replica) addPending(keys []shard.Place) {
	s := r.service
	for i, at := range keys {
		if r.isPending[at] {
			continue
		}
		size := placeBytes + len(at.Key)
		if len(r.pending) >= s.cfg.Pending || s.pendingBytes+size > maxPendingBytes {
			r.miss(r.takePending())
			r.miss(keys[i:])
			return
		}
		if len(r.pending) == 0 {
			r.pendingSince = s.node.Now
		}
		r.pending, r.isPending[at] = append(r.pending, at), true
		r.pendingBytes += size
		s.pendingBytes += size
	}
}

// takePending returns the pending keys, and forgets them.
func (r *Replica) takePending() []shard.Place {
	keys := r.pending
	if len(keys) > 0 {
		r.service.pendingBytes -= r.pendingBytes
		r.pending, r.isPending, r.pendingBytes = nil, map[shard.Place]bool{}, 0
	}
	return keys
}

// miss marks the slots of keys as missing, in each index that covers the key.
func (r *Replica) miss(keys []shard.Place) {
	for _, x := range r.filled() {
		for _, at := range keys {
			if x.schema.Holds([]byte(at.Key)) {
				x.missing = x.missing.add(at.Slot)
			}
		}
	}
}

// cancelWalk ends the walk early. Its indexes lack all its slots again.
func (r *Replica) cancelWalk() {
	if w := r.walk; w != nil {
		for _, x := range w.indexes {
			x.missing = x.missing.with(w.slots)
		}
		r.walk = nil
	}
}

// lacksSlots reports whether an index needs a walk, or the rest of one.
func (r *Replica) lacksSlots(x *index) bool {
	return x.missing != nil || x.inherits || r.walk != nil && slices.Contains(r.walk.indexes, x)
}

// fail notes that the store could not be read.
func (r *Replica) fail(err error) {
	if r.problem == nil {
		r.service.node.Log.Warn("the keys of a tablet cannot be indexed", "tablet", r.group.Tablet(), "error", err)
	}
	if errors.Is(err, kv.ErrCorrupt) {
		r.group.NoteCorruption(err)
		r.service.node.Touch(r.group.Tablet())
	}
	r.problem, r.retryAt = err, r.service.node.Now+retryAfter
	r.service.enqueue(r)
}

// hasWork reports whether the replica needs a round.
func (r *Replica) hasWork() bool {
	return !r.stopped && (len(r.pending) > 0 || r.narrowed || r.compacts || len(r.heirs) > 0 || r.walk != nil || r.problem != nil ||
		slices.ContainsFunc(r.indexes, func(x *index) bool { return x.missing != nil }))
}

// mayBegin reports whether the replica needs a round and could begin one. It ignores dueAt and the node's limits on rounds.
func (r *Replica) mayBegin() bool {
	return r.running == nil && r.parent == nil && !r.behind() && r.hasWork()
}

// dueAt returns when the next round should begin if no search waits for it.
func (r *Replica) dueAt() time.Duration {
	switch {
	case r.problem != nil:
		return r.retryAt
	case len(r.pending) > 0 && len(r.pending) < enoughKeys && r.walk == nil:
		return r.pendingSince + gatherFor
	}
	return 0
}

// isAwaited reports whether a search or an heir waits for the next round. It is false after a failed round, so that retryAt applies.
func (r *Replica) isAwaited() bool {
	return r.problem == nil && (len(r.waiting) > 0 || len(r.heirs) > 0)
}
