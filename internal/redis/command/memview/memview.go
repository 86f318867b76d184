// Package memview implements eval.View in memory. It holds the data of one tablet for tests, and serves as the
// reference for other Views.
//
// It copies all data that is stored in it and keeps the keys in order. Its size is limited only by memory, and the test
// sets its time. It is not safe for concurrent use.
package memview

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/script"
)

// DefaultMaxValue is the default limit of values.
const DefaultMaxValue = 32 << 20

// View is a eval.View in memory. The zero value is empty, at time 0, and ready for use.
type View struct {
	// Time is the result of Now in milliseconds since 1970. It must not decrease.
	Time int64
	// Max is the result of MaxValue; 0 means DefaultMaxValue.
	Max int
	// Limit is the value of eval.MemoryLimit; 0 means eval.FixedMemory.
	Limit int
	// Rules is the result of Format; 0 means the newest format.
	Rules format.Number
	// NoRoom is the result of Full.
	NoRoom bool
	// Source is the state of Random.
	Source uint64
	// Changes counts the calls of Put, Delete and Clear, so that tests can detect writes.
	Changes int
	// Reads counts the elements that were read or looked up.
	Reads int

	// Elsewhere reports whether a key belongs to another tablet; nil means that none does.
	Elsewhere func(key []byte) bool
	// Scripts holds the texts of the scripts.
	Scripts map[script.Digest][]byte
	// Emitted holds the words of Emit, in RESP.
	Emitted []byte
	// Events holds the events of Notify.
	Events []eval.Event
	// Missing describes the latest refused command.
	Missing *eval.Missing

	libraries   *elements
	work        int
	removed     uint64 // number of changes at the latest call of Clear or Swap
	selected    uint8
	resp3       bool
	collections uint64 // number of the newest collection with elements
	databases   [record.Databases]database
}

type database struct {
	// deleted holds the number of changes at the deletion of each key.
	deleted map[string]uint64
	byKey   map[string]*entry
	// order holds the entries by slot, hash and key.
	order    []*entry
	elements map[record.Elements]*elements
}

var _ eval.View = (*View)(nil)

type entry struct {
	slot uint16
	hash uint64
	key  []byte
	rec  record.Record
}

func newEntry(key []byte) *entry {
	return &entry{slot: slot.Of(key), hash: record.HashOf(key), key: key}
}

func (e *entry) compare(o *entry) int {
	return cmp.Or(cmp.Compare(e.slot, o.slot), cmp.Compare(e.hash, o.hash), bytes.Compare(e.key, o.key))
}

func (v *View) database() *database { return &v.databases[v.selected] }

// Select implements eval.View.
func (v *View) Select(database uint8) { v.selected = database }

// Selected implements eval.View.
func (v *View) Selected() uint8 { return v.selected }

// Random implements eval.View.
func (v *View) Random() uint64 {
	v.Source += 0x9e3779b97f4a7c15
	return v.Source * v.Source >> 1 * 0xbf58476d1ce4e5b9
}

// RESP3 implements eval.View.
func (v *View) RESP3() bool { return v.resp3 }

// NextCommand implements eval.View.
func (v *View) NextCommand() {}

// SetRESP3 implements eval.View.
func (v *View) SetRESP3(on bool) { v.resp3 = on }

// Swap implements eval.View.
func (v *View) Swap(a, b uint8) {
	v.Changes++
	v.removed = uint64(v.Changes)
	v.databases[a], v.databases[b] = v.databases[b], v.databases[a]
}

// Get implements eval.View.
func (v *View) Get(key []byte) (record.Record, bool) {
	v.work += eval.RecordWork
	e := v.database().byKey[string(key)]
	if e == nil || e.rec.Expired(v.Time) {
		return record.Record{}, false
	}
	v.work += len(e.rec.Value)
	return e.rec, true
}

// Version implements eval.View.
func (v *View) Version(key []byte) uint64 {
	d := v.database()
	e := d.byKey[string(key)]
	switch {
	case e == nil:
		return max(v.removed, d.deleted[string(key)])
	case e.rec.Expired(v.Time):
		return math.MaxUint64
	}
	return e.rec.Version
}

// Applied implements eval.Looker.
func (v *View) Applied() uint64 { return uint64(v.Changes) }

