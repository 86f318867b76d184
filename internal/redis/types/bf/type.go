// Package bf is the type of Bloom filters, with the commands BF.* of Redis 8. Package bloom computes their sizes and the bits of an item.
// The invariants of package eval hold. As in Redis, the commands send no keyspace events.
//
// # Formats
//
// The bytes of a filter are stored in pieces, so a command reads and writes only those with the bits of its items. Integers are uvarint
// unless a size is given:
//
//	value of the record   bytes of the filter, number of stored pieces, header (see package bloom)
//	key of an element     number of the piece (4 bytes, big endian)
//	value of an element   the first bytes of the piece: 1 to pieceSize
//
// The value of the record begins like that of a large collection, so collection.ElementBytes and collection.Copy apply to it. Bytes that
// no element holds are zeros. They count as used memory nevertheless, because few items spread over all pieces.
//
// In a backup, the first text of the first part is the header. Each further text is the key of an element, followed by its value.
package bf

import (
	"encoding/binary"
	"errors"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
)

// Type describes Bloom filters.
var Type = eval.Type{
	Name: rdb.BloomType, Kind: record.Bloom, Payload: rdb.Bloom, Part: parts.Bloom,
	Sections: []eval.Section{{Group: "bf", Categories: eval.BloomCategory, Specs: commands}},
	Module:   &eval.Module{Name: "bf", Version: 80800, Rule: format.BloomFilters, Load: load},
	Encoding: func(eval.View, []byte, *record.Record) string { return "raw" },
	Dump:     dump, LeastDump: collection.ElementBytes, NextPart: nextPart, AddPart: addPart,
}

func dump(v eval.View, key []byte, r *record.Record, out []byte) []byte {
	f := filterOf(v, key, *r)
	return f.AppendPayload(out, func(offset, size uint64) []byte { return f.pieces.append(nil, offset, size) })
}

func load(v eval.View, key []byte, m *rdb.ModuleReader) (problem string) {
	shape, layers, err := bloom.ReadPayload(m)
	if err != nil {
		return problemOf(err, eval.ErrPayload)
	}
	f, offset := create(v, key, shape), uint64(0)
	for _, bytes := range layers {
		f.pieces.write(offset, bytes)
		offset += uint64(len(bytes))
	}
	f.save()
	return ""
}

// problemOf returns the error text of Redis, followed by the bound if a filter exceeds that.
func problemOf(err error, ofRedis string) string {
	if errors.Is(err, bloom.ErrTooLarge) {
		return ofRedis + "; " + err.Error()
	}
	return ofRedis
}

// nextPart is the NextPart of filters. at[0] is 0 before the header, and then 1 more than the number of the next piece.
func nextPart(v eval.View, key []byte, r *record.Record, b *parts.Builder, at *[4]uint64) (last bool) {
	f := filterOf(v, key, *r)
	if at[0] == 0 {
		b.Text(f.AppendHeader(nil))
		at[0] = 1
	}
	last = true
	var text []byte
	f.pieces.elements.Scan(pieceKey(at[0]-1), nil, func(key, piece []byte) bool {
		at[0] = uint64(binary.BigEndian.Uint32(key)) + 1
		text = append(append(text[:0], key...), piece...)
		if last = b.Fits(len(text)); last {
			b.Text(text)
		}
		return last
	})
	return last
}

// PieceOf returns the bytes in a text of a part, and their offset in the filter. The text must be well-formed, and not the header.
func PieceOf(text []byte) (offset uint64, piece []byte) {
	return uint64(binary.BigEndian.Uint32(text)) * pieceSize, text[pieceKeySize:]
}

const errPart = "ERR the part of the Bloom filter is malformed"

func addPart(v eval.View, key []byte, p *parts.Part) (problem string) {
	f, problem := open(v, key)
	texts := p.Texts
	if p.Number == 0 {
		shape, err := bloom.ParseHeader(texts[0])
		if err != nil {
			return problemOf(err, errPart)
		}
		f, problem, texts = create(v, key, shape), "", texts[1:]
	}
	if problem != "" {
		return problem
	}
	size := f.Bytes()
	for _, text := range texts {
		if len(text) <= pieceKeySize || len(text) > pieceKeySize+pieceSize {
			return errPart
		}
		offset, piece := PieceOf(text)
		if offset+uint64(len(piece)) > size {
			return errPart
		}
		f.pieces.write(offset, piece)
	}
	f.save()
	return ""
}
