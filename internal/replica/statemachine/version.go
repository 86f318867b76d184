package statemachine

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A key that does not exist has a version too: the log position of the latest deletion near it, or of a deletion of all keys of its database.
// So WATCH notices a key that was created and deleted meanwhile. Keys are near each other if they have the same slot and the
// same first 8 bits of their hash. If this shared version has changed, EXEC searches the remembered deletions (watch.go). Before
// format.RememberedDeletions it fails, even if the deletion was of another key.

// noteDeletion records the deletion of the key with the stored key v.key.
func (v *writeView) noteDeletion() {
	b := record.AppendDeletion(make([]byte, 0, 16), v.key)
	stored := b[:len(b):len(b)]
	b = binary.BigEndian.AppendUint64(b, v.m.Index)
	b = binary.BigEndian.AppendUint32(b, codec.Checksum(b))
	v.m.Tx.Set(stored, b[len(stored):])
	v.rememberDeletion()
}

// watchedVersion returns the version of a live record that WATCH sees. swapped is Swaps.at for its database.
func watchedVersion(r *record.Record, swapped uint64) uint64 {
	return max(cmp.Or(r.Watched, r.Version), swapped)
}

// SetWatched implements eval.Watcher.
func (v *writeView) SetWatched(on bool) { v.unwatched = !on && v.Format().Has(format.ExactWatches) }

// changeOf returns record.Record.Change for a Put. old is the live record that it replaces, if the Put is hidden from WATCH.
func (v *writeView) changeOf(old *record.Record, hidden bool) uint64 {
	switch {
	case !hidden && v.change == 0, !v.Format().Has(format.RememberedDeletions):
		return 0
	case !hidden:
		return v.change
	case old.Moment().Position == draftVersion: // only the tablet will know the position of this write
		return old.Change
	}
	return old.ChangeID()
}

// noteRemoval records that all keys of two databases were deleted or exchanged. They may be the same.
func (v *writeView) noteRemoval(a, b uint8) {
	if v.Format().Has(format.ExactWatches) {
		v.m.Swaps = v.m.Swaps.with(a, b, v.m.Index)
	} else {
		v.m.Removed = v.m.Index
	}
}

// Version implements command.View.
func (v *writeView) Version(key []byte) uint64 { return v.version(key, true) }

// version returns the version of a key that WATCH sees, or otherwise the one that each write changes.
func (v *writeView) version(key []byte, watched bool) uint64 {
	r, found := v.stored(key)
	switch {
	case found && r.Expired(v.now) && !watched:
		return eval.ExpiredVersions + r.Version
	case found && r.Expired(v.now):
		return math.MaxUint64 // it has changed since every WATCH, which sees no expired key
	case found && watched:
		return watchedVersion(&r, v.m.Swaps.at(v.selected))
	case found:
		return max(r.Version, v.m.Swaps.at(v.selected))
	}
	stored, removed := record.AppendDeletion(nil, v.key), max(v.m.Removed, v.m.Swaps.at(v.selected))
	b := v.m.Tx.Get(stored)
	if b == nil {
		return removed
	}
	at, err := deletedAt(stored, b)
	if err != nil {
		v.m.Tx.fail(err)
	}
	return max(at, removed)
}

// Version implements command.View.
func (v *readView) Version(key []byte) uint64 {
	if r, found := v.peek(key); found {
		return watchedVersion(&r, v.r.Swaps.at(v.selected))
	}
	return v.absentVersion()
}

// Applied implements eval.Looker.
func (v *readView) Applied() uint64 { return v.r.Applied }

// Look implements eval.Looker.
func (v *readView) Look(key []byte) (version uint64, expiring bool) {
	v.expiredVersion = 0
	r, found := v.peek(key)
	return v.versionOf(&r, found)
}

// versionOf is Look for the key that Get has just read.
func (v *readView) versionOf(r *record.Record, found bool) (version uint64, expiring bool) {
	switch {
	case found:
		return max(r.Version, v.r.Swaps.at(v.selected)), r.PartsExpireAt != 0
	case v.expiredVersion != 0:
		return eval.ExpiredVersions + v.expiredVersion, false
	}
	return v.absentVersion(), false
}

// peek is like Get for a key that no client has read.
func (v *readView) peek(key []byte) (record.Record, bool) {
	lookedUp, missed, off := v.lookedUp, v.missed, v.touches.off
	v.touches.off = true
	r, found := v.Get(key)
	v.lookedUp, v.missed, v.touches.off = lookedUp, missed, off
	return r, found
}

// absentVersion returns the version of the key that Get has just missed.
func (v *readView) absentVersion() uint64 {
	if v.r.Sizes == nil { // the version of an absent key needs State.Removed
		v.fail(errNoSizes)
	}
	stored, removed := record.AppendDeletion(nil, v.key), max(v.r.Removed, v.r.Swaps.at(v.selected))
	b, err := v.r.State.Get(stored)
	if errors.Is(err, kv.ErrNotFound) {
		return removed
	}
	var at uint64
	if err == nil {
		at, err = deletedAt(stored, b)
	}
	if err != nil {
		v.fail(err)
	}
	return max(at, removed)
}

// deletedAt decodes the value of a record.Deletion.
func deletedAt(stored, b []byte) (uint64, error) {
	value, err := kv.Unseal(stored, b)
	if err != nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, kv.ErrCorrupt
	}
	return binary.BigEndian.Uint64(value), nil
}
