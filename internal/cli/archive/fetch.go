package archive

import (
	"context"
	"errors"
	"iter"

	"github.com/quorddb/quord/internal/cli/bucket"
)

// The time for small files is that of their requests, so many more of them are fetched at a time. A batch of them takes at most 32 MiB.
const (
	smallFile  = 64 << 10
	smallBatch = 4 * bucket.MaxRequests
)

// loadAll yields some files in their order. It ends after an error.
func (a *Archive) loadAll(ctx context.Context, files []file, d depth) iter.Seq2[*loaded, error] {
	return func(yield func(*loaded, error) bool) {
		// Only a file tells its size, so each batch stands for the next one.
		for rest, n, areSmall := files, maxReads, false; len(rest) > 0; n = smallBatch {
			batch := rest[:min(n, len(rest))]
			fetched, large := make([][]byte, len(batch)), 0
			if areSmall {
				a.fetchSmall(ctx, batch, fetched)
			}
			for l, err := range ahead(ctx, len(batch), func(ctx context.Context, i int) (*loaded, error) {
				if fetched[i] == nil {
					return a.load(ctx, batch[i], d)
				}
				return a.decode(batch[i], fetched[i], d)
			}) {
				if !yield(l, err) || err != nil {
					return
				}
				if l.size > smallFile {
					large++
				}
			}
			rest, areSmall = rest[len(batch):], large <= len(batch)/8
		}
	}
}

// fetchSmall sets the bytes of those files that are small, up to the first one that cannot be read. The caller asks for the others again.
func (a *Archive) fetchSmall(ctx context.Context, files []file, into [][]byte) {
	next := 0
	for b, err := range aheadBy(ctx, bucket.MaxRequests, len(files), func(ctx context.Context, i int) ([]byte, error) {
		b, err := a.bucket.Get(ctx, files[i].in(a.folder), smallFile)
		return b, unless(errors.Is(err, bucket.ErrTooLarge), err)
	}) {
		if err == nil {
			into[next] = b
		}
		next++
	}
}
