package redisfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// Writer writes an RDB file.
type Writer struct {
	// Lost, if not nil, is called for each part of a hash whose fields lose their expiries.
	Lost func(*keycopy.Key)

	file      *rdb.FileWriter
	dialect   rdb.Dialect
	keys      *replay
	libraries []keycopy.Library
	built     built // the large value whose parts are coming, or nil
	expiring  bool  // the fields of the present hash are written with expiries
}

// NewWriter returns a writer without keys. The caller must close it. The dialect decides which servers load the file. With rdb.Common,
// hashes keep their fields but not the expiries of fields.
func NewWriter(out io.Writer, d rdb.Dialect) (*Writer, error) {
	keys, err := newReplay()
	return &Writer{file: rdb.NewFileWriter(out, d), dialect: d, keys: keys}, err
}

// Close removes the temporary files.
func (w *Writer) Close() error { return w.keys.server.Close() }

// Visitor returns the visitor that adds to the content. A key replaces an earlier one with the same name.
func (w *Writer) Visitor(ctx context.Context) Visitor {
	return Visitor{
		Key: func(k *keycopy.Key) error { return w.keys.writer.Write(ctx, k) },
		Library: func(l keycopy.Library) error {
			w.libraries = append(w.libraries, l)
			return nil
		},
	}
}

// AddUnique is like the Key of Visitor for a key that comes only once. A key in one part goes to the file at once, which is much faster.
func (w *Writer) AddUnique(ctx context.Context, k *keycopy.Key) error {
	if k.More || k.Partial || k.Build != nil || k.Refused != nil || checkFilter(k) != nil {
		return w.keys.writer.Write(ctx, k)
	}
	return cmp.Or(w.write(ctx, w.file, k), w.file.Err())
}

// Finish writes the rest of the file. It calls refused for each key that the file lacks.
func (w *Writer) Finish(ctx context.Context, refused func(*keycopy.Key) error) error {
	if err := w.keys.writer.Flush(ctx); err != nil {
		return err
	}
	f := w.file
	for _, l := range w.libraries {
		f.Library([]byte(l.Code))
	}
	w.keys.noLongGet = true // the zeros of a bitmap then take no memory, and are compressed in the file
	err := w.keys.each(ctx, Visitor{Key: func(k *keycopy.Key) error {
		if k.Refused != nil {
			return refused(k)
		}
		if reason := checkFilter(k); reason != nil {
			if err := refused(&keycopy.Key{Database: k.Database, Name: k.Name, Type: k.Type, Refused: reason}); err != nil {
				return err
			}
			return keycopy.ErrSkip
		}
		if err := w.write(ctx, f, k); err != nil {
			return err
		}
		return f.Err()
	}})
	if err != nil {
		return err
	}
	w.endBuilt(f)
	return f.Close()
}

// built is a large value that is put together from the commands of keycopy.Key.Build.
type built interface {
	// add applies a command. now is the Unix time in milliseconds.
	add(words []string, now int64) error
	writeTo(f *rdb.FileWriter)
}

// endBuilt writes the large value whose last part has come, if there is one.
func (w *Writer) endBuilt(f *rdb.FileWriter) {
	if w.built != nil {
		w.built.writeTo(f)
	}
	w.built = nil
}

// collections has the kind of each type of collection, the command that returns its length, and the number of texts of an element.
var collections = map[keycopy.Type]struct {
	kind   rdb.Kind
	length string
	texts  int
}{
	keycopy.List: {rdb.List, "LLEN", 1}, keycopy.Set: {rdb.Set, "SCARD", 1},
	keycopy.Hash: {rdb.Hash, "HLEN", 2}, keycopy.SortedSet: {rdb.SortedSet, "ZCARD", 2},
}

// write writes a whole key, or a part of a key of the scratch server.
func (w *Writer) write(ctx context.Context, f *rdb.FileWriter, k *keycopy.Key) error {
	if !k.More {
		w.endBuilt(f)
	}
	key := rdb.Record{Kind: collections[k.Type].kind, Database: k.Database, Key: []byte(k.Name), ExpireAt: k.ExpiresAt}
	switch {
	case k.Type == keycopy.Bitmap:
		return w.writeBitmap(ctx, f, key, k)
	case k.Type == keycopy.String:
		f.String(key, []byte(k.Elements[0]))
		return nil
	case k.IsPayload():
		payload, err := rdb.PlainPayload([]byte(k.Elements[0]), len(k.Elements[0])) // Quord does not compress
		if err != nil {
			return fmt.Errorf("key %q: %w", k.Name, err)
		}
		f.Payload(key, payload)
		return nil
	case k.Build != nil:
		if !k.More && k.Type == keycopy.Filter {
			w.built = &filter{key: key}
		} else if !k.More {
			w.built = &stream{key: key}
		}
		for _, words := range k.Build {
			if err := w.built.add(words, time.Now().UnixMilli()); err != nil {
				return err
			}
		}
		return nil
	case !k.More:
		length, err := w.lengthOf(ctx, k)
		if err != nil {
			return fmt.Errorf("key %q: %w", k.Name, err)
		}
		// The later parts of a large hash may have expiries.
		w.expiring = k.Type == keycopy.Hash && w.dialect != rdb.Common && (len(k.FieldExpiresAt) > 0 || int64(len(k.Elements)) < 2*length)
		if w.expiring {
			f.BeginExpiring(key, length)
		} else {
			f.Begin(key, length)
		}
	}
	if w.expiring {
		for pair := range slices.Chunk(k.Elements, 2) {
			f.Field(rdb.Field{Name: []byte(pair[0]), Value: []byte(pair[1]), ExpireAt: k.FieldExpiresAt[pair[0]]})
		}
		return nil
	}
	if len(k.FieldExpiresAt) > 0 && w.Lost != nil {
		w.Lost(k)
	}
	for i, e := range k.Elements {
		if k.Type != keycopy.SortedSet || i%2 == 0 {
			f.Text([]byte(e))
			continue
		}
		score, err := strconv.ParseFloat(e, 64)
		if err != nil {
			return fmt.Errorf("key %q: %w", k.Name, err)
		}
		f.Score(score)
	}
	return nil
}

// lengthOf returns the number of elements of the collection that begins with k.
func (w *Writer) lengthOf(ctx context.Context, k *keycopy.Key) (int64, error) {
	if !k.Partial {
		return int64(len(k.Elements) / collections[k.Type].texts), nil
	}
	reply, refusal, err := w.keys.do(ctx, k.Database, collections[k.Type].length, k.Name)
	length, _ := reply.(int64)
	return length, errors.Join(refusal, err)
}
