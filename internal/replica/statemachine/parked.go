package statemachine

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The head is written in every turn, so it cannot hold a session for each node of a large cluster. From format 2 on it holds those
// of the latest writers. The others are parked: each has a key of its own in the store. A write of such a node brings its
// session back and parks another one, so it costs one lookup and two changes, however many nodes write.

const (
	// headSessions is the number of sessions that stay in the head.
	headSessions = 32
	// keptSessions is the number of parked sessions that are kept at least; at twice as many, the older half is dropped. It is
	// twice the largest number of members. So thousands of nodes have joined since the last write of a dropped session, whereas
	// a node retries only until the timeout of its request. No clock is involved.
	keptSessions = 8192
)

// sessionKeySize is the length of the key of a parked session: 'w' tablet (4 bytes) node (16).
const sessionKeySize = 1 + 4 + ident.Size

func sessionKey(tablet uint32, node ident.NodeID) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{prefixResult}, tablet), node[:]...)
}

// parkSession returns the change that stores a session, encoded as a table with no other one.
func parkSession(tablet uint32, s session) kv.Op {
	k, alone := sessionKey(tablet, s.node), dedupTable{sessions: []session{s}}
	return kv.Op{Kind: kv.Set, Key: k, Value: kv.Seal(k, alone.append(nil))}
}

// decodeParked returns a table with only the parked session. The error wraps kv.ErrCorrupt.
func decodeParked(key, sealed []byte) (alone dedupTable, err error) {
	b, err := kv.Unseal(key, sealed)
	if err != nil {
		return alone, err
	}
	r := codec.NewReader(b)
	alone.decode(&r)
	if !r.Done() || len(alone.sessions) != 1 {
		return dedupTable{}, fmt.Errorf("%w: the session under %q", kv.ErrCorrupt, key)
	}
	return alone, nil
}

// mayBeParked reports whether the store may hold the session of a node, and where it belongs in the head.
func (w *dedupTable) mayBeParked(node ident.NodeID) (at int, may bool) {
	if w.parked == 0 {
		return 0, false
	}
	at, found := slices.BinarySearchFunc(w.sessions, node, func(a session, n ident.NodeID) int { return a.node.Compare(n) })
	return at, !found
}

// recall brings the session of a write's node into the head if it is parked. It must precede each use of the table.
func (a *Applier) recall(id RequestID) {
	w := &a.state.dedup
	at, may := w.mayBeParked(id.Node)
	if !may {
		return
	}
	k, before := sessionKey(a.tablet, id.Node), a.context.savepoint()
	sealed := a.tx.Get(k)
	if sealed == nil && a.tx.err == nil {
		return
	}
	alone, err := decodeParked(k, sealed)
	switch {
	case err == nil:
		a.tx.Delete(k)
	case a.lostForGood(): // the write may be a retry, so it is refused, like all earlier ones
		a.context.rollback(before)
		a.context.CorruptCount++
		a.tx.DeleteRange(kv.PrefixRange(k))
		alone.sessions = []session{{node: id.Node, boot: id.Boot, low: id.Number + 1}}
	default:
		a.tx.fail(err)
		return
	}
	alone.sessions[0].used = a.context.Index
	w.sessions = slices.Insert(w.sessions, at, alone.sessions[0])
	w.inline += alone.inline
	w.parked--
}

// park moves the sessions with the oldest writes to the store, until the head is within its bounds.
func (a *Applier) park() {
	w := &a.state.dedup
	for len(w.sessions) > headSessions || w.inline > maxInline {
		i := w.oldest()
		a.tx.add(parkSession(a.tablet, w.sessions[i]))
		for _, r := range w.sessions[i].results {
			w.inline -= len(r.replies)
		}
		w.sessions = slices.Delete(w.sessions, i, i+1)
		w.parked++
	}
	if w.parked >= 2*keptSessions {
		a.dropParked()
	}
}

// dropParked drops all but the newest keptSessions parked sessions, with their results.
func (a *Applier) dropParked() {
	before := a.context.savepoint()
	parked, err := parkedSessions(a.tx.Scan, a.tablet)
	switch {
	case errors.Is(err, kv.ErrCorrupt) && a.lostForGood():
		a.context.rollback(before)
	case err != nil:
		a.tx.fail(err)
		return
	}
	if len(parked) < keptSessions {
		return // the damaged store has hidden the others
	}
	old := dedupTable{sessions: parked[keptSessions:]}
	for id := range old.largeResults() {
		a.tx.Delete(resultKey(a.tablet, id))
	}
	for i := range old.sessions {
		a.tx.Delete(sessionKey(a.tablet, old.sessions[i].node))
	}
	a.state.dedup.parked -= uint64(len(old.sessions))
}

