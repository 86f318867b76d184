package statemachine

import (
	"bytes"
	"encoding/binary"
	"time"

	"github.com/quorddb/quord/internal/storage/kv"
)

// Once a day, entries of the kind RemoveStamps go through all stamps and marks of a tablet, and remove the old ones. An index by time would
// double the cost of each stamp.
//
// A hint that is older than the removed stamps is rejected, because a write that supersedes it may be forgotten. Marks stay twice as long,
// so this also rejects the second copy of a hint whose mark is gone.

// These values are part of the log format. The times are in milliseconds.
const (
	day       = int64(24 * time.Hour / time.Millisecond)
	stampLife = 7 * day
	markLife  = 14 * day
	// stampsPerEntry is the number of stamps and marks that one entry reads.
	stampsPerEntry = 4096
)

// horizonAt returns the horizon at a tablet time. It is earlier than the stored one if an operator has set the time back.
func (h *hintState) horizonAt(now int64) int64 { return min(h.horizon, now-stampLife) }

// planRemoval is called when the tablet has a new layout.
func (s *State) planRemoval() {
	if len(s.layout.AllWritable()) == 0 {
		return
	}
	s.hints.left = s.hints.cursor != "" // writes may set stamps behind the cursor
	if s.hints.removeAt == 0 {
		s.hints.removeAt = s.Time + day
	}
}

// RemovalDue reports whether the leader should propose a RemoveStamps at a tablet time.
func (s *State) RemovalDue(now int64) bool {
	at := s.hints.removeAt
	return at != 0 && (at <= now || at > now+2*day) // an operator may have set the time back
}

// removeStamps applies a RemoveStamps. It has no effect unless one is due.
func (a *Applier) removeStamps() {
	d, ok := a.machine.(*Data)
	h, now := &a.state.hints, a.context.Time
	if !ok || !a.state.RemovalDue(now) {
		return
	}
	stamps := d.stampRange()
	r := removal{applier: a, from: []byte(h.cursor), left: h.left || len(d.layout.AllWritable()) > 0}
	r.scan(stamps[0], stamps[1], now-stampLife)
	r.scan(hintPrefix(d.first, storedMark), hintPrefix(d.first, storedMark+1), now-markLife)
	for _, k := range r.old {
		a.tx.Delete(k)
	}
	if len(r.old) > 0 {
		h.horizon = now - stampLife
	}
	h.cursor, h.left = string(r.next), r.left && r.next != nil
	if r.next == nil {
		h.removeAt = one(r.left) * (now + day)
	}
}

// removal is the work of one RemoveStamps.
type removal struct {
	applier *Applier
	// from is the first stored key to read, and next the first one for the next entry, or nil.
	from, next []byte
	read       int
	old        [][]byte
	left       bool // there may be stamps for a later search
}

// scan collects the keys in [lower, upper) whose values begin with a time before limit. On the only replica it also collects damaged ones.
func (r *removal) scan(lower, upper []byte, limit int64) {
	if r.next != nil {
		return
	}
	if bytes.Compare(lower, r.from) < 0 {
		lower = r.from
	}
	a := r.applier
	err := a.tx.Scan(lower, upper, func(key, sealed []byte) bool {
		if r.read == stampsPerEntry {
			r.next = bytes.Clone(key)
			return false
		}
		r.read++
		value, err := kv.Unseal(key, sealed)
		switch {
		case err != nil && !a.context.OnlyReplica:
			a.tx.fail(err)
		case len(value) < 8 || int64(binary.BigEndian.Uint64(value)) < limit:
			r.old = append(r.old, bytes.Clone(key))
		default:
			r.left = true
		}
		return true
	})
	if err != nil && !a.lostForGood() {
		a.tx.fail(err)
	}
}
