package statemachine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/zeebo/xxh3"
)

// Each write to a key of an always-writable keyspace sets stamps (record.Stamp), by which a merge decides about earlier hints. They lie
// outside the databases, so they outlive the data as its tombstones. Expiry and eviction set none.
//
// Each stamp has a stored key of its own. So a write through the leader, whose time is the latest, stores it without reading it.

// prefixStamp begins the stored key of a stamp: 'a' slot (2 bytes), record.Stamp times 16 plus the database of clients (1), and a hash (16).
// That is XXH3-128 of the key; for a field, of the field with the key's hash as the seed. The value is a time (8), sealed.
const prefixStamp = 'a'

// stampName is the stored key of a stamp.
type stampName [1 + 2 + 1 + 16]byte

// stampRange returns the key range of the stamps of the tablet's keys.
func (d *Data) stampRange() [2][]byte {
	_, upper := kv.PrefixRange(binary.BigEndian.AppendUint16([]byte{prefixStamp}, d.last))
	return [2][]byte{binary.BigEndian.AppendUint16([]byte{prefixStamp}, d.first), upper}
}

// stamper is the part of a writeView that sets stamps. The zero value sets none.
type stamper struct {
	on bool
	at int64 // the time of the writes
	// earlier is set if there may be later stamps, which must stay.
	earlier bool
	latest  stampedKey
}

// stampedKey describes the key that the current command has written last.
type stampedKey struct {
	valid    bool
	database uint8
	key      []byte
	// stamped is set if the key belongs to an always-writable keyspace. Only then slot and hash are set.
	stamped bool
	slot    uint16
	hash    xxh3.Uint128
	// edited is set once it has the stamp record.KeyEdited, and announced if its next Put or Delete has its stamp already.
	edited, announced bool
}

// forget is called when a command begins, and when changes are undone.
func (s *stamper) forget() {
	if s.on {
		s.latest = stampedKey{}
	}
}

// stampAt makes the writes of the view set stamps with a time, if the tablet has an always-writable keyspace.
func (v *writeView) stampAt(at int64) {
	if len(v.data.layout.AllWritable()) > 0 {
		v.stamps = stamper{on: true, at: at, earlier: at < v.m.Time}
	}
}

// yieldsToHints reports whether a command sets no stamps. A key may be absent only because its hints are not merged yet. They are newer
// than the value that a restore puts there, so they must still be applied.
func (v *writeView) yieldsToHints(c *request.Command) bool {
	return v.Format().Has(format.MissingKeys) && command.RestoresIfAbsent(c)
}

// stampedKey returns the description of a key of the selected database.
func (v *writeView) stampedKey(key []byte) *stampedKey {
	k, l := &v.stamps.latest, v.data.layout
	if !k.valid || k.database != v.selected || !bytes.Equal(k.key, key) {
		*k = stampedKey{valid: true, database: v.selected, key: key, stamped: l.Stamps(v.selected, key)}
		if k.stamped {
			k.slot, k.hash = l.Slot(v.selected, key), xxh3.Hash128(key)
		}
	}
	return k
}

// name returns the name of a stamp of the key, or of one of its fields.
func (k *stampedKey) name(s record.Stamp, field []byte) stampName {
	n := stampName{prefixStamp, byte(k.slot >> 8), byte(k.slot), byte(s)*record.Databases + k.database}
	hash := k.hash
	if s.OfField() {
		hash = xxh3.Hash128Seed(field, k.hash.Lo)
		hash.Hi ^= k.hash.Hi
	}
	binary.BigEndian.PutUint64(n[4:], hash.Hi)
	binary.BigEndian.PutUint64(n[12:], hash.Lo)
	return n
}

// stampWrite precedes each Put, Delete and Take.
func (v *writeView) stampWrite(key []byte) {
	if v.stamps.on {
		v.Stamp(record.KeyReplaced, key, nil)
	}
}

