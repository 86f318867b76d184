package redisfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// A part of a collection ends when it has this many words or bytes.
const (
	partWords = 2000
	partBytes = 1 << 20
)

var types = map[rdb.Kind]keycopy.Type{
	rdb.String: keycopy.String, rdb.List: keycopy.List, rdb.Set: keycopy.Set,
	rdb.SortedSet: keycopy.SortedSet, rdb.Hash: keycopy.Hash, rdb.Stream: keycopy.Stream, rdb.JSON: rdb.JSONType, rdb.Bloom: rdb.BloomType,
	rdb.Cuckoo: keycopy.Type(sketch.Cuckoo.Name()), rdb.CountMin: keycopy.Type(sketch.CountMin.Name()), rdb.TopK: keycopy.Type(sketch.TopK.Name()),
}

// readRDB passes the content of an RDB file to v, and returns the commands after it. It notes the server, and the data of
// modules that belongs to no key.
func (d *Dump) readRDB(in io.Reader, v Visitor) (rest io.Reader, err error) {
	f, err := rdb.OpenFile(in)
	if err != nil {
		return nil, err
	}
	for {
		r, err := f.Next()
		key := keycopy.Key{Database: r.Database, Name: string(r.Key), Type: types[r.Kind], ExpiresAt: r.ExpireAt}
		switch {
		case errors.Is(err, io.EOF):
			d.origin = originOf(f.Server())
			return commandsAfter(f)
		case err != nil:
		case r.Kind != 0:
			if r.ModuleData {
				v.drop(key.Database, key.Name, keycopy.ModuleData)
			}
			if r.Protected {
				v.drop(key.Database, key.Name, keycopy.Protection)
			}
			err = d.readValue(f, key, v)
		case r.Import != nil:
			d.arriving.begin(r.Import)
		case r.Lacking != "":
			key.Refused = fmt.Errorf("the type %s cannot be copied", r.Lacking)
			err = v.Key(&key)
		case r.Key != nil:
			key.Refused = fmt.Errorf("the type %s of a module cannot be copied", r.Module)
			err = v.Key(&key)
		case r.Module != "":
			d.Modules[r.Module] = true
			for _, index := range r.Indexes {
				d.Indexes.omit(index, errEncoded)
			}
		default:
			err = v.Library(library(string(r.Library)))
		}
		if err != nil {
			return nil, err
		}
	}
}

// commandsAfter returns the commands that follow an RDB file. Like Redis, it ignores other bytes after a plain snapshot.
func commandsAfter(f *rdb.File) (io.Reader, error) {
	rest := bufio.NewReader(f.Rest())
	if b, _ := rest.Peek(9); rdb.IsFile(b) {
		return nil, errors.New("another RDB file follows the first one: import each by itself")
	}
	if f.IsPreamble() || Recognizes(rest) {
		return rest, nil
	}
	_, err := io.Copy(io.Discard, rest) // gzip has its checksum at the end
	return rest, err
}

// library returns a library with the name in the first line of its code.
func library(code string) keycopy.Library {
	first, _, _ := strings.Cut(code, "\n")
	_, name, _ := strings.Cut(first, "name=")
	name, _, _ = strings.Cut(strings.TrimSpace(name), " ")
	return keycopy.Library{Name: name, Code: code}
}

// value collects the parts of a key.
type value struct {
	key          keycopy.Key
	yield        func(*keycopy.Key) error
	entries      []rdb.StreamEntry     // of a stream, until it turns out to be large
	builder      keycopy.StreamBuilder // gets them from then on
	large        bool
	bitmap       keycopy.BitmapBuilder
	words, bytes int // of the present part
	err          error
}