// Look implements eval.Looker.
func (v *View) Look(key []byte) (version uint64, expiring bool) {
	e := v.database().byKey[string(key)]
	if e != nil && e.rec.Expired(v.Time) {
		return eval.ExpiredVersions + e.rec.Version, false
	}
	return max(v.Version(key), v.removed), e != nil && e.rec.PartsExpireAt != 0
}

// Put implements eval.View.
func (v *View) Put(key []byte, r record.Record) {
	d := v.database()
	v.Changes++
	v.work += eval.RecordWork + len(r.Value)
	r.Value, r.Version = bytes.Clone(r.Value), uint64(v.Changes)
	if e := d.byKey[string(key)]; e != nil {
		if e.rec.Elements != r.Elements {
			delete(d.elements, e.rec.Elements)
		}
		e.rec = r
		return
	}
	e := newEntry(bytes.Clone(key))
	e.rec = r
	if d.byKey == nil {
		d.byKey = make(map[string]*entry)
	}
	d.byKey[string(key)] = e
	i, _ := slices.BinarySearchFunc(d.order, e, (*entry).compare)
	d.order = slices.Insert(d.order, i, e)
}

// Delete implements eval.View.
func (v *View) Delete(key []byte) {
	e := v.remove(key)
	if e != nil {
		delete(v.database().elements, e.rec.Elements)
	}
}

// Take implements eval.View.
func (v *View) Take(key []byte) (record.Record, bool) {
	e := v.remove(key)
	if e == nil {
		return record.Record{}, false
	}
	return e.rec, !e.rec.Expired(v.Time)
}

func (v *View) remove(key []byte) *entry {
	d := v.database()
	v.Changes++
	e := d.byKey[string(key)]
	if e == nil {
		return nil
	}
	delete(d.byKey, string(key))
	if d.deleted == nil {
		d.deleted = map[string]uint64{}
	}
	d.deleted[string(key)] = uint64(v.Changes)
	i, _ := slices.BinarySearchFunc(d.order, e, (*entry).compare)
	d.order = slices.Delete(d.order, i, i+1)
	return e
}

// Scan implements eval.View.
func (v *View) Scan(s uint16, hash uint64, fn func(uint16, uint64, []byte, record.Record) bool) {
	d := v.database()
	i, _ := slices.BinarySearchFunc(d.order, &entry{slot: s, hash: hash}, (*entry).compare)
	for _, e := range d.order[i:] {
		v.work += eval.RecordWork + len(e.rec.Value)
		if !fn(e.slot, e.hash, e.key, e.rec) {
			return
		}
	}
}

// Len implements eval.View.
func (v *View) Len() int64 { return int64(len(v.database().order)) }

// Expiring implements eval.View.
func (v *View) Expiring() (n int64) {
	for _, e := range v.database().order {
		if e.rec.ExpireAt != 0 {
			n++
		}
	}
	return n
}

// Clear implements eval.View.
func (v *View) Clear() {
	v.Changes++
	v.removed = uint64(v.Changes)
	*v.database() = database{}
}

// NoteExpired implements eval.View.
func (v *View) NoteExpired([]byte, int64) {}

// Stamp implements eval.View.
func (v *View) Stamp(record.Stamp, []byte, []byte) {}

// ScriptLimits implements eval.View. The limit is low, so that tests reach it soon.
func (v *View) ScriptLimits() eval.ScriptLimits { return eval.ScriptLimits{Milliseconds: 100} }

// CountRead implements eval.View.
func (v *View) CountRead(bytes int) { v.Reads, v.work = v.Reads+1, v.work+bytes }

// Hold implements eval.View, without a limit.
func (v *View) Hold(int) {}

// Spend implements eval.View.
func (v *View) Spend(n int) int {
	v.work += n
	return v.work
}