// Stamp implements command.View.
func (v *writeView) Stamp(s record.Stamp, key, field []byte) {
	if !v.stamps.on {
		return
	}
	if s == record.DatabaseReplaced {
		v.stampDatabase(v.selected)
		return
	}
	k := v.stampedKey(key)
	if !k.stamped {
		return
	}
	announced := k.announced
	k.announced = s == record.KeyEdited || s == record.TTLSet
	if s != record.KeyEdited && !(s == record.KeyReplaced && announced) {
		name := k.name(s, field)
		v.setStamp(name[:])
	}
	if (s == record.KeyEdited || s.OfField()) && !k.edited {
		name := k.name(record.KeyEdited, nil)
		v.setStamp(name[:])
		k.edited = true
	}
}

// Stamp implements command.View. Reads change nothing.
func (v *readView) Stamp(record.Stamp, []byte, []byte) {}

// Stamp implements command.View.
func (v *draftView) Stamp(s record.Stamp, key, field []byte) {
	if v.stamps.on && s == record.DatabaseReplaced {
		v.draft.cfg.Source.UseAll()
	}
	v.writeView.Stamp(s, key, field)
}

// stampDatabase sets the stamp record.DatabaseReplaced of a database of clients.
func (v *writeView) stampDatabase(database uint8) {
	if v.stamps.on {
		v.setStamp(databaseStampKey(v.data.first, database))
	}
}

// setStamp gives a stamp the time of the write, unless it has a later one. It copies the stored key.
func (v *writeView) setStamp(name []byte) {
	b := append(make([]byte, 0, len(name)+8+sealSize), name...)
	stored := b[:len(b):len(b)]
	if v.stamps.earlier && v.stamp(stored) >= v.stamps.at {
		return
	}
	b = binary.BigEndian.AppendUint64(b, uint64(v.stamps.at))
	b = binary.BigEndian.AppendUint32(b, codec.Checksum(b))
	v.m.Tx.Set(stored, b[len(stored):])
	v.written += len(b)
	v.work += changeWork
}

// stamp returns the time of a stamp, or 0 if it is missing. One in the future counts as missing: an operator has set the time back since.
func (v *writeView) stamp(stored []byte) int64 {
	if value := v.sealed(stored, 8); value != nil && int64(binary.BigEndian.Uint64(value)) <= v.m.Time {
		return int64(binary.BigEndian.Uint64(value))
	}
	return 0
}

// sealed returns the value of a stamp or a mark, which has size bytes, or nil if there is none. On the only replica, a damaged one
// counts as missing.
func (v *writeView) sealed(stored []byte, size int) []byte {
	tx := v.m.Tx
	intact := tx.err == nil
	v.work += readWork
	value := tx.Get(stored)
	if value != nil {
		var err error
		if value, err = kv.Unseal(stored, value); err != nil || len(value) != size {
			tx.fail(fmt.Errorf("%w: the stamp or mark %x", kv.ErrCorrupt, stored))
			value = nil
		}
	}
	if intact && v.m.OnlyReplica && errors.Is(tx.err, kv.ErrCorrupt) {
		tx.err = nil
		v.m.CorruptCount++
	}
	return value
}

// stamps returns the stamps of keys that the batch has set, and a bit for each database whose stamp it has set.
func (d *Draft) stamps() (ofKeys []txn.Stamp, ofDatabases uint16) {
	for i := range d.tx.ops {
		switch op := &d.tx.ops[i]; {
		case op.Key[0] == prefixStamp && d.tx.find(op.Key) == op:
			ofKeys = append(ofKeys, txn.Stamp{Slot: record.SlotOf(op.Key), Name: op.Key[3:]})
		case op.Key[0] == prefixHints:
			ofDatabases |= 1 << op.Key[len(op.Key)-1]
		}
	}
	return ofKeys, ofDatabases
}

// replayStamps sets the stamps of a committed batch. Its changes set none themselves, because they do not tell what the commands did.
// They get the time of the batch: its clients may have had their replies long before this entry, and may have written hints since.
func (v *writeView) replayStamps(c *txn.Changes) {
	v.stampAt(min(c.Time, v.m.Time))
	for _, s := range c.Stamps {
		if v.stamps.on && v.data.Slots().Contains(s.Slot) {
			v.setStamp(append([]byte{prefixStamp, byte(s.Slot >> 8), byte(s.Slot)}, s.Name...))
		}
	}
	for db := range uint8(record.Databases) {
		if c.Stamped&(1<<db) != 0 {
			v.stampDatabase(db)
		}
	}
	v.stamps = stamper{}
}
