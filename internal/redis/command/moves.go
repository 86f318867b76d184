package command

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strconv"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// The commands with which package mover brings keys to their new places.

// Mover is a View that has both places of each key.
type Mover interface {
	// Move empties the old place of a key, and reports whether it had a live record. The key stays as it is for clients.
	Move(key []byte) bool
	// Rescue empties a slot that strands a key, and reports whether it had a live record. That becomes the key, unless this is as new.
	Rescue(key []byte, at uint16) bool
}

// MovesKeys reports whether a command is _move or _rescue.
func MovesKeys(s *eval.Spec) bool { return s != nil && (s.Name == "_move" || s.Name == "_rescue") }

const errNoMover = "ERR only the coordinator moves keys"

// evalMoveKeys implements _move key [key ...]. It returns the number of keys that have left their old places.
func evalMoveKeys(v eval.View, args [][]byte, out []byte) []byte {
	m, ok := v.(Mover)
	if !ok {
		return resp.AppendError(out, errNoMover)
	}
	var moved int64
	for _, key := range args[1:] {
		if m.Move(key) {
			moved++
		}
	}
	return resp.AppendInt(out, moved)
}

// evalRescue implements _rescue key slot [key slot ...]. It returns the number of live records that have left these slots.
func evalRescue(v eval.View, args [][]byte, out []byte) []byte {
	m, ok := v.(Mover)
	if !ok {
		return resp.AppendError(out, errNoMover)
	}
	var slots []uint16
	for i := 2; i < len(args); i += 2 {
		if at, ok := resp.ParseInt(args[i]); ok && at >= 0 && at < slot.Count {
			slots = append(slots, uint16(at))
		}
	}
	if 1+2*len(slots) != len(args) {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	var rescued int64
	for i, at := range slots {
		if m.Rescue(args[1+2*i], at) {
			rescued++
		}
	}
	return resp.AppendInt(out, rescued)
}

// Swapper is a View whose databases may have been exchanged.
type Swapper interface {
	// ClientDatabase returns the number by which clients know a stored database now.
	ClientDatabase(stored uint8) uint8
}

// UnmovedQuery asks a tablet for the next keys in old places.
type UnmovedQuery struct {
	// Cursor is empty, or has the number of a stored database (1 byte) and a position of SCAN (8 bytes). SWAPDB does not affect it.
	Cursor []byte
	// Count is about the most keys that are listed. Live ones with a size below Least are left out.
	Count, Least int64
	// Planned is a move that has not begun. nil means the move of the tablet's layout.
	Planned *slot.Layout
	// Stranded asks for the keys that the tablet's layout strands instead, also for expired and unfinished ones.
	Stranded bool
}

// Command returns the arguments of _unmoved.
func (q *UnmovedQuery) Command() [][]byte {
	return [][]byte{
		[]byte("_unmoved"), q.Cursor, strconv.AppendInt(nil, q.Count, 10), strconv.AppendInt(nil, q.Least, 10), q.Planned.Append(nil),
		strconv.AppendBool(nil, q.Stranded),
	}
}

// Unmoved answers an UnmovedQuery.
type Unmoved struct {
	// First is the cursor of the first listed key. Next is that of the first key that was not examined, and empty at the end.
	First, Next []byte
	// Looked is the number of keys that were examined.
	Looked int64
	// Database is that of all listed keys.
	Database uint8
	Keys     []UnmovedKey
}

// UnmovedKey is a key that is listed. Size is that of its value in bytes, or one of the negative constants.
type UnmovedKey struct {
	Name []byte
	Size int64
	Slot uint16 // in which it is stored
}

// The records that are no live keys in old places.
const (
	// ExpiredKey: its tablet is about to delete it.
	ExpiredKey = -1 - iota
	// UnfinishedKey: it is being stored in parts.
	UnfinishedKey
	// StrandedKey: it is in its new place before the planned move, because a recovery has set its tablet back.
	StrandedKey
)

// evalUnmoved implements _unmoved cursor count least layout stranded. The reply has the fields of Unmoved, then those of each key.
func evalUnmoved(v eval.View, args [][]byte, out []byte) []byte {
	count, ok := resp.ParseInt(args[2])
	least, ok2 := resp.ParseInt(args[3])
	r, c := codec.NewReader(args[4]), codec.NewReader(args[1])
	l, from, cursor := slot.DecodeLayout(&r), uint8(0), uint64(0)
	if len(args[1]) > 0 {
		from, cursor = c.Byte(), c.Uint64()
	}
	if !ok || !ok2 || count < 1 || !r.Done() || !c.Done() {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	planned, stranded := l != nil, string(args[5]) == "true"
	if !planned {
		l = v.Layout()
	}
	var u Unmoved
	now, start, names := v.Now(), v.Spend(0), 0
	defer v.Select(v.Selected())
	for db := from; db < record.Databases && u.Next == nil && l != nil; db, cursor = db+1, 0 {
		position := func(cursor uint64) []byte { return binary.BigEndian.AppendUint64([]byte{db}, cursor) }
		if len(u.Keys) > 0 {
			u.Next = position(0)
			break
		}
		u.Database = db
		if s, ok := v.(Swapper); ok {
			u.Database = s.ClientDatabase(db)
		}
		v.Select(u.Database)
		s, hash := ParseCursor(cursor)
		last := cursor
		v.Scan(s, hash, func(at uint16, hash uint64, key []byte, r record.Record) bool {
			here := Cursor(at, hash)
			if here != last && (u.Looked >= eval.ScanBound || int64(len(u.Keys)) >= count || names >= eval.ScanBytes || v.Spend(0)-start > misplacedWork) {
				u.Next = position(here)
				return false
			}
			last = here
			u.Looked++
			size := int64(len(r.Value)) + collection.ElementBytes(&r)
			switch {
			case stranded && l.Strands(u.Database, key, at):
			case stranded, !l.HasTwoPlaces(u.Database, key):
				return true
			case planned && at == l.NewSlot(u.Database, key) && !r.Expired(now):
				size = StrandedKey
			case at != l.Slot(u.Database, key), size < least:
				return true
			case r.Building(now):
				size = UnfinishedKey
			case r.Expired(now):
				size = ExpiredKey
			}
			if len(u.Keys) == 0 {
				u.First = position(here)
			}
			u.Keys, names = append(u.Keys, UnmovedKey{bytes.Clone(key), size, at}), names+len(key)
			return true
		})
	}
	out = resp.AppendBulk(resp.AppendBulk(resp.AppendArray(out, 4+3*len(u.Keys)), u.First), u.Next)
	out = resp.AppendInt(resp.AppendInt(out, u.Looked), int64(u.Database))
	for _, k := range u.Keys {
		out = resp.AppendInt(resp.AppendInt(resp.AppendBulk(out, k.Name), k.Size), int64(k.Slot))
	}
	return out
}

// ParseUnmoved parses the reply to an UnmovedQuery, which it aliases.
func ParseUnmoved(reply []byte) (u Unmoved, err error) {
	var errs [5]error
	var n int
	var database int64
	n, reply, errs[0] = resp.Elements(reply)
	u.First, reply, errs[1] = resp.BulkAt(reply)
	u.Next, reply, errs[2] = resp.BulkAt(reply)
	u.Looked, reply, errs[3] = resp.IntAt(reply)
	database, reply, errs[4] = resp.IntAt(reply)
	for err = errors.Join(errs[:]...); n > 4 && err == nil; n -= 3 {
		var k UnmovedKey
		var at int64
		k.Name, reply, errs[0] = resp.BulkAt(reply)
		k.Size, reply, errs[1] = resp.IntAt(reply)
		at, reply, errs[2] = resp.IntAt(reply)
		k.Slot, err = uint16(at), errors.Join(errs[:3]...)
		u.Keys = append(u.Keys, k)
	}
	if err != nil || len(reply) > 0 || database < 0 || database >= record.Databases {
		return Unmoved{}, ErrReply
	}
	u.Database = uint8(database)
	return u, nil
}
