package statemachine

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// cleared reports whether the batch has removed all keys of a database.
func (d *Draft) cleared(db record.Database) bool {
	return d.tx.find(record.AppendPrefix(nil, record.Head, db, 0)) != nil // no key is so short
}

// Changes returns the effect of all commands on all tablets, without a time. The caller divides Keys among the tablets. A key that
// was changed several times is there once.
func (d *Draft) Changes() (txn.Changes, error) {
	v := d.data.newWriteView(&d.context)
	defer v.release()
	c := txn.Changes{Swaps: d.swaps(), NewLibraries: d.libraries}
	for db := range record.Database(record.Databases) {
		if (d.context.Removed != 0 || d.context.Swaps != nil) && d.cleared(db) {
			c.Cleared |= 1 << db
		}
	}
	for _, f := range d.tx.pages.all {
		d.tx.settlePages([]byte(f.Prefix))
	}
	c.Stamps, c.Stamped = d.stamps()
	heads, edits := d.lastChanges()
	for _, op := range heads {
		change := txn.Change{Key: d.store.keyOf(op.Key)}
		change.Writer = d.writers[change.Key.Name]
		if d.tx.find(op.Key).Kind == kv.Set {
			r, err := record.Decode(op.Key, op.Value)
			if err != nil {
				return c, err
			}
			change.Elements, change.Edits = d.elementsOf(v, change.Key, r.Elements, edits)
			r.Version, r.Elements = 0, record.Elements{}
			if r.Watched == draftVersion {
				r.Watched = 0
			}
			change.Record = &r
		}
		c.Keys = append(c.Keys, change)
	}
	c.Swaps = append(c.Swaps, d.hiddenSwaps(&c)...)
	if d.libraries {
		v.Libraries().Scan(nil, nil, func(key, value []byte) bool {
			c.Libraries = append(c.Libraries, txn.Element{Key: bytes.Clone(key), Value: bytes.Clone(value)})
			return true
		})
	}
	return c, d.tx.err
}

// lastChanges returns the last change of each record, and the edits of each collection that existed before the batch, by its number.
// It includes the records that a flush has deleted afterwards, because WATCH has to notice that they have existed.
func (d *Draft) lastChanges() (heads []*kv.Op, edits map[uint64][]txn.Edit) {
	edits = map[uint64][]txn.Edit{}
	for i := range d.tx.ops {
		op := &d.tx.ops[i]
		area, _, _ := record.AreaOf(op.Key)
		if area == record.Head && op.Kind != kv.DeleteRange && d.tx.findKey(op.Key) == i {
			heads = append(heads, op)
		}
		number, prefix := splitElement(op.Key)
		if area != record.Element || number < firstSourceNumber {
			continue
		}
		e := txn.Edit{Kind: txn.Delete, Key: op.Key[prefix:]}
		switch {
		case op.Kind == kv.DeleteRange:
			e.Kind, e.Value = txn.DeleteRange, []byte(within(prefix, op.Key, op.Value).Upper)
		case d.tx.find(op.Key) != op:
			continue
		case op.Kind == kv.Set:
			e.Kind, e.Value = txn.Put, op.Value[:len(op.Value)-sealSize]
		}
		edits[number] = append(edits[number], e)
	}
	return heads, edits
}

// sealSize is the size of the checksum of a sealed value.
const sealSize = 4

// elementsOf describes the elements that a key has after the batch. Those of another key are copied.
func (d *Draft) elementsOf(v *writeView, k txn.Key, e record.Elements, edits map[uint64][]txn.Edit) (kind txn.ElementsKind, list []txn.Edit) {
	if e.Number == 0 {
		return txn.NoElements, nil
	}
	if owner, old := d.store.owner(e.Number); old && owner == k {
		return txn.OldElements, edits[e.Number]
	}
	v.Select(d.context.Databases.client(record.Database(k.Database)))
	v.Elements(e).Scan(nil, nil, func(key, value []byte) bool {
		list = append(list, txn.Edit{Kind: txn.Put, Key: bytes.Clone(key), Value: bytes.Clone(value)})
		return true
	})
	return txn.NewElements, list
}

// swaps returns exchanges of databases that have the effect of those in the batch.
func (d *Draft) swaps() (list [][2]uint8) {
	var order DatabaseOrder
	for db := range uint8(record.Databases) {
		if other := order.client(d.context.Databases.Stored(db)); other != db {
			order, list = order.swap(db, other), append(list, [2]uint8{db, other})
		}
	}
	return list
}

// hiddenSwaps returns a pair of equal numbers for each swapped database, unless the changes show all keys that it has had during the batch.
func (d *Draft) hiddenSwaps(c *txn.Changes) (list [][2]uint8) {
	swapped := d.context.swapped
	if swapped.twice == 0 && !slices.ContainsFunc(c.Keys, func(k txn.Change) bool { return k.Record == nil }) && c.Cleared == 0 {
		return nil
	}
	for db := range uint8(record.Databases) {
		if swapped.once&(1<<db) != 0 {
			list = append(list, [2]uint8{db, db})
		}
	}
	return list
}

// Share returns the record of the batch for the tablet that carries its commands, without the other tablets. Its History is 0 while that is off.
func (d *Draft) Share() backlog.Share {
	if d.context.history == nil {
		return backlog.Share{}
	}
	commands, lost := d.context.history.Commands()
	if lost {
		return backlog.Share{History: d.cfg.History, Kind: backlog.Lost}
	}
	return backlog.Share{History: d.cfg.History, Kind: backlog.Carrier, Commands: commands}
}
