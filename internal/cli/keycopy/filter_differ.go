package keycopy

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// mergeFilter reads a sketch from both servers at the same time, and writes only the bytes that differ. One transaction writes those of a
// chunk, so To keeps its items while the filter of From only gets more. It returns false if To does not take the header, or if a sketch
// cannot be read to its end. Then the sketch has to be written as a whole.
func (d *Differ) mergeFilter(ctx context.Context, k *Key) (bool, error) {
	from, to, stop := d.cursors(ctx, k) // To is read only after its header is replaced, so that its chunks have the same borders
	defer stop()
	if err := from.advance(); err != nil || from.words == nil {
		return false, err
	}
	if ok, err := d.mergeHeader(ctx, k, from.words[2]); !ok || err != nil {
		return false, err
	}
	err := errors.Join(from.advance(), to.advance(), to.advance())
	for err == nil {
		switch next, other := from.chunkEnd(), to.chunkEnd(); {
		case from.cutShort || to.cutShort: // the missing chunks are not zeros
			return false, nil
		case from.words == nil && to.words == nil:
			return true, nil
		case next < other:
			err = errors.Join(d.mergeChunk(ctx, k, next, "", from.words[2]), from.advance())
		case next > other:
			err = errors.Join(d.mergeChunk(ctx, k, other, to.words[2], strings.Repeat("\x00", len(to.words[2]))), to.advance())
		default:
			err = errors.Join(d.mergeChunk(ctx, k, next, to.words[2], from.words[2]), from.advance(), to.advance())
		}
	}
	return false, err
}

// chunkEnd returns the offset at which the present chunk of a sketch ends. Behind the last chunk, it returns the largest number.
func (c *cursor) chunkEnd() int {
	if c.words == nil {
		return math.MaxInt
	}
	n, _ := strconv.Atoi(c.words[1]) // buildChunk has written it
	return n - bloom.HeaderCursor
}

// mergeHeader gives the sketch of To a header, and reports whether it has that one now. Redis and a cluster before format 7 refuse
// another header, and later ones take only one that keeps the old layers.
func (d *Differ) mergeHeader(ctx context.Context, k *Key, header string) (bool, error) {
	to := streamReader{ask: d.To.ask, key: *k}
	old, err := to.chunk(ctx, 0)
	if errors.Is(err, errGone) {
		return false, nil
	}
	if err != nil || old == header {
		return err == nil, err
	}
	d.large.changed = true
	replies, err := d.Writer.Ask(ctx, k.Database, [][]any{{k.Type.sketch().LoadChunk(), k.Name, sketch.NewHeaderCursor, header}})
	if err != nil || len(replies) == 0 { // a dry run gives no replies
		return false, err
	}
	refusal := problem(replies[0])
	if refusal != nil && !isRefusal(refusal) {
		return false, fmt.Errorf("store key %q: %w", k.Name, refusal)
	}
	return refusal == nil, nil
}

// mergeChunk turns the old bytes of the chunk that ends at an offset into the wanted ones. Empty old bytes stand for zeros.
func (d *Differ) mergeChunk(ctx context.Context, k *Key, end int, old, wanted string) error {
	if old == wanted {
		return nil
	}
	w := d.Writer
	if err := w.choose(ctx, k.Database); err != nil || w.skip && k.Name == w.last {
		return err
	}
	d.large.changed = true
	b := BitmapBuilder{Yield: func(build [][]string) error {
		for _, words := range build {
			offset, run := RunOf(words)
			w.bytes += len(k.Name) + len(run) + len(words)*wordBytes
			w.send(k, k.Type.sketch().LoadChunk(), k.Name, bloom.HeaderCursor+offset+len(run), run)
		}
		return nil
	}}
	w.send(k, "MULTI")
	err := errors.Join(b.Add(end-len(wanted), old, wanted), b.Flush())
	w.send(k, "EXEC")
	return errors.Join(err, w.flushFull(ctx))
}

// cursors returns a cursor before the first command for a key of each server. The caller calls stop after their use.
func (d *Differ) cursors(ctx context.Context, k *Key) (from, to *cursor, stop func()) {
	nextOfFrom, stopFrom := iter.Pull2(d.From.build(ctx, k))
	nextOfTo, stopTo := iter.Pull2(d.To.build(ctx, k))
	return &cursor{next: nextOfFrom}, &cursor{next: nextOfTo}, func() { stopFrom(); stopTo() }
}

// build yields the commands that build the filter with the name and the type of a key, or an error. The error is errGone if the filter is
// not read to its end.
func (r *Reader) build(ctx context.Context, of *Key) iter.Seq2[[]string, error] {
	return func(yield func([]string, error) bool) {
		all, err := r.describe(ctx, []string{of.Name})
		changed, refused := len(all) != 1 || all[0].key.Type != of.Type, false
		if err == nil && !changed {
			changed, err = r.readBuild(ctx, &all[0], func(k *Key) error {
				refused = k.Refused != nil
				for _, words := range k.Build {
					if !yield(words, nil) {
						return ErrSkip
					}
				}
				return nil
			})
		}
		if err == nil && (changed || refused) {
			err = errGone
		}
		if err != nil {
			yield(nil, err)
		}
	}
}
