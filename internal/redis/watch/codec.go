package watch

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
)

// Append appends the encoded token.
func (t *Token) Append(dst []byte) []byte {
	dst = appendNumbers(dst, t.Moves, t.Change)
	for i := range t.Places {
		dst = t.Places[i].append(dst)
	}
	return dst
}

// DecodeToken decodes the output of Token.Append.
func DecodeToken(b []byte) (t Token, ok bool) {
	r := codec.NewReader(b)
	t = Token{Moves: r.Uvarint(), Change: r.Uvarint(), Places: []Place{decodePlace(&r)}}
	if len(r.Rest()) > 0 {
		t.Places = append(t.Places, decodePlace(&r))
	}
	return t, r.Done()
}

// Append appends the encoded query.
func (q *Query) Append(dst []byte) []byte {
	return appendNumbers(q.Then.append(appendNumbers(dst, uint64(q.Kind))), q.Move)
}

// DecodeQuery decodes the output of Query.Append.
func DecodeQuery(b []byte) (q Query, ok bool) {
	r := codec.NewReader(b)
	q = Query{Kind: Kind(atMost(&r, uint64(SinceMove))), Then: decodePlace(&r), Move: r.Uvarint()}
	return q, r.Done()
}

// Append appends the encoded finding.
func (f *Finding) Append(dst []byte) []byte {
	return appendNumbers(f.Place.append(dst), f.Deleted, bit(f.Incomplete))
}

// DecodeFinding decodes the output of Finding.Append.
func DecodeFinding(b []byte) (f Finding, ok bool) {
	r := codec.NewReader(b)
	f = Finding{Place: decodePlace(&r), Deleted: r.Uvarint(), Incomplete: atMost(&r, 1) == 1}
	return f, r.Done()
}

func (p *Place) append(dst []byte) []byte {
	return appendNumbers(dst, uint64(p.Slot), p.Flushed, p.Shared, p.Deletions, bit(p.Expired))
}

func decodePlace(r *codec.Reader) Place {
	return Place{uint16(atMost(r, slot.Count-1)), r.Uvarint(), r.Uvarint(), r.Uvarint(), atMost(r, 1) == 1}
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// atMost decodes a number that must not exceed limit.
func atMost(r *codec.Reader, limit uint64) uint64 {
	n := r.Uvarint()
	if n > limit {
		r.Fail()
		return 0
	}
	return n
}

func bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
