package parts

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

// Bitmap is the type of a string whose parts leave out zeros. It exists from format.LongBitmaps on.
const Bitmap Type = 32

// MaxBitmap is the length of the longest bitmap in bytes.
const MaxBitmap = 1 << 29

// Span is the content of a part of a Bitmap: the bytes [From, To) of the string. It begins where the span of the part before ends.
type Span struct {
	From, To int
	// Weight is the longstring.Weight of the whole string.
	Weight uint64
	runs   []byte
}

// Add adds bytes at an offset behind all earlier ones.
func (s *Span) Add(offset int, run []byte) {
	s.runs = codec.AppendBlob(binary.AppendUvarint(s.runs, uint64(offset)), run)
}

// Runs yields bytes with their offsets in the string, in ascending order. The other bytes of the span are zeros.
func (s *Span) Runs(yield func(offset int, run []byte) bool) {
	for r := codec.NewReader(s.runs); len(r.Rest()) > 0; {
		if !yield(int(r.Uvarint()), r.Blob()) {
			return
		}
	}
}

// Span adds the content of a part of a Bitmap.
func (b *Builder) Span(s *Span) {
	e := b.b
	for _, n := range [...]uint64{s.Weight, uint64(s.From), uint64(s.To)} {
		e = binary.AppendUvarint(e, n)
	}
	b.added(append(e, s.runs...))
}

func (p *Part) parseSpan(r *codec.Reader) error {
	weight, from, to := r.Uvarint(), r.Uvarint(), r.Uvarint()
	if r.Failed() || from >= to || to > MaxBitmap || (from == 0) != (p.Number == 0) {
		return ErrElements
	}
	runs := r.Rest()
	for end := from; len(r.Rest()) > 0; {
		offset, size := r.Uvarint(), uint64(len(r.Blob()))
		if r.Failed() || size == 0 || offset < end || offset > to || size > to-offset {
			return ErrElements
		}
		end = offset + size
	}
	p.Span = &Span{From: int(from), To: int(to), Weight: weight, runs: runs}
	return nil
}