// scanFunc is the method Scan of a store or of a Tx.
type scanFunc func(lower, upper []byte, fn func(key, value []byte) bool) error

// parkedSessions returns the readable parked sessions of a tablet, the newest first, and an error if there may be others.
func parkedSessions(scan scanFunc, tablet uint32) (parked []session, err error) {
	var damage error
	bounds := Results(tablet)
	err = scan(bounds[0], bounds[1], func(key, value []byte) bool {
		if len(key) == sessionKeySize {
			alone, err := decodeParked(key, value)
			parked, damage = append(parked, alone.sessions...), cmp.Or(damage, err)
		}
		return true
	})
	slices.SortStableFunc(parked, func(a, b session) int { return cmp.Compare(b.used, a.used) })
	return parked, cmp.Or(err, damage)
}

// copyParked returns the changes that give another tablet the parked sessions of tablet from. The results of the newest ones
// are copied, up to maxCopiedResults. The other sessions refuse their retries, so that old results never prevent a split.
//
// An error that wraps kv.ErrCorrupt comes with the changes for all readable data.
func (w *dedupTable) copyParked(scan scanFunc, get func(key []byte) ([]byte, error), from, to uint32) (copies []kv.Op, err error) {
	if w.parked == 0 {
		return nil, nil
	}
	parked, err := parkedSessions(scan, from)
	size := 0
	for i := range parked {
		s, kept := &parked[i], len(copies)
		for _, r := range s.results {
			size += len(r.replies)
			if r.replies != nil || size > maxCopiedResults {
				continue
			}
			id := RequestID{Node: s.node, Boot: s.boot, Number: r.number}
			key, k := resultKey(from, id), resultKey(to, id)
			b, failure := get(key)
			if failure == nil {
				b, failure = kv.Unseal(key, b)
			}
			err, size = cmp.Or(err, failure), size+len(k)+len(b)
			if failure != nil {
				size = math.MaxInt32
			}
			copies = append(copies, kv.Op{Kind: kv.Set, Key: k, Value: kv.Seal(k, b)})
		}
		if size > maxCopiedResults {
			copies = copies[:kept]
			s.refuseRetries()
		}
		copies = append(copies, parkSession(to, *s))
	}
	return copies, err
}

// refuseRetries drops the results. A retry of their writes ends with request.Forgotten.
func (s *session) refuseRetries() {
	for _, r := range s.results {
		s.low = max(s.low, r.number+1)
	}
	s.results = nil
}

// splitParked copies the parked sessions for the new tablet of a split.
func (a *Applier) splitParked(to uint32) {
	before := a.context.savepoint()
	copies, err := a.state.dedup.copyParked(a.tx.Scan, func(key []byte) ([]byte, error) { return a.tx.Get(key), nil }, a.tablet, to)
	switch {
	case errors.Is(err, kv.ErrCorrupt) && a.lostForGood():
		a.context.rollback(before)
	case err != nil:
		a.tx.fail(err)
	}
	for _, op := range copies {
		a.tx.add(op)
	}
}

// storedSession returns a table that has the session of a node if the tablet has one. It reads the store without pending changes.
func (a *Applier) storedSession(node ident.NodeID) (*dedupTable, error) {
	if _, may := a.state.dedup.mayBeParked(node); !may {
		return &a.state.dedup, nil
	}
	k := sessionKey(a.tablet, node)
	sealed, err := a.tx.store.Get(k)
	if errors.Is(err, kv.ErrNotFound) {
		return &a.state.dedup, nil
	}
	if err != nil {
		return nil, err
	}
	alone, err := decodeParked(k, sealed)
	return &alone, err
}

// Knows reports whether a write with this id would not be executed, because it was before or is too old. It is also true if
// the store cannot tell. The changes of all applied entries must be in the store.
func (a *Applier) Knows(id RequestID) bool {
	w, err := a.storedSession(id.Node)
	return err != nil || w.knows(id)
}
