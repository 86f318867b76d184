package str

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errLCSKinds  = "ERR The specified keys must contain string values"
	errLCSBoth   = "ERR If you want both the length and indexes, please just use IDX."
	errLCSMemory = "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len"
)

// lcsOptions holds the options of LCS.
type lcsOptions struct {
	length, index, withLength bool
	// least is the minimum length of a match that IDX returns.
	least int64
}

func parseLCS(words [][]byte) (o lcsOptions, problem string) {
	for i := 0; i < len(words); i++ {
		switch {
		case eval.EqualFold(words[i], "len"):
			o.length = true
		case eval.EqualFold(words[i], "idx"):
			o.index = true
		case eval.EqualFold(words[i], "withmatchlen"):
			o.withLength = true
		case eval.EqualFold(words[i], "minmatchlen") && i+1 < len(words):
			i++
			var ok bool
			if o.least, ok = resp.ParseInt(words[i]); !ok {
				return o, eval.ErrNotInteger
			}
		default:
			return o, eval.ErrSyntax
		}
	}
	if o.length && o.index {
		return o, errLCSBoth
	}
	return o, ""
}

// evalLCS returns the longest common subsequence of two strings, its length, or the stretches that it consists of.
func evalLCS(v eval.View, args [][]byte, out []byte) []byte {
	a, _, ok1 := At(v, args[1])
	b, _, ok2 := At(v, args[2])
	if !ok1 || !ok2 {
		return resp.AppendError(out, errLCSKinds)
	}
	o, problem := parseLCS(args[3:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	// The table bounds the time as well as the memory.
	if cells := (int64(len(a.Value)) + 1) * (int64(len(b.Value)) + 1); cells*4 > int64(v.MaxValue()) {
		return resp.AppendError(out, eval.WithMaxValue(v, errLCSMemory))
	}
	v.Spend((len(a.Value) + 1) * (len(b.Value) + 1))
	t := newLCSTable(a.Value, b.Value)
	switch {
	case o.length:
		return resp.AppendInt(out, int64(t.length()))
	case o.index:
		return t.appendMatches(out, &o)
	}
	return resp.AppendBulk(out, t.common())
}

// lcsTable holds the length of the longest common subsequence for each pair of beginnings of a and b.
type lcsTable struct {
	a, b    []byte
	lengths []uint32 // row i, column j: of a[:i] and b[:j]
}

func newLCSTable(a, b []byte) *lcsTable {
	width := len(b) + 1
	t := &lcsTable{a, b, make([]uint32, (len(a)+1)*width)}
	for i, c := range a {
		above, row := t.lengths[i*width:][:width], t.lengths[(i+1)*width:][:width]
		for j, d := range b {
			if c == d {
				row[j+1] = above[j] + 1
			} else {
				row[j+1] = max(above[j+1], row[j])
			}
		}
	}
	return t
}

func (t *lcsTable) at(i, j int) uint32 { return t.lengths[i*(len(t.b)+1)+j] }

func (t *lcsTable) length() uint32 { return t.at(len(t.a), len(t.b)) }

// stretch is a run of bytes that a and b have in common: a[a:a+length] and b[b:b+length].
type stretch struct{ a, b, length int }

// matches calls fn for the stretches of one longest common subsequence, from the last to the first. Among equally long
// subsequences it selects that of Redis.
func (t *lcsTable) matches(fn func(s stretch)) {
	var s stretch
	for i, j := len(t.a), len(t.b); i > 0 && j > 0; {
		if t.a[i-1] == t.b[j-1] {
			i, j = i-1, j-1
			s = stretch{i, j, s.length + 1}
			continue
		}
		if s.length > 0 {
			fn(s)
			s = stretch{}
		}
		if t.at(i-1, j) > t.at(i, j-1) {
			i--
		} else {
			j--
		}
	}
	if s.length > 0 {
		fn(s)
	}
}

func (t *lcsTable) common() []byte {
	text := make([]byte, t.length())
	end := len(text)
	t.matches(func(s stretch) {
		end -= s.length
		copy(text[end:], t.a[s.a:s.a+s.length])
	})
	return text
}

func (t *lcsTable) appendMatches(out []byte, o *lcsOptions) []byte {
	out = resp.AppendMap(out, 2)
	out = resp.AppendBulk(out, "matches")
	start, n := len(out), 0
	t.matches(func(s stretch) {
		if int64(s.length) < o.least {
			return
		}
		n++
		if o.withLength {
			out = resp.AppendArray(out, 3)
		} else {
			out = resp.AppendArray(out, 2)
		}
		for _, first := range []int{s.a, s.b} {
			out = resp.AppendArray(out, 2)
			out = resp.AppendInt(out, int64(first))
			out = resp.AppendInt(out, int64(first+s.length-1))
		}
		if o.withLength {
			out = resp.AppendInt(out, int64(s.length))
		}
	})
	out = slices.Insert(out, start, resp.AppendArray(nil, n)...)
	return eval.AppendIntField(out, "len", int(t.length()))
}
