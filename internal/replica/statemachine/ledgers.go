package statemachine

import (
	"encoding/binary"
	"errors"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/ledger"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Ledgers lie outside the databases, so flushes, SWAPDB, expiry and eviction cannot reach them. The views show the latest version of a key
// as a string.

// prefixLedger begins the stored keys of a ledger: 'g' slot (2 bytes) id (16), and the key of an element (package ledger).
const prefixLedger = 'g'

func ledgerPrefix(l *slot.Ledger) []byte {
	return append(binary.BigEndian.AppendUint16([]byte{prefixLedger}, l.Keyspace().Slot()), l.ID[:]...)
}

// ledgerRange returns the key range of the tablet's ledgers.
func (d *Data) ledgerRange() [2][]byte {
	_, upper := kv.PrefixRange(binary.BigEndian.AppendUint16([]byte{prefixLedger}, d.last))
	return [2][]byte{binary.BigEndian.AppendUint16([]byte{prefixLedger}, d.first), upper}
}

// errLedger ends a command that writes to a key of a ledger.
var errLedger = errors.New("ERR the command has no effect, because it writes to a key of a ledger, which takes only signed writes (`quord sign`)")

// mustNotBeLedger panics with errLedger if a key belongs to a ledger.
func (v *view) mustNotBeLedger(key []byte) {
	if v.data.layout.LedgerOf(key) != nil {
		panic(errLedger)
	}
}

// leafVersions is the version of leaf 0. It is beyond all log positions, which are the versions of absent keys and of exchanged databases.
const leafVersions = 1 << 62

// latestVersion returns the latest version of a key as a record.
func latestVersion(l *ledger.Ledger, key []byte) (record.Record, bool) {
	n := l.Latest(key)
	if n == 0 {
		return record.Record{}, false
	}
	return record.Record{Kind: record.String, Version: leafVersions + uint64(n), Value: l.Value(n)}, true
}

func (v *readView) openLedger(l *slot.Ledger) *ledger.Ledger {
	return &ledger.Ledger{Ledger: *l, Elements: newElements(readState{v.r.State, v}, &v.view, ledgerPrefix(l))}
}

func (v *writeView) openLedger(l *slot.Ledger) *ledger.Ledger {
	e := newElements(txState{v.m.Tx}, &v.view, ledgerPrefix(l))
	e.tx, e.written = v.m.Tx, &v.written
	return &ledger.Ledger{Ledger: *l, Elements: e}
}

// Ledger implements command.LedgerKeeper.
func (v *readView) Ledger(key []byte) (*ledger.Ledger, string) {
	if l := v.data.layout.LedgerOf(key); l != nil {
		return v.openLedger(l), ""
	}
	return nil, command.NoLedger
}

// Appended implements command.LedgerKeeper. Like Put, it panics.
func (v *readView) Appended([]byte) { panic("statemachine: a read command appends to a ledger") }

// Ledger implements command.LedgerKeeper.
func (v *writeView) Ledger(key []byte) (*ledger.Ledger, string) {
	l := v.data.layout.LedgerOf(key)
	switch {
	case l == nil:
		return nil, command.NoLedger
	case v.m.Index == draftVersion:
		return nil, "ERR a command on a ledger cannot be part of work across tablets: send it in a pipeline of its own"
	}
	return v.openLedger(l), ""
}

// Appended implements command.LedgerKeeper.
func (v *writeView) Appended(key []byte) {
	for db := uint8(0); db < record.Databases && v.locks != nil; db++ { // a batch may have read the key in any database
		v.locked = v.locked || v.locks.Has(db, key)
	}
	v.m.noteChange(Change{Database: v.selected, Key: key, Kind: record.String, Grown: true})
	v.Notify(eval.StringEvent, "set", key)
}

// ledgerPage is the size of the items from which a page of a backup takes no further leaf.
const ledgerPage = 1 << 20

// appendLedgers appends the items of the tablet's ledgers from a cursor on. Its Part is the index of a ledger, and Skip the number of its items
// so far.
func (f *Frozen) appendLedgers(items []byte, store kv.Reader, at parts.Cursor) (_ []byte, next parts.Cursor, err error) {
	v := &readView{view: view{data: f.Data}, r: &ReadContext{State: store}}
	defer func() {
		if err = v.err; err != nil {
			_ = recover() // of the panic in fail
		}
	}()
	for all := f.layout.AllLedgers(); at.Part < uint64(len(all)); at.Part, at.Skip = at.Part+1, 0 {
		l := v.openLedger(&all[at.Part])
		if !f.Slots().Contains(l.Keyspace().Slot()) {
			continue
		}
		for size := uint64(l.Size()); at.Skip <= size; at.Skip++ {
			if len(items) >= ledgerPage {
				return items, at, nil
			}
			item := parts.Leaf{Ledger: l.Ledger}
			if n := int64(at.Skip) - 1; n >= 0 {
				leaf := l.Leaf(n)
				if leaf == nil {
					v.fail(errors.Join(kv.ErrCorrupt, ledger.ErrLeaf))
				}
				item.Leaf, item.Value = leaf.Encode(), l.Value(n)
			}
			items = item.Item().Append(items)
		}
	}
	return items, parts.Cursor{Section: parts.Libraries}, nil
}
