package redisfile

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// filter puts a large Bloom filter together from the commands that a keycopy.Reader returns for it.
type filter struct {
	key   rdb.Record
	shape bloom.Filter
	bytes []byte // nil before the header
}

// checkFilter returns an error if k begins a filter that is too large for readRDB, or a sketch that Redis cannot read.
func checkFilter(k *keycopy.Key) error {
	if kind := sketch.Named(string(k.Type)); kind.IsOwn() {
		return kind.NotForRedis()
	}
	if k.Type != keycopy.Filter || k.More || len(k.Build) == 0 {
		return nil
	}
	// filter.add reports a damaged header.
	if shape, err := bloom.ParseHeader([]byte(k.Build[0][2])); err == nil && shape.Bytes() > rdb.MaxModuleText {
		return fmt.Errorf("a Bloom filter in an RDB file has at most %d MiB, and this one has %d bytes: export it as JSON", rdb.MaxModuleText>>20, shape.Bytes())
	}
	return nil
}

// checkReplay returns an error for a command on a sketch that has other hashes here, because it would not give the value that Redis has.
func checkReplay(name []byte) error {
	prefix, _, _ := bytes.Cut(name, []byte("."))
	if kind := sketch.Find(func(k *sketch.Kind) bool { return strings.EqualFold(k.Prefix, string(prefix)) }); kind.IsOwn() {
		return fmt.Errorf("the type %s cannot be copied", kind.Name())
	}
	return nil
}

// add applies a BF.LOADCHUNK.
func (b *filter) add(words []string, _ int64) (err error) {
	data := words[2]
	if b.bytes == nil {
		if b.shape, err = bloom.ParseHeader([]byte(data)); err != nil {
			return fmt.Errorf("key %q: %w", b.key.Key, err)
		}
		b.bytes = make([]byte, b.shape.Bytes())
		return nil
	}
	cursor, err := strconv.Atoi(words[1])
	end := cursor - bloom.HeaderCursor
	if err != nil || end < len(data) || end > len(b.bytes) {
		return fmt.Errorf("key %q: the chunk at %q is outside of the filter", b.key.Key, words[1])
	}
	copy(b.bytes[end-len(data):], data)
	return nil
}

func (b *filter) writeTo(f *rdb.FileWriter) {
	f.Payload(b.key, b.shape.AppendPayload(nil, func(offset, size uint64) []byte { return b.bytes[offset:][:size] }))
}
