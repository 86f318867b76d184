package statemachine

import (
	"cmp"
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Limits for the stored results of one tablet.
const (
	// maxSessionResults is the number of results kept per session. A node has at most as many writes to one tablet in
	// progress.
	maxSessionResults = 1024
	// maxSessions is the number of sessions kept in format 1. Beyond it, the session with the oldest last write is dropped.
	maxSessions = 256
	// largeResult is the size in bytes above which a result has its own key in the store. Smaller ones are in the
	// head, which is rewritten in every turn.
	largeResult = 512
	// maxInline is the maximum total size of the results in the head. Beyond it, all results get their own keys.
	maxInline = 256 << 10
)

// dedupTable holds the results of recent writes, so that a retry is answered and not applied again. It is part of the
// replicated state, so it is identical on all replicas.
type dedupTable struct {
	sessions []session // ordered by node
	inline   int       // total size of the results in the head
	parked   uint64    // number of further sessions in the store (parked.go); 0 in format 1
}

// session holds the results of one node's recent writes, like a client session in Ongaro's dissertation (6.3).
type session struct {
	node    ident.NodeID
	boot    uint64
	low     uint64 // smaller numbers are answered or given up; their retries are refused
	used    uint64 // log index of the last write; the smallest is dropped first
	results []result
}

type result struct {
	number uint64
	// replies is the encoded list of replies, or nil if the result has its own key.
	replies []byte
}

// prefixResult begins the store's key of a large result: 'w' tablet (4 bytes) node (16) boot (8) number (8).
const prefixResult = 'w'

func resultKey(tablet uint32, id RequestID) []byte {
	b := binary.BigEndian.AppendUint32([]byte{prefixResult}, tablet)
	b = append(b, id.Node[:]...)
	b = binary.BigEndian.AppendUint64(b, id.Boot)
	return binary.BigEndian.AppendUint64(b, id.Number)
}

// Results returns the key range of a tablet's large results in the store.
func Results(tablet uint32) [2][]byte {
	lower, upper := kv.PrefixRange(binary.BigEndian.AppendUint32([]byte{prefixResult}, tablet))
	return [2][]byte{lower, upper}
}

// largeResults yields the requests whose results are stored separately.
func (d *dedupTable) largeResults() iter.Seq[RequestID] {
	return func(yield func(RequestID) bool) {
		for i := range d.sessions {
			at := &d.sessions[i]
			for _, r := range at.results {
				if r.replies == nil && !yield(RequestID{Node: at.node, Boot: at.boot, Number: r.number}) {
					return
				}
			}
		}
	}
}

type dedupStatus uint8

const (
	newWrite      dedupStatus = iota // not seen before: apply it
	repeatedWrite                    // seen before: return the stored result
	expiredWrite                     // below the session's low mark, or from an earlier boot: no result is stored
)

// admit decides whether to apply a write, and advances the session's low mark. dropped lists large results that are no
// longer needed.
func (w *dedupTable) admit(o RequestID, index uint64) (v dedupStatus, first result, dropped []RequestID) {
	i, found := slices.BinarySearchFunc(w.sessions, o.Node, func(a session, n ident.NodeID) int { return a.node.Compare(n) })
	if !found {
		w.sessions = slices.Insert(w.sessions, i, session{node: o.Node, boot: o.Boot, low: o.Low, used: index})
		return newWrite, result{}, nil
	}
	at := &w.sessions[i]
	if o.Boot < at.boot {
		return expiredWrite, result{}, nil
	}
	at.used = index
	if o.Boot > at.boot {
		dropped = w.dropBelow(at, math.MaxUint64)
		at.boot, at.low = o.Boot, o.Low
		return newWrite, result{}, dropped
	}
	if o.Low > at.low {
		at.low = o.Low
		dropped = w.dropBelow(at, o.Low)
	}
	if o.Number < at.low {
		return expiredWrite, result{}, dropped
	}
	for _, r := range at.results {
		if r.number == o.Number {
			return repeatedWrite, r, dropped
		}
	}
	return newWrite, result{}, dropped
}

// knows reports whether admit would not accept the write as new. It changes nothing.
func (w *dedupTable) knows(o RequestID) bool {
	for i := range w.sessions {
		if at := &w.sessions[i]; at.node == o.Node {
			return o.Boot < at.boot || o.Boot == at.boot &&
				(o.Number < at.low || slices.ContainsFunc(at.results, func(r result) bool { return r.number == o.Number }))
		}
	}
	return false
}

// clone returns a copy that shares only the replies, which are never modified.
func (w *dedupTable) clone() dedupTable {
	c := dedupTable{sessions: slices.Clone(w.sessions), inline: w.inline, parked: w.parked}
	for i := range c.sessions {
		c.sessions[i].results = slices.Clone(c.sessions[i].results)
	}
	return c
}

// hasOwnKey reports whether the result of a write has its own key.
func (w *dedupTable) hasOwnKey(o RequestID) bool {
	for i := range w.sessions {
		if at := &w.sessions[i]; at.node == o.Node && at.boot == o.Boot {
			return slices.ContainsFunc(at.results, func(r result) bool { return r.number == o.Number && r.replies == nil })
		}
	}
	return false
}

func (w *dedupTable) dropBelow(o *session, low uint64) (large []RequestID) {
	o.results = slices.DeleteFunc(o.results, func(r result) bool {
		if r.number >= low {
			return false
		}
		w.inline -= len(r.replies)
		if r.replies == nil {
			large = append(large, RequestID{Node: o.node, Boot: o.boot, Number: r.number})
		}
		return true
	})
	return large
}

// add stores the result of an admitted write, and drops results beyond the limit of its session. If apart is true, the caller
// must store the result under its own key.
func (w *dedupTable) add(o RequestID, replies []byte) (apart bool, dropped []RequestID) {
	i, found := slices.BinarySearchFunc(w.sessions, o.Node, func(a session, n ident.NodeID) int { return a.node.Compare(n) })
	if !found {
		return false, nil
	}
	at := &w.sessions[i]
	apart = len(replies) > largeResult || w.inline+len(replies) > maxInline
	if apart {
		replies = nil
	}
	w.inline += len(replies)
	at.results = append(at.results, result{number: o.Number, replies: replies})
	if len(at.results) > maxSessionResults {
		lowest := slices.MinFunc(at.results, func(a, b result) int { return cmp.Compare(a.number, b.number) })
		at.low = lowest.number + 1
		dropped = w.dropBelow(at, at.low)
	}
	return apart, dropped
}

// oldest returns the index of the session with the oldest last write.
func (w *dedupTable) oldest() int {
	oldest := 0
	for i := range w.sessions {
		if w.sessions[i].used < w.sessions[oldest].used {
			oldest = i
		}
	}
	return oldest
}

// append appends the encoded table: number of sessions, then for each node (16 bytes), boot, low, used, number of
// results, and for each result number and replies, where a length of 0 means that the result has its own key. Numbers
// are uvarint.
func (w *dedupTable) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(w.sessions)))
	for i := range w.sessions {
		o := &w.sessions[i]
		dst = append(dst, o.node[:]...)
		dst = binary.AppendUvarint(dst, o.boot)
		dst = binary.AppendUvarint(dst, o.low)
		dst = binary.AppendUvarint(dst, o.used)
		dst = binary.AppendUvarint(dst, uint64(len(o.results)))
		for _, r := range o.results {
			dst = binary.AppendUvarint(dst, r.number)
			dst = codec.AppendBlob(dst, r.replies)
		}
	}
	return dst
}

func (w *dedupTable) decode(r *codec.Reader) {
	n := r.Count(1)
	for range n {
		var o session
		r.Fill(o.node[:])
		o.boot, o.low, o.used = r.Uvarint(), r.Uvarint(), r.Uvarint()
		results := r.Count(1)
		for range results {
			number := r.Uvarint()
			replies := r.Blob()
			if len(replies) == 0 {
				replies = nil
			}
			o.results = append(o.results, result{number: number, replies: slices.Clone(replies)})
			w.inline += len(replies)
			if r.Failed() {
				return
			}
		}
		w.sessions = append(w.sessions, o)
		if r.Failed() {
			return
		}
	}
}
