package jsondoc

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
)

// sequence is a B+ tree of items, which are found by their index. Each of its pieces is a run of blobs: items at height 0, and spans
// above. A run is divided beyond twice pieceSize, and joins a neighbour below half of it. The zero value is empty.
type sequence struct {
	root   span
	height int
}

// span refers to a run, and counts the items below it.
type span struct {
	number uint64
	count  int
}

func (s span) id() pieceID { return idOf(s.number, 0) }

// spanAt returns the span at an offset of a run, and the offset after it.
func spanAt(run []byte, at int) (_ span, next int) {
	blob, next := blobAt(run, at)
	number, n := binary.Uvarint(blob)
	count, _ := binary.Uvarint(blob[n:])
	return span{number, int(count)}, next
}

func runOf(spans []span) (run []byte) {
	for _, s := range spans {
		var room [2 * binary.MaxVarintLen64]byte
		run = codec.AppendBlob(run, appendUvarints(room[:0], s.number, uint64(s.count)))
	}
	return run
}

// skip returns the offset n blobs after an offset of a run.
func skip(run []byte, at, n int) int {
	for ; n > 0 && at < len(run); n-- {
		_, at = blobAt(run, at)
	}
	return at
}

// scan calls yield for the items from an index on. It returns false as soon as yield does.
func (d *Document) scan(s sequence, from int, yield func(item []byte) bool) bool {
	if from >= s.root.count {
		return true
	}
	run := d.read(s.root.id())
	if s.height == 0 {
		for at := skip(run, 0, from); at < len(run); {
			var item []byte
			if item, at = blobAt(run, at); !yield(item) {
				return false
			}
		}
		return true
	}
	for at := 0; at < len(run); {
		var child span
		if child, at = spanAt(run, at); from < child.count && !d.scan(sequence{child, s.height - 1}, from, yield) {
			return false
		}
		from = max(from-child.count, 0)
	}
	return true
}

// splice replaces remove items from an index on by the items of a run.
func (d *Document) splice(s *sequence, index, remove int, insert []byte) {
	var spans []span
	if s.root.count == 0 {
		spans = d.divide(0, insert, 0)
	} else {
		spans = d.spliceBelow(s.root, s.height, index, remove, insert)
	}
	for ; len(spans) > 1; s.height++ {
		spans = d.divide(0, runOf(spans), s.height+1)
	}
	if len(spans) == 0 {
		*s = sequence{}
		return
	}
	for s.root = spans[0]; s.height > 0; s.height-- { // a root with one child gives way to it
		run := d.read(s.root.id())
		if run == nil || skip(run, 0, 1) < len(run) {
			break
		}
		s.root, _ = spanAt(d.take(s.root.id()), 0)
	}
}

// spliceBelow is like splice for the items below a span. It returns the spans of the same height that replace it.
func (d *Document) spliceBelow(s span, height, index, remove int, insert []byte) []span {
	run := d.take(s.id())
	if height == 0 {
		from := skip(run, 0, index)
		return d.divide(s.number, slices.Concat(run[:from], insert, run[skip(run, from, remove):]), 0)
	}
	var spans []span // they replace run[from:to]
	previous, from, to := 0, 0, 0
	for to < len(run) {
		var child span
		if child, to = spanAt(run, to); index >= child.count && to < len(run) {
			index, previous, from = index-child.count, from, to
			continue
		}
		n := min(remove, child.count-index)
		spans = append(spans, d.spliceBelow(child, height-1, index, n, insert)...)
		if index, remove, insert = 0, remove-n, nil; remove == 0 {
			break
		}
	}
	if slices.ContainsFunc(spans, func(s span) bool { return len(d.read(s.id())) < pieceSize/2 }) {
		var neighbour span
		if from > 0 {
			neighbour, _ = spanAt(run, previous)
			spans, from = slices.Insert(spans, 0, neighbour), previous
		}
		if to < len(run) {
			neighbour, to = spanAt(run, to)
			spans = append(spans, neighbour)
		}
		spans = d.join(spans)
	}
	return d.divide(s.number, slices.Concat(run[:from], runOf(spans), run[to:]), height)
}

// divide stores a run of any length in pieces, and returns their spans. The first piece gets number, unless that is 0.
func (d *Document) divide(number uint64, run []byte, height int) (spans []span) {
	for ; len(run) > 0; number = 0 {
		s, end := span{number: number}, 0
		if number == 0 {
			s.number = d.newNumber()
		}
		for end < len(run) && (end < pieceSize || len(run) <= 2*pieceSize) {
			child := span{count: 1}
			if height == 0 {
				_, end = blobAt(run, end)
			} else {
				child, end = spanAt(run, end)
			}
			s.count += child.count
		}
		d.write(s.id(), run[:end])
		spans, run = append(spans, s), run[end:]
	}
	return spans
}

// join joins neighbouring runs that fit into one piece.
func (d *Document) join(spans []span) []span {
	joined := spans[:1]
	for _, s := range spans[1:] {
		last := &joined[len(joined)-1]
		if len(d.read(last.id()))+len(d.read(s.id())) > 2*pieceSize {
			joined = append(joined, s)
			continue
		}
		d.write(last.id(), slices.Concat(d.take(last.id()), d.take(s.id())))
		last.count += s.count
	}
	return joined
}
