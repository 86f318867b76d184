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
)

// A large Bloom filter is copied as the commands BF.LOADCHUNK that build it: its header, and then its chunks that are not all zeros.
// The chunks have the same borders whatever server has the filter, so that two filters can be compared.

const loadChunk = "BF.LOADCHUNK"

func buildChunk(cursor uint64, data string) []string {
	return []string{loadChunk, strconv.FormatUint(cursor, 10), data}
}

// chunksOf yields the commands for the bytes of a filter from an offset on. They lie in one layer, at a multiple of bloom.ChunkSize.
func chunksOf[T string | []byte](offset uint64, data T) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		for from := 0; from < len(data); from += bloom.ChunkSize {
			to := min(from+bloom.ChunkSize, len(data))
			chunk := string(data[from:to])
			if strings.Count(chunk, "\x00") < len(chunk) && !yield(buildChunk(bloom.HeaderCursor+offset+uint64(to), chunk)) {
				return
			}
		}
	}
}

// readFilter calls yield for the parts of a large filter. changed is true if the key has another type by now. A layer that the
// filter gets meanwhile is left out, because the header lacks it.
func (r *Reader) readFilter(ctx context.Context, f *found, yield func(*Key) error) (changed bool, err error) {
	s := streamReader{ask: r.ask, key: f.key, yield: yield}
	s.key.partial = true
	switch err = s.filter(ctx); {
	case errors.Is(err, errGone):
		return true, nil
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
	header, err := s.chunk(ctx, 0)
	if err != nil {
		return err
	}
	shape, err := bloom.ParseHeader([]byte(header))
	if err != nil {
		return err
	}
	if err := s.part(ctx, [][]string{buildChunk(bloom.HeaderCursor, header)}); err != nil {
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
		for words := range chunksOf(offset, data) {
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
	reply, err := s.do(ctx, "BF.SCANDUMP", s.key.Name, strconv.FormatUint(cursor, 10))
	if err != nil {
		return "", err
	}
	pair, err := list(reply)
	if err != nil || len(pair) != 2 {
		return "", fmt.Errorf("key %q: answer to BF.SCANDUMP: %w", s.key.Name, orUnexpected(err))
	}
	data, _ = pair[1].(string)
	return data, nil
}

// buildOfFilter yields the commands that build the filter in a payload. ok is false if it holds none.
func buildOfFilter(payload string) (build iter.Seq[[]string], ok bool) {
	v, err := rdb.Parse([]byte(payload), len(payload)+maxPayload)
	if err != nil || v.Kind != rdb.Bloom {
		return nil, false
	}
	shape, layers, err := bloom.ReadPayload(v.Module())
	return func(yield func([]string) bool) {
		if !yield(buildChunk(bloom.HeaderCursor, string(shape.AppendHeader(nil)))) {
			return
		}
		offset := uint64(0)
		for _, layer := range layers {
			for words := range chunksOf(offset, layer) {
				if !yield(words) {
					return
				}
			}
			offset += uint64(len(layer))
		}
	}, err == nil
}

// writeInChunks stores a filter whose payload is too long for one command. It returns false for any other key.
func (w *Writer) writeInChunks(ctx context.Context, k *Key) (written bool, err error) {
	if k.Type != Filter || !k.IsPayload() || len(k.Elements[0]) <= batchBytes {
		return false, nil
	}
	build, ok := buildOfFilter(k.Elements[0])
	if !ok {
		return false, nil // the server tells why
	}
	part := *k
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
func sameFilters(a, b string) bool {
	x, okX := buildOfFilter(a)
	y, okY := buildOfFilter(b)
	return okX && okY && slices.EqualFunc(slices.Collect(x), slices.Collect(y), slices.Equal)
}

// hasSameFilter reads a filter from both servers at the same time, and reports whether they are equal.
func (d *Differ) hasSameFilter(ctx context.Context, k *Key) (bool, error) {
	from, to, stop := d.cursors(ctx, k)
	defer stop()
	for {
		if err := errors.Join(from.advance(), to.advance()); err != nil || !slices.Equal(from.words, to.words) {
			return false, err
		}
		if from.words == nil {
			return true, nil
		}
	}
}
