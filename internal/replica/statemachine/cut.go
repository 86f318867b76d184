package statemachine

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/storage/kv"
)

// CutCommands returns the commands of a Cut: one, whose argument is the number of the backup (8 bytes, big endian).
func CutCommands(backup uint64) []request.Command {
	return []request.Command{{Args: [][]byte{binary.BigEndian.AppendUint64(nil, backup)}}}
}

// Backup returns the number of the backup in a Cut.
func (e *Entry) Backup() (uint64, error) {
	if len(e.Commands) != 1 || len(e.Commands[0].Args) != 1 || len(e.Commands[0].Args[0]) != 8 {
		return 0, ErrEntry
	}
	return binary.BigEndian.Uint64(e.Commands[0].Args[0]), nil
}

// Frozen is a copy of those parts of the State that a backup needs beside a snapshot of the store. It is immutable.
type Frozen struct {
	*Data
	Time      int64
	Sizes     Sizes
	History   history.ID
	Format    format.Number // of the clusters that can restore the pages; 0 means the newest
	databases DatabaseOrder
}

// Freeze returns the state for a backup. It returns nil for the system group.
func (a *Applier) Freeze() *Frozen {
	data, ok := a.machine.(*Data)
	if !ok {
		return nil
	}
	return &Frozen{Data: data, Time: a.state.Time, Sizes: a.state.Sizes, History: a.state.history.ID, Format: a.state.Format(), databases: a.state.Databases}
}

// Page returns the items of the tablet from a cursor on, about a MiB, and the next cursor. store must show the moment of Freeze. Only
// keys that match the pattern are included; the empty one matches all. The error wraps kv.ErrCorrupt if data is damaged.
func (f *Frozen) Page(store kv.Reader, at parts.Cursor, pattern []byte) (items []byte, next parts.Cursor, err error) {
	if at.Section < parts.Scripts {
		items, at, err = f.evaluate(store, at, pattern)
	}
	if err == nil && at.Section == parts.Scripts {
		items, at, err = f.appendScripts(items, store, at)
	}
	if err == nil && at.Section == parts.Ledgers && len(pattern) > 0 {
		at.Section = parts.Libraries
	}
	if err == nil && at.Section == parts.Ledgers {
		items, at, err = f.appendLedgers(items, store, at)
	}
	if err != nil || at.Section != parts.Libraries {
		return items, at, err
	}
	if f.first != 0 { // the tablet with slot 0 decides about the libraries and indexes
		return items, parts.Cursor{Section: parts.End}, nil
	}
	libraries, at, err := f.evaluate(store, at, nil)
	return append(items, libraries...), at, err
}

// evaluate reads keys or libraries in the same way as the commands of clients.
func (f *Frozen) evaluate(store kv.Reader, at parts.Cursor, pattern []byte) (items []byte, next parts.Cursor, err error) {
	r := ReadContext{State: store, Time: f.Time, Recorded: f.Time, Databases: f.databases, Sizes: &f.Sizes, Format: f.Format}
	if f.History != 0 { // the changes after the cut may use an expired key, as a hint does
		r.Time, r.Recorded = 0, 0
	}
	replies, _ := f.Read(&r, []request.Command{request.NewCommand([]byte("_parts"), at.Append(nil), pattern)}, nil)
	if r.Corruption != nil {
		return nil, at, r.Corruption
	}
	_, rest, err := resp.Elements(replies[0])
	if err != nil {
		return nil, at, fmt.Errorf("read the keys: %.300q", replies[0])
	}
	cursor, rest, err := resp.BulkAt(rest)
	items, _, err2 := resp.BulkAt(rest)
	next, err3 := parts.DecodeCursor(cursor)
	return items, next, errors.Join(err, err2, err3)
}

// scriptPage is the size of the items from which a page takes no further script.
const scriptPage = 1 << 20

// appendScripts appends the loaded scripts. Those of EVAL are left out, because a restore would load them.
func (f *Frozen) appendScripts(items []byte, store kv.Reader, at parts.Cursor) (_ []byte, next parts.Cursor, err error) {
	next = parts.Cursor{Section: parts.Ledgers}
	seen := uint64(0)
	var bad error
	lower, upper := scriptRange(f.first, f.last)
	err = store.Scan(lower, upper, func(key, sealed []byte) bool {
		seen++
		if seen <= at.Skip {
			return true
		}
		if len(items) >= scriptPage {
			next = parts.Cursor{Section: parts.Scripts, Skip: seen - 1}
			return false
		}
		var value []byte
		value, bad = kv.Unseal(key, sealed)
		if bad == nil && scriptClass(value[0]).mayBeLoaded() {
			items = parts.Item{Kind: parts.ScriptItem, Body: value[1:]}.Append(items)
		}
		return bad == nil
	})
	return items, next, errors.Join(err, bad)
}

// Reveal implements command.Revealer.
func (v *writeView) Reveal(key []byte) (stored uint64) {
	r, found := v.stored(key)
	if !found || !r.Building(v.now) {
		return 0
	}
	notify := v.m.Notify
	defer func() { v.m.Notify = notify }()
	stored, r.Unfinished, v.m.Notify = r.Unfinished, 0, 0
	v.Put(key, r)
	return stored
}
