package keycopy

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// A large sketch is copied as the commands LOADCHUNK that build it: its header, and then its chunks that are not all zeros.
// The chunks have the same borders whatever server has the filter, so that two filters can be compared.

func init() {
	for _, kind := range sketch.Kinds {
		builds[Type(kind.Name())] = []string{kind.LoadChunk()}
	}
}

// sketch returns the kind of a filter or another sketch, and nil for other types.
func (t Type) sketch() *sketch.Kind { return sketch.Named(string(t)) }

// family returns Filter for all sketches, which are copied in the same way. It returns any other type itself.
func (t Type) family() Type {
	if t.sketch() != nil {
		return Filter
	}
	return t
}

// notCopied returns the error for a value that Quord cannot read.
func (t Type) notCopied() error { return fmt.Errorf("the type %s cannot be copied", t) }

// refuseForeign refuses a sketch if only Redis can read its payload.
func (k *Key) refuseForeign() {
	if kind := k.Type.sketch(); kind.IsOwn() && rdb.ModuleKindOf([]byte(k.Elements[0])) != kind.Payload {
		k.Elements, k.Refused = nil, k.Type.notCopied()
	}
}

func buildChunk(kind *sketch.Kind, cursor uint64, data string) []string {
	return []string{kind.LoadChunk(), strconv.FormatUint(cursor, 10), data}
}

// chunksOf yields the commands for the bytes of a filter from an offset on. They lie in one layer, at a multiple of bloom.ChunkSize.
func chunksOf[T string | []byte](kind *sketch.Kind, offset uint64, data T) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		for from := 0; from < len(data); from += bloom.ChunkSize {
			to := min(from+bloom.ChunkSize, len(data))
			chunk := string(data[from:to])
			if strings.Count(chunk, "\x00") < len(chunk) && !yield(buildChunk(kind, bloom.HeaderCursor+offset+uint64(to), chunk)) {
				return
			}
		}
	}
}

// readFilter calls yield for the parts of a large filter. changed is true if the key has another type by now. A layer that the
// filter gets meanwhile is left out, because the header lacks it.
func (r *Reader) readFilter(ctx context.Context, f *found, yield func(*Key) error) (changed bool, err error) {
	s := streamReader{ask: r.ask, key: f.key, yield: yield}
	s.key.Partial = true
	switch err = s.filter(ctx); {
	case errors.Is(err, errGone):
		return true, nil
	case errors.Is(err, sketch.ErrForeign):
		err = f.key.Type.notCopied()
		fallthrough
	case errors.Is(err, bloom.ErrMalformed), errors.Is(err, bloom.ErrTooLarge):
		k := f.key
		k.Refused = err
		return false, yield(&k)
	case errors.Is(err, ErrSkip):
		return false, nil
	}
	return false, err
}

// filter reads the header and the chunks of a filter.
func (s *streamReader) filter(ctx context.Context) error {
	kind := s.key.Type.sketch()
	header, err := s.chunk(ctx, 0)
	if kind.IsOwn() && isUnavailable(errors.Unwrap(err)) { // Redis lacks CMS.SCANDUMP and TOPK.SCANDUMP
		return sketch.ErrForeign
	}
	if err != nil {
		return err
	}
	shape, err := kind.ParseHeader([]byte(header))
	if err != nil {
		return err
	}
	if err := s.part(ctx, [][]string{buildChunk(kind, bloom.HeaderCursor, header)}); err != nil {
		return err
	}
	for offset := uint64(0); offset < shape.Bytes(); {
		data, err := s.chunk(ctx, bloom.HeaderCursor+offset)
		if err != nil {
			return err
		}
		if len(data) == 0 || uint64(len(data)) > shape.RestOfLayer(offset) { // it is another filter by now
			return errGone
		}
		for words := range chunksOf(kind, offset, data) {
			if err := s.part(ctx, [][]string{words}); err != nil {
				return err
			}
		}
		offset += uint64(len(data))
	}
	return nil
}

// chunk returns the data that follows a cursor.
func (s *streamReader) chunk(ctx context.Context, cursor uint64) (data string, err error) {
	scanDump := s.key.Type.sketch().ScanDump()
	reply, err := s.do(ctx, scanDump, s.key.Name, strconv.FormatUint(cursor, 10))
	if err != nil {
		return "", err
	}
	pair, err := list(reply)
	if err != nil || len(pair) != 2 {
		return "", fmt.Errorf("key %q: answer to %s: %w", s.key.Name, scanDump, orUnexpected(err))
	}
	data, _ = pair[1].(string)
	return data, nil
}

// buildOfFilter yields the commands that build the filter in a payload. ok is false if it holds none.
func buildOfFilter(k *Key) (build iter.Seq[[]string], ok bool) {
	kind, payload := k.Type.sketch(), k.Elements[0]
	v, err := rdb.Parse([]byte(payload), len(payload)+maxPayload)
	if err != nil || v.Kind != kind.Payload {
		return nil, false
	}
	shape, layers, err := kind.ReadPayload(v.Module())
	return func(yield func([]string) bool) {
		if !yield(buildChunk(kind, bloom.HeaderCursor, string(shape.AppendHeader(nil)))) {
			return
		}
		offset := uint64(0)
		for _, layer := range layers {
			for words := range chunksOf(kind, offset, layer) {
				if !yield(words) {
					return
				}
			}
			offset += uint64(len(layer))
		}
	}, err == nil
}

// needsChunks reports whether a key is a filter with a payload too long for one command.
func (k *Key) needsChunks() bool {
	return k.Type.family() == Filter && k.Refused == nil && k.IsPayload() && len(k.Elements[0]) > batchBytes
}

// writeInChunks stores a key that needsChunks. It returns false for any other key.
func (w *Writer) writeInChunks(ctx context.Context, k *Key) (written bool, err error) {
	if !k.needsChunks() {
		return false, nil
	}
	build, ok := buildOfFilter(k)
	if !ok {
		return false, nil // the server tells why
	}
	part := *w.staged(k, true)
	part.Elements = nil
	for words := range build {
		part.Build = [][]string{words}
		w.add(&part)
		if err := w.flushFull(ctx); err != nil || w.skip {
			return true, err
		}
		part.More = true
	}
	return true, nil
}

// sameFilters reports whether two payloads hold equal filters. Redis compresses its payloads, and Quord does not.
func sameFilters(a, b *Key) bool {
	x, okX := buildOfFilter(a)
	y, okY := buildOfFilter(b)
	return okX && okY && slices.EqualFunc(slices.Collect(x), slices.Collect(y), slices.Equal)
}
