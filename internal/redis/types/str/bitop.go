package str

import (
	"encoding/binary"
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/resp"
)

// maxBitOpBytes bounds the bytes that one BITOP reads. Every replica reads them before it goes on with its log, which
// takes about 100 ms for this maximum. It grows with the memory of a command (eval.Growing).
const maxBitOpBytes = 256 << 20

// Reading a string in pieces counts up to 1/pieceShare more than its bytes.
const pieceShare = 8

// bitOp is an operation of BITOP.
type bitOp uint8

const (
	bitAnd bitOp = iota
	bitOr
	bitXor
	bitNot
	// The others need format.Strings3. The first three compare the first string with the union of all later ones.
	bitDiff  // bits only of the first
	bitDiff1 // bits only of the union
	bitAndOr // bits of both
	bitOne   // bits that exactly one string has
)

var bitOpWords = [...]string{
	bitAnd: "and", bitOr: "or", bitXor: "xor", bitNot: "not", bitDiff: "diff", bitDiff1: "diff1", bitAndOr: "andor", bitOne: "one",
}

// usesLaterBitOp reports whether BITOP needs format.Strings3.
func usesLaterBitOp(args [][]byte) bool {
	op, _ := parseBitOp(args[1])
	return op > bitNot
}

func parseBitOp(name []byte) (op bitOp, ok bool) {
	for i, word := range bitOpWords {
		if eval.EqualFold(name, word) {
			return bitOp(i), true
		}
	}
	return 0, false
}

func evalBitOp(v eval.View, args [][]byte, out []byte) []byte {
	op, ok := parseBitOp(args[1])
	switch {
	case !ok, op > bitNot && !v.Format().Has(format.Strings3):
		return resp.AppendError(out, eval.ErrSyntax)
	case op == bitNot && len(args) != 4:
		return resp.AppendError(out, errBitOpNot)
	case op.comparesFirst() && len(args) == 4:
		return resp.AppendError(out, "ERR BITOP "+string(eval.AppendUpper(nil, bitOpWords[op]))+" must be called with at least two source keys.")
	}
	if op != bitNot && v.Format().Has(format.SparseBitOps) {
		return op.combineStored(v, args[2], args[3:], out)
	}
	c := bitCombination{op: op}
	read := 0
	for _, key := range args[3:] {
		s, _, ok := longstring.Open(v, key)
		if !ok {
			return resp.AppendError(out, eval.ErrWrongType)
		}
		read += s.Len()
		if problem := checkBitOpBytes(v, read); problem != "" {
			return resp.AppendError(out, problem)
		}
		if s.HasPieces() { // maxBitOpBytes bounds the bytes of the strings, however they are stored
			v.CountRead(-s.Len() / pieceShare)
		}
		c.add(s.Bytes(0, s.Len()))
	}
	value, existed := c.result(), false
	if problem := CheckCopy(v, len(value), func() int { return longstring.WeightOf(args[2], value) }); problem != "" {
		return resp.AppendError(out, problem)
	}
	if len(value) == 0 {
		existed = eval.Remove(v, args[2])
	} else {
		longstring.PutSparse(v, args[2], value)
	}
	eval.NotifyStored(v, eval.StringEvent, "set", args[2], len(value), existed)
	return resp.AppendInt(out, int64(len(value)))
}

// checkBitOpBytes returns the error text if a BITOP must not read so many bytes, or "".
func checkBitOpBytes(v eval.View, read int) (problem string) {
	most, named := eval.Growing(v, maxBitOpBytes)
	if read <= most {
		return ""
	}
	return named("ERR the strings have more than "+strconv.Itoa(most)+" bytes together") + "; combine fewer at a time"
}

func (op bitOp) comparesFirst() bool { return op == bitDiff || op == bitDiff1 || op == bitAndOr }

// bitCombination applies an operation to one string after the other, so that it holds at most two strings of its own.
type bitCombination struct {
	op    bitOp
	begun bool
	value []byte
	// others is the union of the later strings, if the operation compares the first one with it. For ONE it has the bits that
	// several strings have, and value those that any has.
	others []byte
}

// add adds the next string.
func (c *bitCombination) add(b []byte) {
	c.value = extended(c.value, len(b))
	switch {
	case !c.begun:
		copy(c.value, b)
		c.begun = true
	case c.op.comparesFirst():
		c.others = extended(c.others, len(b))
		bitOr.apply(c.others, b)
	case c.op == bitOne:
		c.others = extended(c.others, len(b))
		for i, bits := range b {
			c.others[i] |= c.value[i] & bits
		}
		bitOr.apply(c.value, b)
	default:
		c.op.apply(c.value, b)
	}
}

// result returns the combination. It is as long as the longest string.
func (c *bitCombination) result() []byte {
	switch c.op {
	case bitNot:
		bitNot.apply(c.value, c.value)
	case bitDiff, bitOne:
		bitNot.apply(c.others, c.others)
		bitAnd.apply(c.value[:len(c.others)], c.others)
	case bitDiff1:
		bitNot.apply(c.value, c.value)
		bitAnd.apply(c.value, c.others)
	case bitAndOr:
		bitAnd.apply(c.value, c.others)
	}
	return c.value
}

// extended returns b, followed by zeros up to a length.
func extended(b []byte, length int) []byte { return append(b, make([]byte, max(length-len(b), 0))...) }

// apply is for AND, OR, XOR and NOT. It combines b into a, which is at least as long. b counts as followed by zeros.
func (op bitOp) apply(a, b []byte) {
	rest := a[len(b):]
	for ; len(b) >= 8; a, b = a[8:], b[8:] {
		x, y := binary.NativeEndian.Uint64(a), binary.NativeEndian.Uint64(b)
		switch op {
		case bitAnd:
			x &= y
		case bitOr:
			x |= y
		case bitXor:
			x ^= y
		case bitNot:
			x = ^y
		}
		binary.NativeEndian.PutUint64(a, x)
	}
	for i, y := range b {
		switch op {
		case bitAnd:
			a[i] &= y
		case bitOr:
			a[i] |= y
		case bitXor:
			a[i] ^= y
		case bitNot:
			a[i] = ^y
		}
	}
	if op == bitAnd {
		clear(rest)
	}
}
