package overlay

import (
	"sync/atomic"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/leaves"
)

// Overlay holds the changes of state that Pebble does not have yet, and the residents.
type Overlay struct {
	residents residents
	// memtables is newest first. Apply changes the first memtable.
	memtables atomic.Pointer[memtables]
	pins      pins
	minRun    int
}

// Init makes an Overlay ready for use. The caller may evict residents from the table, and load values of Pebble for which Shadows is false.
func (o *Overlay) Init(residents *leaves.Table) {
	o.residents.Table, o.minRun = residents, defaultMinRun
	o.memtables.Store(&memtables{new(memtable)})
}

// SetMinRun sets the minimum number of pairs in a run. Tests lower it.
func (o *Overlay) SetMinRun(pairs int) { o.minRun = pairs }

// Apply applies the changes of state of the Write with this number. It keeps references to their bytes.
func (o *Overlay) Apply(ops []kv.Op, number uint64) {
	r := &o.residents
	covered, clears := r.survey(ops)
	if !covered && !clears {
		o.absorbInMemtable(ops, number)
		return
	}
	if clears {
		r.clearMu.Lock()
		defer r.clearMu.Unlock()
		r.clearing.Store(true)
		defer r.clearing.Store(false)
	}
	r.divide(ops, number, !clears, (*o.memtables.Load())[0]) // a memtable knows the order of ranges and keys
	o.absorbInMemtable(r.rest, number)
	for _, key := range r.leaving {
		r.Remove(key)
	}
	for i := 0; clears && i < len(ops); i++ {
		if op := &ops[i]; op.Kind == kv.DeleteRange {
			r.Clear(op.Key, op.Value, number)
		}
	}
	r.reset()
}

// absorbInMemtable applies the changes of state that the residents do not take.
func (o *Overlay) absorbInMemtable(ops []kv.Op, number uint64) {
	ops = o.absorbRun(ops, number)
	tables := *o.memtables.Load()
	if len(tables) < maxMemtables && tables[0].crowded(ops) {
		o.Rotate()
		tables = *o.memtables.Load()
	}
	tables[0].apply(ops, number, o.pins.newest.Load())
}

// Rotate adds a new first memtable, so that the current one no longer changes. It does nothing if the current memtable is empty.
func (o *Overlay) Rotate() {
	if above := *o.memtables.Load(); !above[0].empty() {
		next := append(memtables{new(memtable)}, above...)
		o.memtables.Store(&next)
	}
}

// Get returns the latest value of key, or only its length if the key is resident and plain, which may be nil, says so. A deleted key has neither. If ok is
// false, Pebble has the answer.
func (o *Overlay) Get(key []byte, plain func(key, value []byte) bool) (value []byte, length int, ok bool) {
	if f, ok := o.residents.latest(key, plain); ok {
		return f.Value, f.Length, true
	}
	if value, ok = o.memtables.Load().get(key, now); !ok {
		return nil, 0, false
	}
	// The key may have become resident since, and this change may be a later one that other readers do not see yet.
	if f, ok := o.residents.latest(key, plain); ok {
		return f.Value, f.Length, true
	}
	return value, 0, true
}

// GetAt returns the value of key after the Write with this number, or nil if the key was deleted. If ok is false, Pebble has the answer. It
// returns kv.ErrStaleVersion if a later Write has, or may have, changed the key.
func (o *Overlay) GetAt(version uint64, key []byte) (value []byte, ok bool, err error) {
	if f, ok := o.residents.Get(key, nil); f.Write > version {
		return nil, false, kv.ErrStaleVersion
	} else if ok {
		return f.Value, true, nil
	}
	return o.memtables.Load().getAt(version, key)
}

// Peek is like Get, but does not keep a resident from its eviction, and may see a part of a Write.
func (o *Overlay) Peek(key []byte) (value []byte, ok bool) {
	if f, ok := o.residents.Peek(key); ok {
		return f.Value, true
	}
	return o.memtables.Load().get(key, now)
}

// Shadows reports whether a memtable has replaced or deleted Pebble's value of key.
func (o *Overlay) Shadows(key []byte) bool {
	_, changed := o.memtables.Load().get(key, now)
	return changed
}

// LastChange returns the last change of key and the number of its Write. The number is 0 if there is none, or if a range has deleted
// the key.
func (o *Overlay) LastChange(key []byte) (value []byte, write uint64) {
	if f, ok := o.residents.Peek(key); ok {
		return f.Value, f.Write
	}
	for _, l := range *o.memtables.Load() {
		if l.runs != nil {
			if value, write, ok := l.runs.get(key); ok {
				return value, write
			}
		} else if value, write, ok := l.find(key, now); ok {
			return value, write
		} else if l.tombstones.covers(key, now) {
			break
		}
	}
	return nil, 0
}

// Bytes returns about how much memory the changes take that Pebble does not have.
func (o *Overlay) Bytes() int64 { return o.memtables.Load().bytes() + o.residentBatchBytes() }

// BatchBytes returns about how many bytes a batch with these changes has.
func (o *Overlay) BatchBytes() int64 { return o.memtables.Load().batchBytes() + o.residentBatchBytes() }

func (o *Overlay) residentBatchBytes() int64 {
	keys, bytes := o.residents.Changed()
	return bytes + keys*OpOverhead
}
