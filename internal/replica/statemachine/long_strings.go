package statemachine

import (
	"cmp"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// longCopy is the size in bytes from which the goroutine of a session does not copy a string from its pieces, unless it
// shares them. Then the classes of reads bound the number of copies under way.
const longCopy = 1 << 20

// WillCopy implements longstring.Copier.
func (v *readView) WillCopy(key []byte, size, length int) {
	v.r.Known.notePieces(key, length)
	huge := v.read+size > cmp.Or(v.Memory().Limit, eval.DefaultMemory)/slowCopyShare
	if v.maxWork > 0 && v.work+size > v.maxWork || huge && v.r.Class != Huge {
		v.fail(errSlow)
	}
	shares := v.r.Shared.Strings != nil && size <= longstring.MaxPlain
	if v.r.Lend && !shares && size >= longCopy || v.copies && size >= eval.LongValue {
		v.r.Long = true
		v.fail(errLong)
	}
}

// WillCopy implements longstring.Copier.
func (v *writeView) WillCopy(_ []byte, size, _ int) {
	if v.maxWork > 0 && v.work+size > v.maxWork {
		panic(errSlow)
	}
	v.allowance.Need(size)
}

// valueReply returns the value of the record under a stored key as a bulk string, with the pending changes.
func (a *Applier) valueReply(stored []byte, r *record.Record) []byte {
	if !longstring.HasPieces(r) {
		return resp.AppendBulk(nil, r.Value)
	}
	_, db, _ := record.AreaOf(stored)
	pieces := joined(r.Elements, func(s uint16, number uint64) *elements {
		return newElements(txState{&a.tx}, new(view), record.AppendElements(nil, db, s, number))
	})
	length := longstring.Len(r)
	return append(longstring.AppendPieces(resp.AppendBulkHeader(nil, length), pieces, 0, length), '\r', '\n')
}
