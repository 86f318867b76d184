package sparse

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// kind has the functions of an eval.Type.
type kind struct{ *sketch.Kind }

// NewType returns the type of a kind of sketches, which a rule has brought. It has some commands, and the two that copy chunks.
func NewType(of *sketch.Kind, rule *format.Rule, category eval.Categories, commands []eval.Spec) eval.Type {
	k := kind{of}
	commands = slices.Concat(commands, k.chunkCommands())
	for i := range commands {
		commands[i].Format = rule.Since
	}
	return eval.Type{
		Name: k.Name(), Kind: k.Record, Payload: k.Payload, Part: k.Part,
		Sections: []eval.Section{{Group: strings.ToLower(k.Prefix), Categories: category, Specs: commands}},
		Module:   &eval.Module{Name: "bf", Version: 80800, Rule: rule, Load: k.load},
		Encoding: func(eval.View, []byte, *record.Record) string { return "raw" },
		Dump:     k.dump, LeastDump: collection.ElementBytes, NextPart: k.nextPart, AddPart: k.addPart,
	}
}

func (k kind) dump(v eval.View, key []byte, r *record.Record, out []byte) []byte {
	s := valueOf(v, k.Kind, key, *r)
	return k.AppendPayload(out, s.Shape, func(offset, size uint64) []byte { return s.append(nil, offset, size) })
}

func (k kind) load(v eval.View, key []byte, m *rdb.ModuleReader) (problem string) {
	shape, layers, err := k.ReadPayload(m)
	if err != nil {
		return ProblemOf(err, eval.ErrPayload)
	}
	s, offset := Create(v, k.Kind, key, shape), uint64(0)
	for _, bytes := range layers {
		s.Write(offset, bytes)
		offset += uint64(len(bytes))
	}
	s.Save()
	return ""
}

// ProblemOf returns the error text of Redis, followed by the reason if only Quord has that.
func ProblemOf(err error, ofRedis string) string {
	if errors.Is(err, bloom.ErrTooLarge) || errors.Is(err, sketch.ErrForeign) {
		return ofRedis + "; " + err.Error()
	}
	return ofRedis
}

// nextPart is the NextPart of sketches. at[0] is 0 before the header, and then 1 more than the number of the next piece.
func (k kind) nextPart(v eval.View, key []byte, r *record.Record, b *parts.Builder, at *[4]uint64) (last bool) {
	s := valueOf(v, k.Kind, key, *r)
	if at[0] == 0 {
		b.Text(s.Shape.AppendHeader(nil))
		at[0] = 1
	}
	last = true
	var text []byte
	s.elements.Scan(pieceKey(at[0]-1), nil, func(key, piece []byte) bool {
		at[0] = uint64(binary.BigEndian.Uint32(key)) + 1
		text = append(append(text[:0], key...), piece...)
		if last = b.Fits(len(text)); last {
			b.Text(text)
		}
		return last
	})
	return last
}

// PieceOf returns the bytes in a text of a part, and their offset in the sketch. The text must be well-formed, and not the header.
func PieceOf(text []byte) (offset uint64, piece []byte) {
	return uint64(binary.BigEndian.Uint32(text)) * PieceSize, text[pieceKeySize:]
}

func (k kind) addPart(v eval.View, key []byte, p *parts.Part) (problem string) {
	s, problem := Open(v, k.Kind, key)
	texts, errPart := p.Texts, "ERR the part of the "+k.Noun+" is malformed"
	if p.Number == 0 {
		shape, err := k.ParseHeader(texts[0])
		if err != nil {
			return ProblemOf(err, errPart)
		}
		s, problem, texts = Create(v, k.Kind, key, shape), "", texts[1:]
	}
	if problem != "" {
		return problem
	}
	size := s.Shape.Bytes()
	for _, text := range texts {
		if len(text) <= pieceKeySize || len(text) > pieceKeySize+PieceSize {
			return errPart
		}
		offset, piece := PieceOf(text)
		if offset+uint64(len(piece)) > size {
			return errPart
		}
		s.Write(offset, piece)
	}
	s.Save()
	return ""
}
