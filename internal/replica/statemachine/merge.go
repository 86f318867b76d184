package statemachine

import (
	"bytes"
	"errors"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/storage/kv"
)

// merge applies a hint.Merge, and returns its reply. The caller has compared its slots with those of the tablet.
func (v *writeView) merge(arg []byte) []byte {
	m, err := hint.DecodeMerge(arg)
	if err != nil {
		return resp.AppendError(nil, "ERR "+err.Error())
	}
	now, before := v.m.Time, v.mark(m.Stream)
	last, stop := before, hint.Complete
	if len(m.Hints) > 0 && v.Format().Has(format.OrderedStreams) { // two holders calculate different times
		last.time = max(last.time, v.timeBefore(m.Stream))
	}
	if last.time > now { // an operator has set the time back
		last.time = 0
	}
	for i := range m.Hints {
		h := &m.Hints[i]
		if h.Number <= last.number {
			continue
		}
		if stop = v.obstacle(h); stop != hint.Complete || v.m.Tx.err != nil {
			break
		}
		h.Time = h.TimeIn(last.time, now)
		if problem := v.mergeHint(h); problem != "" {
			v.reject(m.Stream, h, problem)
		}
		last = mark{mergedAt: now, number: h.Number, time: h.Time}
	}
	if last.number != before.number {
		v.setMark(m.Stream, last)
	}
	return hint.Merged{Mark: last.number, Time: now, Stop: stop}.Append(nil)
}

// obstacle returns the reason why a merge has to stop before a hint, or hint.Complete if there is none.
func (v *writeView) obstacle(h *hint.Hint) hint.Stop {
	c := &h.Command
	switch {
	case v.written > maxEntryBytes || v.work > maxEntryWork:
		return hint.EntryFull
	case v.locks.Has(c.Database, h.Key()):
		return hint.Locked
	case v.m.Full && c.Spec != nil && c.Spec.Flags&eval.DenyOOM != 0:
		return hint.NoRoom
	}
	return hint.Complete
}

// mergeHint applies as much of a hint as no later write has superseded. problem is the reason to reject it, or empty.
func (v *writeView) mergeHint(h *hint.Hint) (problem string) {
	m, kind := v.m, hint.KindOf(&h.Command)
	switch {
	case kind == hint.None:
		return "the command cannot be a hint"
	case !v.Holds(h.Command.Database, h.Key()):
		return "the key belongs to another tablet"
	case !v.data.layout.Stamps(h.Command.Database, h.Key()):
		return "the key is not always writable"
	case h.Time < m.hints.horizonAt(m.Time):
		return "the hint is older than the stamps that the tablet has removed"
	case h.Role < m.role: // its time would not tell, because that is an estimate
		return "the node that took the hint did not know that the cluster had become a standby"
	}
	v.Select(h.Command.Database)
	v.stampAt(h.Time)
	c, standing := v.standing(h, kind)
	if !standing {
		return ""
	}
	reply := v.evaluateAt(&c, h.Time)
	if err := m.Tx.err; m.OnlyReplica && errors.Is(err, kv.ErrCorrupt) {
		m.rollback(v.start)
		m.CorruptCount++
		return "the stored record is damaged"
	}
	if reply[0] == '-' {
		return string(bytes.TrimSpace(reply[1:]))
	}
	return ""
}

// evaluateAt evaluates a command as of a time. A TTL counts from it, and a key that has expired since is still there, unless an entry has
// deleted it. So a series of hints that extends a TTL in time keeps its key.
func (v *writeView) evaluateAt(c *request.Command, at int64) (reply []byte) {
	v.start, v.writtenBefore, v.now = v.m.savepoint(), v.written, at
	v.spare.used = false
	begin(v, c)
	return v.evaluate(c)
}

// standing returns the part of a hint's command that no later write has superseded, and false if there is none.
func (v *writeView) standing(h *hint.Hint, kind hint.Kind) (c request.Command, ok bool) {
	k := v.stampedKey(h.Key())
	later := func(stamps []record.Stamp, field []byte) bool {
		return slices.ContainsFunc(stamps, func(s record.Stamp) bool {
			name := k.name(s, field)
			return v.stamp(name[:]) > h.Time
		})
	}
	c = h.Command
	ofKey, ofField := kind.Yields()
	if later(ofKey, nil) || v.stamp(databaseStampKey(v.data.first, v.selected)) > h.Time {
		return c, false
	}
	if kind == hint.Set && later([]record.Stamp{record.TTLSet}, nil) {
		if _, found := v.stored(h.Key()); found {
			return hint.KeepingTTL(c), true
		}
	}
	step := kind.FieldStep()
	if step == 0 {
		return c, true
	}
	c.Args = slices.Clone(c.Args[:2])
	for words := range slices.Chunk(h.Command.Args[2:], step) {
		if !later(ofField, words[0]) {
			c.Args = append(c.Args, words...)
		}
	}
	return c, len(c.Args) > 2
}
