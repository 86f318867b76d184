package memstore

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/tidwall/btree"
)

// image is the content of a store at one moment. Values and the data of entries are immutable, so images share them.
type image struct {
	state *btree.Map[string, []byte]
	logs  map[uint32]*groupLog
	bytes int64 // total size
	// bad holds the keys in unreadable places of the disk; nil if there are none. The value is true if the key is
	// unreadable, and false if it was rewritten since. A scan fails at both until the range is deleted.
	bad *btree.Map[string, bool]
}

// overhead is the size of a record or an entry in addition to its data.
const overhead = 16

// groupLog is the log of one group. entries[0] has the index group.Start.Index+1. An entry with Index 0 is damaged. The
// array is not shared with other code.
type groupLog struct {
	group   kv.Group
	entries []kv.Entry
}

func newImage() *image {
	return &image{state: new(btree.Map[string, []byte]), logs: make(map[uint32]*groupLog)}
}

// copy returns an independent copy of m. The tree is shared copy-on-write.
func (m *image) copy() *image {
	c := &image{state: m.state.IsoCopy(), logs: make(map[uint32]*groupLog, len(m.logs)), bytes: m.bytes}
	if m.bad != nil {
		c.bad = m.bad.IsoCopy()
	}
	for id, l := range m.logs {
		c.logs[id] = &groupLog{group: l.group, entries: slices.Clone(l.entries)}
	}
	return c
}

func (m *image) get(key []byte) ([]byte, error) {
	if m.bad != nil {
		if lost, _ := m.bad.Get(string(key)); lost {
			return nil, errSector
		}
	}
	if v, ok := m.state.Get(string(key)); ok {
		return v, nil
	}
	return nil, kv.ErrNotFound
}

func (m *image) scan(lower, upper []byte, fn func(key, value []byte) bool) (err error) {
	end := string(upper)
	stop, bad := m.nextBad(string(lower), end)
	done := false
	m.state.Ascend(string(lower), func(key string, value []byte) bool {
		if end != "" && key >= end || bad && key >= stop {
			return false
		}
		done = !fn([]byte(key), value)
		return !done
	})
	if bad && !done {
		return errSector
	}
	return nil
}

// descend is scan in descending order.
func (m *image) descend(lower, upper []byte, fn func(key, value []byte) bool) (err error) {
	start, end := string(lower), string(upper)
	stop, bad := "", false // the last unreadable key in the range
	if m.bad != nil {
		visit := func(key string, _ bool) bool {
			if end != "" && key >= end {
				return true
			}
			stop, bad = key, key >= start
			return false
		}
		if end == "" {
			m.bad.Reverse(visit)
		} else {
			m.bad.Descend(end, visit)
		}
	}
	done := false
	visit := func(key string, value []byte) bool {
		if end != "" && key >= end {
			return true
		}
		if key < start || bad && key <= stop {
			return false
		}
		done = !fn([]byte(key), value)
		return !done
	}
	if end == "" {
		m.state.Reverse(visit)
	} else {
		m.state.Descend(end, visit)
	}
	if bad && !done {
		return errSector
	}
	return nil
}

// isEmptyRange reports whether the range contains no keys.
func (m *image) isEmptyRange(lower, upper []byte) bool {
	if _, bad := m.nextBad(string(lower), string(upper)); bad {
		return false
	}
	none := true
	m.state.Ascend(string(lower), func(key string, _ []byte) bool {
		none = len(upper) > 0 && key >= string(upper)
		return false
	})
	return none
}

// check returns an error for a Write that kv.Store must refuse, before anything changes.
func (m *image) check(w *kv.Write) error {
	for i := range w.State {
		if err := w.State[i].Check(); err != nil {
			return err
		}
	}
	staged := make(map[uint32]kv.Effect, len(w.Log))
	for i := range w.Log {
		op := &w.Log[i]
		before, ok := staged[op.Group]
		if l := m.logs[op.Group]; !ok && l != nil {
			before = kv.Effect{After: l.group, Exists: true}
		}
		e, err := op.Effect(before.After, before.Exists)
		if err != nil {
			return err
		}
		staged[op.Group] = e
	}
	return nil
}

