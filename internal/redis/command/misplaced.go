package command

import (
	"bytes"
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// misplacedWork bounds the work of one evaluation of _misplaced, with the last key.
const misplacedWork = 8 << 20

// PastAllKeys returns a cursor of _misplaced behind the last database. The reply then only shows that the tablet has answered.
func PastAllKeys() []byte { return binary.BigEndian.AppendUint64([]byte{record.Databases}, 0) }

// evalMisplaced counts the tablet's keys whose slot would be wrong if the given keyspaces were kept together (slot.AppendKept). If the
// prefix of a new ledger follows them, all its keys count. It begins at a cursor, which is empty or has the number of a database (1 byte) and a cursor of SCAN (8 bytes). It returns the number
// of live keys, that of expired ones, the number of all keys that it has examined, and the next cursor, which is empty at the end.
func evalMisplaced(v eval.View, args [][]byte, out []byte) []byte {
	r := codec.NewReader(args[1])
	kept := slot.DecodeKept(&r)
	ledger := r.Bytes(uint64(len(r.Rest())))
	var first, cursor uint64
	if c := codec.NewReader(args[2]); len(args[2]) > 0 {
		first, cursor = uint64(c.Byte()), c.Uint64()
		if !c.Done() {
			return resp.AppendError(out, eval.ErrCursor)
		}
	}
	if !r.Done() {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	var live, expired int64
	var next []byte
	now, start, looked := v.Now(), v.Spend(0), int64(0)
	defer v.Select(v.Selected())
	for db := first; db < record.Databases && next == nil; db++ {
		v.Select(uint8(db))
		s, hash := ParseCursor(cursor)
		last := cursor
		v.Scan(s, hash, func(at uint16, hash uint64, key []byte, r record.Record) bool {
			cursor := Cursor(at, hash)
			if cursor != last && (looked >= eval.ScanBound || v.Spend(0)-start > misplacedWork) {
				next = binary.BigEndian.AppendUint64([]byte{byte(db)}, cursor)
				return false
			}
			last = cursor
			looked++
			switch {
			case slot.SlotIn(kept, v.Layout().Learned(), uint8(db), key) == at && (len(ledger) == 0 || !bytes.HasPrefix(key, ledger)):
			case r.Expired(now):
				expired++
			default:
				live++
			}
			return true
		})
		cursor = 0
	}
	out = resp.AppendInt(resp.AppendInt(resp.AppendInt(resp.AppendArray(out, 4), live), expired), looked)
	return resp.AppendBulk(out, next)
}
