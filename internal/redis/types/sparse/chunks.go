package sparse

import (
	"iter"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// A sketch that is too large for DUMP is copied as a header and chunks; package bloom describes them.

func (k kind) chunkCommands() []eval.Spec {
	const perChunk = "O(N) where N is the size of the chunk."
	return []eval.Spec{
		Command(strings.ToLower(k.ScanDump()), "Returns the header or the next chunk of a "+k.Noun+".", "1.0.0", perChunk, 3, Reads,
			k.evalScanDump, Integer("iterator")),
		Command(strings.ToLower(k.LoadChunk()), "Stores a reply of "+k.ScanDump()+".", "1.0.0", perChunk, 4, Writes,
			k.evalLoadChunk, Integer("iterator"), eval.Argument{Name: "data", Type: "string"}),
	}
}

// evalScanDump replies with what follows a cursor, and its cursor. At the end, these are nothing and 0.
func (k kind) evalScanDump(v eval.View, args [][]byte, out []byte) []byte {
	s, problem := Open(v, k.Kind, args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	cursor, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, "Second argument must be numeric")
	}
	out = resp.AppendArray(out, 2)
	if cursor == 0 {
		return resp.AppendBulk(resp.AppendInt(out, bloom.HeaderCursor), s.Shape.AppendHeader(nil))
	}
	offset := uint64(cursor - bloom.HeaderCursor) // that of a negative cursor is behind the end
	size := k.ChunkAt(s.Shape, offset)
	if size == 0 {
		return resp.AppendBulk(resp.AppendInt(out, 0), "")
	}
	if size > bloom.ChunkSize {
		v.Hold(int(size))
	}
	out = resp.AppendBulkHeader(resp.AppendInt(out, cursor+int64(size)), int(size))
	return append(s.append(out, offset, size), '\r', '\n')
}

func (k kind) evalLoadChunk(v eval.View, args [][]byte, out []byte) []byte {
	cursor, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, "ERR Second argument must be numeric")
	}
	if problem := k.loadChunk(v, args[1], cursor, args[3]); problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendOK(out)
}

// loadChunk creates a sketch from a header, or stores a chunk or a new header in one.
func (k kind) loadChunk(v eval.View, key []byte, cursor int64, chunk []byte) (problem string) {
	const errData = "ERR received bad data"
	s, problem := Open(v, k.Kind, key)
	if problem == ErrNotFound && cursor == bloom.HeaderCursor {
		shape, err := k.ParseHeader(chunk)
		if err != nil {
			return ProblemOf(err, errData)
		}
		Create(v, k.Kind, key, shape).Save()
		return ""
	}
	if problem != "" {
		return problem
	}
	if cursor == sketch.NewHeaderCursor && v.Format().Has(format.NewHeaders) {
		shape, err := k.ParseHeader(chunk)
		if err != nil || !sketch.Extends(shape, s.Shape) {
			return errData
		}
		s.Shape, s.Changed = shape, true
		s.Save()
		return ""
	}
	if cursor < max(int64(len(chunk)), 1) {
		return errData
	}
	offset := uint64(cursor - int64(len(chunk)) - bloom.HeaderCursor)
	switch room := s.Shape.RestOfLayer(offset); {
	case room == 0:
		return "ERR invalid offset - no link found"
	case room < uint64(len(chunk)):
		return "ERR invalid chunk - Too big for current filter"
	}
	v.Spend(len(chunk))
	s.Write(offset, chunk)
	s.Save()
	return ""
}

// Chunks yields the cursors and the data with which LOADCHUNK copies the sketch in r, which is the record of key. It leaves out the zeros
// that are not stored. The data is valid until the next step.
func Chunks(v eval.View, k *sketch.Kind, key []byte, r *record.Record) iter.Seq2[int64, []byte] {
	return func(yield func(cursor int64, data []byte) bool) {
		s := valueOf(v, k, key, *r)
		more := yield(bloom.HeaderCursor, s.Shape.AppendHeader(nil))
		var run []byte // the stored bytes from an offset on
		var offset uint64
		flush := func() {
			for rest := run; more && len(rest) > 0; {
				n := min(uint64(len(rest)), s.Shape.RestOfLayer(offset))
				offset += n
				more, rest = yield(bloom.HeaderCursor+int64(offset), rest[:n]), rest[n:]
			}
		}
		s.Stored(func(start uint64, piece []byte) bool {
			if start != offset+uint64(len(run)) || len(run) >= bloom.ChunkSize {
				flush()
				run, offset = run[:0], start
			}
			run = append(run, piece...)
			return more
		})
		flush()
	}
}
