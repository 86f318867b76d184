package statemachine

import (
	"errors"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// replay makes the changes of a committed batch. They go through a writeView, which keeps versions, sizes and the expiry index right. It
// refuses nothing, because the Draft of the batch has made all refusals.
func (d *Data) replay(m *ApplyContext, c *txn.Changes) {
	m.Notify &= eval.ExpiredEvent // the coordinator publishes the others
	v := d.newWriteView(m)
	defer v.release()
	v.now = c.Time
	for db := range uint8(record.Databases) {
		if c.Cleared&(1<<db) != 0 {
			v.Select(db)
			v.Clear()
		}
	}
	for i := range c.Keys {
		prefetchOfBatch(&v.view, m, c.Keys, i, func(c *txn.Change) *txn.Key { return &c.Key })
		if !d.Slots().Contains(c.Keys[i].Key.Slot(d.layout)) {
			continue // a recovery has given the key to another tablet
		}
		before := m.savepoint()
		m.writer = c.Keys[i].Writer
		v.replayKey(&c.Keys[i])
		m.writer = 0
		if m.OnlyReplica && errors.Is(m.Tx.err, kv.ErrCorrupt) {
			m.rollback(before) // the key stays damaged
			m.CorruptCount++
		}
	}
	v.replayStamps(c)
	for _, s := range c.Swaps {
		v.Swap(s[0], s[1])
		if s[0] == s[1] {
			v.noteRemoval(s[0], s[0])
			m.rememberUnlisted(s[0])
		}
	}
	if c.NewLibraries {
		l := v.Libraries()
		l.DeleteRange(nil, nil)
		for _, e := range c.Libraries {
			l.Put(e.Key, e.Value)
		}
	}
}

func (v *writeView) replayKey(c *txn.Change) {
	v.Select(c.Key.Database)
	v.selectPlaceOf(c.Key)
	key := []byte(c.Key.Name)
	old, had := v.stored(key)
	switch {
	case c.Record == nil && had:
		if old.Expired(v.now) { // the batch has replaced it first
			v.rememberDeletion()
		}
		v.Delete(key)
		return
	case c.Record == nil: // the batch has created and deleted the key, which WATCH has to notice
		v.noteDeletion()
		v.m.noteChange(Change{Database: v.selected, Key: key})
		return
	case c.Record.Written != 0 && had && old.Building(v.now) && old.NewerThan(c.Record):
		return // the coordinator has not seen that a restore is replacing the key
	}
	r := *c.Record
	if r.Written != 0 {
		defer v.keepMoment(&r)()
	}
	switch c.Elements {
	case txn.NoElements:
	case txn.OldElements:
		r.Elements = old.Elements
	case txn.NewElements:
		r.Elements = v.NewElements(key)
	}
	if r.Elements.Number != 0 {
		edit(v.Elements(r.Elements), c.Edits)
	}
	v.SetWatched(r.Watched == 0)
	v.change = r.Change
	v.Put(key, r)
	if had && r.Kind != record.String { // it may have more elements in fewer bytes
		v.m.noteChange(Change{Database: v.selected, Key: key, Kind: r.Kind, Grown: true})
	}
}

func edit(to collection.Elements, edits []txn.Edit) {
	to.Grow(len(edits))
	for _, e := range edits {
		switch {
		case e.Kind == txn.Put:
			to.Put(e.Key, e.Value)
		case e.Kind == txn.Delete:
			to.Delete(e.Key)
		case len(e.Value) == 0:
			to.DeleteRange(e.Key, nil)
		default:
			to.DeleteRange(e.Key, e.Value)
		}
	}
}
