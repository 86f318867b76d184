package str

import (
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/resp"
)

// From format.SparseBitOps on, BITOP combines strings piece by piece. Every operation but NOT gives zeros where all strings have
// zeros, so the pieces that no string stores cost nothing.

// combinedPiece is the combination of the pieces with one number.
type combinedPiece struct {
	bitCombination
	strings int // that store the piece
}

// combineStored is like evalBitOp for any operation but NOT.
func (op bitOp) combineStored(v eval.View, to []byte, keys [][]byte, out []byte) []byte {
	pieces, length, read := map[int]*combinedPiece{}, 0, 0
	for i, key := range keys {
		s, _, ok := longstring.Open(v, key)
		if !ok {
			return resp.AppendError(out, eval.ErrWrongType)
		}
		length, read = max(length, s.Len()), read+s.StoredLen()
		if problem := checkBitOpBytes(v, read); problem != "" {
			return resp.AppendError(out, problem)
		}
		if s.HasPieces() {
			v.CountRead(-s.StoredLen() / pieceShare)
		}
		for n, b := range s.Pieces {
			p := pieces[n]
			if p == nil {
				p = &combinedPiece{bitCombination: bitCombination{op: op, begun: i > 0}} // the earlier strings have zeros
				pieces[n] = p
			}
			p.add(b)
			p.strings++
		}
	}
	result := longstring.NewSparse(length)
	for _, n := range slices.Sorted(maps.Keys(pieces)) {
		if p := pieces[n]; op != bitAnd || p.strings == len(keys) {
			result.Add(n, p.result())
		}
	}
	if problem := CheckCopy(v, length, func() int { return result.Weight(to) }); problem != "" {
		return resp.AppendError(out, problem)
	}
	existed := false
	if length == 0 {
		existed = eval.Remove(v, to)
	} else {
		result.Put(v, to)
	}
	eval.NotifyStored(v, eval.StringEvent, "set", to, length, existed)
	return resp.AppendInt(out, int64(length))
}