// readValue passes the parts of the value that comes next in a file to a visitor.
func (d *Dump) readValue(f *rdb.File, key keycopy.Key, to Visitor) error {
	v := value{key: key, yield: to.Key}
	v.builder = keycopy.StreamBuilder{Add: v.build, Referenced: d.referenced[name{key.Database, key.Name}]}
	err := f.Value(rdb.Parts{
		Element: func(e []byte) bool { return v.add(string(e)) },
		Member:  func(m []byte, score float64) bool { return v.add(string(m), formatScore(score)) },
		Field:   v.field,
		Entry:   v.entry,
		Stream: func(s *rdb.StreamInfo) bool {
			if v.large {
				d.noteReferenced(name{key.Database, key.Name}, s)
			}
			return v.stream(s)
		},
		Long: v.long,
		Expiring: func(member []byte, at int64) bool {
			if at <= time.Now().UnixMilli() {
				return true
			}
			to.drop(key.Database, key.Name, keycopy.MemberExpiries)
			return v.add(string(member))
		},
	})
	if errors.Is(err, rdb.ErrLargeModule) {
		key.Refused = fmt.Errorf("%w: import it from the running server", err)
		return to.Key(&key)
	}
	if err != nil {
		return fmt.Errorf("key %.100q: %w", key.Name, err)
	}
	v.flush()
	return v.err
}

func formatScore(score float64) string {
	if math.IsInf(score, 0) {
		return strings.ToLower(fmt.Sprint(score))
	}
	return strconv.FormatFloat(score, 'g', -1, 64)
}

func (v *value) add(words ...string) bool {
	v.key.Elements = append(v.key.Elements, words...)
	return v.grown(words)
}

func (v *value) field(f rdb.Field) bool {
	if f.ExpireAt > 0 {
		if v.key.FieldExpiresAt == nil {
			v.key.FieldExpiresAt = map[string]int64{}
		}
		v.key.FieldExpiresAt[string(f.Name)] = f.ExpireAt
	}
	return v.add(string(f.Name), string(f.Value))
}

// entry adds an entry of a stream. A small stream becomes a payload, which keeps all details of its consumer groups. A
// large one becomes the commands that build it.
func (v *value) entry(e rdb.StreamEntry) bool {
	if v.large {
		return v.builder.Entry(keycopy.BuildEntry(e)) == nil
	}
	e.Fields = slices.Clone(e.Fields)
	for i, field := range e.Fields {
		e.Fields[i], v.bytes = slices.Clone(field), v.bytes+len(field)+entryFieldBytes
	}
	v.entries = append(v.entries, e)
	return v.bytes < partBytes || v.beginBuild()
}

// entryFieldBytes is the memory that a field of an entry takes in addition to its bytes.
const entryFieldBytes = 32

// beginBuild passes the entries so far to the builder.
func (v *value) beginBuild() bool {
	entries := v.entries
	v.entries, v.bytes, v.large = nil, 0, true
	return !slices.ContainsFunc(entries, func(e rdb.StreamEntry) bool { return !v.entry(e) })
}

func (v *value) stream(s *rdb.StreamInfo) bool {
	if !v.large {
		payload := rdb.AppendStream(nil, s, slices.Values(v.entries))
		if len(payload) < 2*partBytes {
			v.key.Elements = []string{string(payload)}
			return true
		}
		v.builder.Referenced = keycopy.Referenced(s) // its groups are large
	}
	return v.beginBuild() && v.builder.End(s) == nil
}

// noteReferenced keeps the IDs that the state of a large stream refers to. They follow its entries, so only the next reading of the file
// can use them.
func (d *Dump) noteReferenced(stream name, s *rdb.StreamInfo) {
	if d.referenced == nil {
		d.referenced = map[name][]rdb.StreamID{}
	}
	d.referenced[stream] = keycopy.Referenced(s)
}

func (v *value) build(words []string) error {
	v.key.Build = append(v.key.Build, words)
	v.grown(words)
	return v.err
}

// grown counts the words that were added, and passes on the part if it is full. It returns false after an error.
func (v *value) grown(words []string) bool {
	for _, w := range words {
		v.words, v.bytes = v.words+1, v.bytes+len(w)
	}
	return v.words < partWords && v.bytes < partBytes || v.flush()
}

func (v *value) flush() bool {
	if v.err == nil && len(v.key.Elements)+len(v.key.Build) > 0 {
		part := v.key
		v.key.Elements, v.key.Build, v.key.FieldExpiresAt, v.key.More = nil, nil, nil, true
		v.words, v.bytes = 0, 0
		v.err = v.yield(&part)
	}
	return v.err == nil
}