// apply applies w, which was checked. It keeps references to parts of w.
func (m *image) apply(w *kv.Write) {
	for i := range w.Log {
		m.applyLog(&w.Log[i])
	}
	for i := range w.State {
		switch op := &w.State[i]; op.Kind {
		case kv.Set:
			m.writeOver(op.Key)
			old, had := m.state.Set(string(op.Key), op.Value)
			m.bytes += recordBytes(len(op.Key), op.Value)
			if had {
				m.bytes -= recordBytes(len(op.Key), old)
			}
		case kv.Delete:
			m.writeOver(op.Key)
			m.remove(string(op.Key))
		case kv.DeleteRange:
			m.dropBad(string(op.Key), string(op.Value))
			m.deleteRange(string(op.Key), string(op.Value))
		}
	}
}

func (m *image) deleteRange(lower, upper string) {
	var keys []string
	m.state.Ascend(lower, func(key string, _ []byte) bool {
		if key >= upper {
			return false
		}
		keys = append(keys, key)
		return true
	})
	for _, key := range keys {
		m.remove(key)
	}
}

func (m *image) remove(key string) {
	if old, had := m.state.Delete(key); had {
		m.bytes -= recordBytes(len(key), old)
	}
}

func recordBytes(key int, value []byte) int64 { return int64(key+len(value)) + overhead }

func entryBytes(entries []kv.Entry) (n int64) {
	for i := range entries {
		n += int64(len(entries[i].Data)) + overhead
	}
	return n
}

// growth returns the space that w needs, before replaced and removed data is freed.
func growth(w *kv.Write) (n int64) {
	for i := range w.Log {
		n += entryBytes(w.Log[i].Append)
	}
	for i := range w.State {
		if op := &w.State[i]; op.Kind == kv.Set {
			n += recordBytes(len(op.Key), op.Value)
		}
	}
	return n
}

func (m *image) applyLog(op *kv.LogOp) {
	var before groupLog
	l, exists := m.logs[op.Group]
	if exists {
		before = *l
	}
	e, err := op.Effect(before.group, exists)
	if err != nil {
		panic("memstore: a Write that was checked is invalid: " + err.Error())
	}
	m.bytes -= entryBytes(before.entries)
	if !e.Exists {
		delete(m.logs, op.Group)
		return
	}
	first, entries := before.group.Start.Index+1, before.entries
	if op.Destroy {
		first, entries = 1, nil
	}
	if op.Reset != nil {
		first, entries = op.Reset.Index+1, nil
	}
	if len(op.Append) > 0 {
		entries = append(entries[:op.Append[0].Index-first], op.Append...)
	}
	entries = entries[e.After.Start.Index+1-first:]
	m.logs[op.Group] = &groupLog{group: e.After, entries: entries}
	m.bytes += entryBytes(entries)
}

// clone returns a deep copy of w, because Apply must not keep references to data of its caller.
func clone(w *kv.Write) *kv.Write {
	c := &kv.Write{Log: slices.Clone(w.Log), State: slices.Clone(w.State), Derived: slices.Clone(w.Derived)}
	for i := range c.Log {
		op := &c.Log[i]
		op.Append = slices.Clone(op.Append)
		for j := range op.Append {
			op.Append[j].Data = append([]byte{}, op.Append[j].Data...)
		}
		op.Reset, op.Truncate, op.Hard = cloneOf(op.Reset), cloneOf(op.Truncate), cloneOf(op.Hard)
	}
	for i := range c.State {
		op := &c.State[i]
		op.Key = bytes.Clone(op.Key)
		op.Value, op.Make = append([]byte{}, op.Made()...), nil
	}
	return c
}

func cloneOf[T any](p *T) *T {
	if p == nil {
		return nil
	}
	c := *p
	return &c
}
