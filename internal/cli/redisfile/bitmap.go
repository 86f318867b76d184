package redisfile

import (
	"context"
	"errors"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// long adds the next bytes of a long string.
func (v *value) long(length, offset int, b []byte) bool {
	if offset == 0 {
		v.key.Type = keycopy.Bitmap
		v.bitmap.Yield = func(build [][]string) error {
			v.key.Build = build
			v.flush()
			return v.err
		}
		v.bitmap.Extend(length)
	}
	err := v.bitmap.Add(offset, "", string(b))
	if err == nil && offset+len(b) == length {
		err = v.bitmap.Flush()
	}
	return err == nil
}

// writeBitmap writes the bitmap that begins with a part. The file needs its bytes twice, so it reads them itself, and returns
// keycopy.ErrSkip if it succeeds.
func (w *Writer) writeBitmap(ctx context.Context, f *rdb.FileWriter, key rdb.Record, first *keycopy.Key) (err error) {
	reader := keycopy.Reader{Ask: w.keys.in(first.Database), Database: first.Database, NoLongGet: true}
	reader.Names = func(_ context.Context, yield func([]string) error) error { return yield([]string{first.Name}) }
	length, _ := keycopy.RunOf(first.Build[0])
	f.Bitmap(key, length, func(yield func(int, []byte) bool) {
		err = errors.Join(err, reader.Each(ctx, func(k *keycopy.Key) error {
			for _, words := range k.Build {
				if offset, run := keycopy.RunOf(words); run != "" && !yield(offset, []byte(run)) {
					return keycopy.ErrSkip
				}
			}
			return nil
		}))
	})
	if err := errors.Join(err, f.Err()); err != nil {
		return err
	}
	return keycopy.ErrSkip
}