// Savepoint implements eval.View. It copies all entries.
func (v *View) Savepoint() (undo func()) {
	var saved [record.Databases]database
	for i := range v.databases {
		d := database{byKey: map[string]*entry{}, deleted: maps.Clone(v.databases[i].deleted)}
		for _, e := range v.databases[i].order {
			same := *e
			d.order, d.byKey[string(e.key)] = append(d.order, &same), &same
		}
		d.elements = make(map[record.Elements]*elements, len(v.databases[i].elements))
		for number, e := range v.databases[i].elements {
			d.elements[number] = e.clone(v)
		}
		saved[i] = d
	}
	scripts, libraries, emitted := maps.Clone(v.Scripts), v.libraries, len(v.Emitted)
	events := len(v.Events)
	if libraries != nil {
		libraries = libraries.clone(v)
	}
	return func() {
		v.databases, v.Scripts, v.libraries, v.Emitted = saved, scripts, libraries, v.Emitted[:emitted]
		v.Events = v.Events[:events]
	}
}

// Restored returns a copy without the expired keys, like a replica that is restored from a snapshot.
func (v *View) Restored() *View {
	r := &View{
		Time: v.Time, Max: v.Max, Source: v.Source, Changes: v.Changes, Scripts: maps.Clone(v.Scripts),
		selected: v.selected, resp3: v.resp3, collections: v.collections, removed: v.removed,
	}
	if v.libraries != nil {
		r.libraries = v.libraries.clone(r)
	}
	for i := range v.databases {
		from, to := &v.databases[i], &r.databases[i]
		to.byKey, to.elements, to.deleted = map[string]*entry{}, map[record.Elements]*elements{}, maps.Clone(from.deleted)
		for _, e := range from.order {
			if e.rec.Expired(v.Time) {
				continue
			}
			same := *e
			same.rec.Value = bytes.Clone(e.rec.Value)
			to.order, to.byKey[string(e.key)] = append(to.order, &same), &same
			if l := from.elements[e.rec.Elements]; l != nil {
				to.elements[e.rec.Elements] = l.clone(r)
			}
		}
	}
	return r
}

// Now implements eval.View.
func (v *View) Now() int64 { return v.Time }

// FieldTime implements eval.View.
func (v *View) FieldTime([]byte) int64 { return v.Time }

// MaxValue implements eval.View.
func (v *View) MaxValue() int { return cmp.Or(v.Max, DefaultMaxValue) }

// Memory implements eval.View.
func (v *View) Memory() eval.Memory {
	return eval.Memory{Limit: v.Limit, Reply: cmp.Or(v.Limit, eval.MaxReply)}
}

// Full implements eval.View.
func (v *View) Full() bool { return v.NoRoom }

// Holds implements eval.View.
func (v *View) Holds(_ uint8, key []byte) bool { return v.Elsewhere == nil || !v.Elsewhere(key) }

// KeepsTogether implements eval.View.
func (v *View) KeepsTogether(uint8) bool { return false }

// Layout implements eval.View.
func (v *View) Layout() *slot.Layout { return nil }

// HoldsAll implements eval.View.
func (v *View) HoldsAll() bool { return v.Elsewhere == nil }

// Script implements eval.View.
func (v *View) Script(d script.Digest) (text []byte, kept bool) { return v.Scripts[d], true }

// StoreScript implements eval.View.
func (v *View) StoreScript(d script.Digest, text []byte, _ bool) {
	if v.Scripts == nil {
		v.Scripts = map[script.Digest][]byte{}
	}
	v.Scripts[d] = bytes.Clone(text)
}

// Libraries implements eval.View.
func (v *View) Libraries() collection.Elements {
	if v.libraries == nil {
		v.libraries = &elements{view: v}
	}
	return v.libraries
}

// Emit implements eval.View.
func (v *View) Emit(words ...[]byte) { v.Emitted = command.AppendEffect(v.Emitted, words...) }

// Notify implements eval.View.
func (v *View) Notify(_ eval.EventClasses, name string, key []byte) {
	v.Events = append(v.Events, eval.Event{Database: v.selected, Name: name, Key: bytes.Clone(key)})
}

// CountCompilation implements eval.View.
func (v *View) CountCompilation(script.Digest, int) {}

// NoteScript implements eval.View.
func (v *View) NoteScript(string, int) {}

// Refuse implements eval.View.
func (v *View) Refuse(m eval.Missing) { v.Missing = &m }

// ClearScripts implements eval.View.
func (v *View) ClearScripts() { v.Scripts = nil }

// Format implements eval.View.
func (v *View) Format() format.Number { return cmp.Or(v.Rules, format.Newest) }
