package rdbsave

import (
	"errors"
	"iter"
	"slices"

	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/jsondump"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// value is a key whose parts can be read several times.
type value struct {
	key   rdb.Record
	first place
	end   position // after the last part, once that has been read
	err   error    // of reading
}

// place is a part of a value. From a copy of it, the later parts can be read again.
type place struct {
	parts.Part
	after position
}

var errMissingPart = errors.New("a part of its value is missing")

// openValue returns the value that begins with an item. The result is never nil.
func openValue(item parts.Item, after position) (*value, error) {
	k, first, err := partOf(item, 0)
	key := rdb.Record{Database: int(k.Database), Key: k.Name, ExpireAt: first.ExpireAt}
	return &value{key: key, first: place{first, after}, end: after}, err
}

// partOf decodes an item, which must be the part with this number.
func partOf(item parts.Item, number uint64) (k parts.Key, p parts.Part, err error) {
	if item.Kind != parts.KeyItem {
		return k, p, errMissingPart
	}
	k, err = item.Key()
	if err == nil {
		p, err = parts.Parse(k.Part)
	}
	if err == nil && p.Number != number {
		err = errMissingPart
	}
	return k, p, err
}

// parts yields the parts from the first one on. After an error it yields no more, and err is set.
func (v *value) parts(yield func(parts.Part) bool) {
	at := v.first
	for more := v.err == nil; more; more = v.advance(&at) {
		if at.Last {
			v.end = at.after
		}
		if !yield(at.Part) {
			return
		}
	}
}

// advance goes on to the next part. It returns false after the last one, and if it sets err.
func (v *value) advance(at *place) bool {
	if at.Last || v.err != nil {
		return false
	}
	var item parts.Item
	item, v.err = at.after.next()
	if v.err == nil {
		_, at.Part, v.err = partOf(item, at.Number+1)
	}
	return v.err == nil
}

// texts yields the Texts of all parts.
func (v *value) texts(yield func([]byte) bool) {
	for p := range v.parts {
		for _, text := range p.Texts {
			if !yield(text) {
				return
			}
		}
	}
}

var collections = map[parts.Type]rdb.Kind{parts.List: rdb.List, parts.Set: rdb.Set, parts.SortedSet: rdb.SortedSet, parts.Hash: rdb.Hash}

func (f *file) addValue(v *value) error {
	switch t := v.first.Type; t {
	case parts.String:
		f.addString(v)
	case parts.Bitmap:
		f.addBitmap(v)
	case parts.List, parts.Set, parts.SortedSet, parts.Hash:
		v.key.Kind = collections[t]
		return f.addCollection(v)
	case parts.Stream:
		return f.addStream(v)
	case parts.JSON:
		f.HasJSON = true
		f.Payload(v.key, jsondump.Append(nil, v.first.Texts[0]))
	case parts.Bloom:
		f.HasBloom = true
		return f.addFilter(v)
	default:
		if kind := sketch.OfPart(t); kind.IsOwn() {
			return kind.NotForRedis()
		}
		return t.Unknown()
	}
	return nil
}

func (f *file) addString(v *value) {
	var length int64
	for text := range v.texts {
		length += int64(len(text))
	}
	f.BeginString(v.key, length)
	for text := range v.texts {
		f.Bytes(text)
	}
}

func (f *file) addBitmap(v *value) {
	length := 0
	for p := range v.parts {
		length = p.Span.To
	}
	f.Bitmap(v.key, length, func(yield func(int, []byte) bool) {
		for p := range v.parts {
			for offset, run := range p.Span.Runs {
				if !yield(offset, run) {
					return
				}
			}
		}
	})
}

func (f *file) addCollection(v *value) error {
	length, expiring := int64(0), false
	for p := range v.parts {
		length += int64(len(p.Texts) + len(p.Members) + len(p.Fields))
		expiring = expiring || slices.ContainsFunc(p.Fields, func(f collection.Field) bool { return f.ExpireAt != 0 })
	}
	switch {
	case !expiring:
		f.Begin(v.key, length)
	case f.Dialect == rdb.Common:
		return errFieldExpires
	default:
		f.BeginExpiring(v.key, length)
	}
	for p := range v.parts {
		for _, text := range p.Texts {
			f.Text(text)
		}
		for _, m := range p.Members {
			f.Text(m.Member)
			f.Score(m.Score)
		}
		for _, field := range p.Fields {
			if expiring {
				f.Field(rdb.Field{Name: field.Name, Value: field.Value, ExpireAt: field.ExpireAt})
			} else {
				f.Text(field.Name)
				f.Text(field.Value)
			}
		}
	}
	return nil
}

var zeros [4 << 10]byte

// addFilter writes a Bloom filter. Its parts have the pieces in their order, and leave out the zeros between them.
func (f *file) addFilter(v *value) error {
	next, stop := iter.Pull(v.texts)
	defer stop()
	header, _ := next()
	shape, err := bloom.ParseHeader(header)
	if err != nil {
		return err
	}
	var piece []byte // the bytes that are not written yet
	var begins uint64
	shape.WriteKey(f.FileWriter, v.key, func(at, size uint64) {
		for end := at + size; at < end && f.Err() == nil; {
			if len(piece) == 0 {
				begins = end
				if text, more := next(); more {
					begins, piece = sparse.PieceOf(text)
				}
			}
			b := zeros[:min(begins-at, end-at, uint64(len(zeros)))]
			if begins == at {
				n := min(uint64(len(piece)), end-at)
				b, piece, begins = piece[:n], piece[n:], begins+n
			}
			f.Bytes(b)
			at += uint64(len(b))
		}
	})
	return nil
}
