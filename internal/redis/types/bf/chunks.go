package bf

import (
	"encoding/binary"
	"iter"

	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A filter that is too large for DUMP is copied as a header and chunks; package bloom describes them.

// evalScanDump replies with what follows a cursor, and its cursor. At the end, these are nothing and 0.
func evalScanDump(v eval.View, args [][]byte, out []byte) []byte {
	f, problem := open(v, args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	cursor, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, "Second argument must be numeric")
	}
	out = resp.AppendArray(out, 2)
	if cursor == 0 {
		return resp.AppendBulk(resp.AppendInt(out, bloom.HeaderCursor), f.AppendHeader(nil))
	}
	offset := uint64(cursor - bloom.HeaderCursor) // that of a negative cursor is behind the end
	size := min(f.RestOfLayer(offset), bloom.ChunkSize)
	if size == 0 {
		return resp.AppendBulk(resp.AppendInt(out, 0), "")
	}
	out = resp.AppendBulkHeader(resp.AppendInt(out, cursor+int64(size)), int(size))
	return append(f.pieces.append(out, offset, size), '\r', '\n')
}

func evalLoadChunk(v eval.View, args [][]byte, out []byte) []byte {
	cursor, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, "ERR Second argument must be numeric")
	}
	if problem := loadChunk(v, args[1], cursor, args[3]); problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendOK(out)
}

// loadChunk creates a filter from a header, or stores a chunk in one.
func loadChunk(v eval.View, key []byte, cursor int64, chunk []byte) (problem string) {
	const errData = "ERR received bad data"
	f, problem := open(v, key)
	if problem == errNotFound && cursor == bloom.HeaderCursor {
		shape, err := bloom.ParseHeader(chunk)
		if err != nil {
			return problemOf(err, errData)
		}
		create(v, key, shape).save()
		return ""
	}
	if problem != "" {
		return problem
	}
	if cursor < max(int64(len(chunk)), 1) {
		return errData
	}
	offset := uint64(cursor - int64(len(chunk)) - bloom.HeaderCursor)
	switch room := f.RestOfLayer(offset); {
	case room == 0:
		return "ERR invalid offset - no link found"
	case room < uint64(len(chunk)):
		return "ERR invalid chunk - Too big for current filter"
	}
	v.Spend(len(chunk))
	f.pieces.write(offset, chunk)
	f.save()
	return ""
}

// Chunks yields the cursors and the data with which BF.LOADCHUNK copies the filter in r, which is the record of key. It leaves out the zeros
// that are not stored. The data is valid until the next step.
func Chunks(v eval.View, key []byte, r *record.Record) iter.Seq2[int64, []byte] {
	return func(yield func(cursor int64, data []byte) bool) {
		f := filterOf(v, key, *r)
		more := yield(bloom.HeaderCursor, f.AppendHeader(nil))
		var run []byte // the stored bytes from an offset on
		var offset uint64
		flush := func() {
			for rest := run; more && len(rest) > 0; {
				n := min(uint64(len(rest)), f.RestOfLayer(offset))
				offset += n
				more, rest = yield(bloom.HeaderCursor+int64(offset), rest[:n]), rest[n:]
			}
		}
		f.pieces.elements.Scan(nil, nil, func(key, piece []byte) bool {
			if start := uint64(binary.BigEndian.Uint32(key)) * pieceSize; start != offset+uint64(len(run)) || len(run) >= bloom.ChunkSize {
				flush()
				run, offset = run[:0], start
			}
			run = append(run, piece...)
			return more
		})
		flush()
	}
}
