package statemachine

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// view is the common part of readView and writeView, which implement eval.View.
type view struct {
	data     *Data
	now      int64
	micros   int64           // the answer to TIME of the current script or transaction, or 0
	selected uint8           // the selected database
	db       record.Database // its number in stored keys
	newPlace bool            // a key with two places is looked for in the new one
	stranded uint16          // like txn.Key.Stranded
	resp3    bool
	key      []byte // scratch
	spare    spareElements
	ahead    *lookahead
	slots    usedSlots
	touches  touches
	random   rand.PCG
	work     int // see eval.View.Spend
	maxWork  int // of a read, see ReadClass and maxEnclosedWork; 0 means no limit
	// read is the size of the elements that the current command has read, with their overhead. Beyond maxRead, the command has no
	// effect; 0 means no limit.
	read, maxRead int
	// held is the memory that the current command keeps (see Hold). maxHeld is like maxRead.
	held, maxHeld int
	// allowance is that of a write, or nil. besidesWork is what the write's memory is more than its work, or less.
	allowance   *Allowance
	besidesWork int

	lookedUp, missed uint64 // keys that reads have looked up, and those that do not exist
	scoped           scopedLookups

	// locked is set when the command uses one of the locks.
	locks  *txn.Locks
	locked bool

	missing  *eval.Missing
	compiled []script.Digest // see eval.View.CountCompilation
	emitted  []byte          // effects of the command, see command.AppendEffect
}

// lookahead is the memory for the stored keys that a view prefetches.
type lookahead struct {
	keys  [kv.MaxPrefetch][]byte
	bytes []byte
}

// maxPrefetchedKey is the maximum length of a key that is prefetched.
const maxPrefetchedKey = 256

// prefetch tells the store the keys of the first commands, and returns the number of these commands.
func (v *view) prefetch(store kv.Reader, databases DatabaseOrder, commands []request.Command) (n int) {
	p, ok := store.(kv.Prefetcher)
	if !ok || len(commands) == 1 && len(commands[0].Args) <= 2 {
		return len(commands)
	}
	if v.ahead == nil {
		v.ahead = new(lookahead)
	}
	keys, stored := v.ahead.keys[:0], v.ahead.bytes[:0]
	var last []byte
	var before [][]byte // the scripts of a job queue name the same keys again and again
	for ; n < len(commands) && n < kv.MaxPrefetch; n++ {
		c := &commands[n]
		if c.Spec == nil || c.Spec.Flags&eval.Nested != 0 || !c.Spec.CheckArity(len(c.Args)) {
			continue
		}
		i, end, step := c.Spec.KeyRange(c.Args)
		if len(keys) > 0 && i <= end && len(keys)+(end-i)/step >= kv.MaxPrefetch {
			break
		}
		for ; i <= end && len(keys) < kv.MaxPrefetch; i += step {
			if key := c.Args[i]; len(key) <= maxPrefetchedKey && !bytes.Equal(key, last) && (i >= len(before) || !bytes.Equal(key, before[i])) {
				start := len(stored)
				stored = record.AppendKey(stored, databases.Stored(c.Database), v.data.layout.Slot(c.Database, key), key)
				keys, last = append(keys, stored[start:]), key
			}
		}
		if c.Spec.Count > 0 {
			before = c.Args
		}
	}
	if v.ahead.bytes = stored; len(keys) > 1 {
		p.Prefetch(keys)
	}
	return n
}

// released returns the memory of the view for another one, without references to data.
func (v *view) released() view {
	return view{key: v.key[:0], compiled: v.compiled[:0], spare: v.spare.released(), ahead: v.ahead}
}

// slotOf returns the slot of a key in the selected database.
func (v *view) slotOf(key []byte) uint16 {
	if v.stranded != 0 {
		return v.stranded - 1
	}
	if v.newPlace {
		return v.data.layout.NewSlot(v.selected, key)
	}
	return v.data.layout.Slot(v.selected, key)
}

// usedSlots tells whether a command uses keys of several slots.
type usedSlots struct {
	first         uint16
	some, several bool
	all           bool // the command has scanned or counted the keys
	renamed       int  // bytes of the elements that it has given to other keys
}

func (u *usedSlots) note(s uint16) {
	u.several = u.several || u.some && s != u.first
	u.first, u.some = s, true
}

// crossSlot reports whether the command that was just evaluated fails if a split puts its keys into different tablets. Its keys
// count also if the evaluation has not needed them all, like those of a BLPOP.
func (v *view) crossSlot(c *request.Command) bool {
	s := c.Spec
	switch {
	case s == nil || s.First == 0 && s.Flags&eval.Nested == 0 || s.Split != eval.None:
		return false
	case !v.slots.several && s.HasSeveralKeys():
		c.EachKey(func(database uint8, key []byte) bool {
			v.slots.note(v.data.layout.Slot(database, key))
			return !v.slots.several
		})
	}
	return v.slots.several
}

// Spend implements eval.View.
func (v *view) Spend(n int) int {
	v.work += n
	v.checkWork()
	return v.work
}

// CountRead implements eval.View, and counts also the elements that are read or looked up. Beyond the limit, it panics with errTooMuch.
func (v *view) CountRead(bytes int) {
	v.work += readWork + bytes
	v.read += changeOverhead + bytes
	if v.maxRead > 0 && v.read > v.maxRead {
		panic(errTooMuch)
	}
	v.checkWork()
}

// Hold implements eval.View. Beyond the limit, it panics with errTooMuch.
func (v *view) Hold(bytes int) {
	v.held += bytes
	if v.holdsTooMuch() {
		panic(errTooMuch)
	}
	v.checkAllowance()
}

func (v *view) holdsTooMuch() bool { return v.maxHeld > 0 && v.held > v.maxHeld }

// Random implements eval.View.
func (v *view) Random() uint64 { return v.random.Uint64() }

// begin selects the database and the protocol of a command.
func begin(v eval.View, c *request.Command) {
	v.Select(c.Database)
	v.SetRESP3(c.RESP3)
}

// withEffects puts the effects of a command before its reply.
func (v *view) withEffects(reply []byte) []byte {
	if len(v.emitted) == 0 {
		return reply
	}
	both := append(v.emitted, reply...)
	v.emitted = nil
	return both
}

// RESP3 implements eval.View.
func (v *view) RESP3() bool { return v.resp3 }

// SetRESP3 implements eval.View.
func (v *view) SetRESP3(on bool) { v.resp3 = on }

// NextCommand implements eval.View.
func (v *view) NextCommand() { v.spare.used, v.held = false, 0 }

// Selected implements eval.View.
func (v *view) Selected() uint8 { return v.selected }

// Now implements eval.View.
func (v *view) Now() int64 { return v.now }

// FieldTime implements eval.View.
func (v *view) FieldTime([]byte) int64 { return v.now }

// scanner reads a range of the state: a kv.Reader or a Tx.
type scanner interface {
	Scan(lower, upper []byte, fn func(key, value []byte) bool) error
	Descend(lower, upper []byte, fn func(key, value []byte) bool) error
}

// beginScan notes that the command scans the database, and returns the range of its records from a position on. ok is false if the tablet
// ends before that position.
func (v *view) beginScan(s uint16, hash uint64) (lower, upper []byte, ok bool) {
	v.useAll()
	v.slots.all = true
	if s < v.data.first {
		s, hash = v.data.first, 0
	}
	_, upper = record.Range(record.Head, v.db, v.data.first, v.data.last)
	return record.AppendPosition(nil, v.db, s, hash), upper, s <= v.data.last
}

// scan calls fn for the records of the database from a position on. It stops at a decoding error.
func (v *view) scan(r scanner, s uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r record.Record) bool) error {
	lower, upper, ok := v.beginScan(s, hash)
	if !ok {
		return nil
	}
	var bad error
	var rec record.Record
	err := r.Scan(lower, upper, func(stored, value []byte) bool {
		var at uint16
		var h uint64
		var key []byte
		at, h, key, bad = record.ParseKey(stored)
		if bad != nil {
			return false
		}
		v.work += eval.RecordWork + len(value)
		v.besidesWork += len(key)
		v.checkAllowance()
		rec, bad = record.Decode(stored, value)
		if bad != nil {
			return false
		}
		return fn(at, h, key, rec)
	})
	return errors.Join(err, bad)
}

// Emit implements eval.View.
func (v *view) Emit(words ...[]byte) { v.emitted = command.AppendEffect(v.emitted, words...) }

// compileWork is the work of compiling one byte of a script.
const compileWork = 50

// CountCompilation implements eval.View.
func (v *view) CountCompilation(d script.Digest, bytes int) {
	if !slices.Contains(v.compiled, d) {
		v.compiled = append(v.compiled, d)
		v.work += compileWork * bytes
		v.checkAllowance()
	}
}

// Refuse implements eval.View.
func (v *view) Refuse(m eval.Missing) { v.missing = &m }

// Holds implements eval.View.
func (v *view) Holds(database uint8, key []byte) bool {
	l := v.data.layout
	return (v.HoldsAll() || v.data.Slots().Contains(l.Slot(database, key))) && !l.Moves(database, key)
}

// KeepsTogether implements eval.View.
func (v *view) KeepsTogether(database uint8) bool { return v.data.layout.Keeps(database) }

// Layout implements eval.View.
func (v *view) Layout() *slot.Layout { return v.data.layout }

// HoldsAll implements eval.View.
func (v *view) HoldsAll() bool { return v.data.first == 0 && v.data.last == slot.Count-1 }
