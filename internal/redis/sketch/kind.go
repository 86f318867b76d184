package sketch

import (
	"errors"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
)

// MaxBytes bounds the bytes of a sketch.
const MaxBytes = bloom.MaxBytes

// NewHeaderCursor is the cursor with which LOADCHUNK replaces the header of a sketch, and keeps its bytes. Only Quord has it, from format 7 on.
const NewHeaderCursor = -1

// ErrForeign is returned for a header or a payload of a kind that Redis stores differently, if Quord has not written it.
var ErrForeign = errors.New("the value is damaged or comes from Redis, which stores this type differently")

// Shape describes a sketch without its bytes.
type Shape interface {
	Bytes() uint64
	// RestOfLayer returns the number of bytes from an offset to the next border that no chunk crosses. It returns 0 behind the last byte.
	RestOfLayer(offset uint64) uint64
	AppendHeader(dst []byte) []byte
}

// Extends reports whether a shape begins with the layers of an old one of its kind, so that each old byte keeps its meaning.
func Extends(shape, old Shape) bool {
	switch s := shape.(type) {
	case *bloom.Filter:
		o, ok := old.(*bloom.Filter)
		return ok && s.Extends(o)
	case *CuckooShape:
		o, ok := old.(*CuckooShape)
		return ok && s.Buckets == o.Buckets && s.BucketSize == o.BucketSize && s.Expansion == o.Expansion && s.Layers >= o.Layers
	case *CountMinShape:
		o, ok := old.(*CountMinShape)
		return ok && s.Width == o.Width && s.Depth == o.Depth
	case *TopKShape:
		o, ok := old.(*TopKShape)
		return ok && s.K == o.K && s.Width == o.Width && s.Depth == o.Depth && s.Room >= o.Room
	}
	return false
}

// Kind is a row in the table of sketches.
type Kind struct {
	// Noun is the name for people, and Prefix begins the names of the commands.
	Noun, Prefix string
	// Record, Payload and Part are the numbers in records, in the payloads of DUMP, and in backups.
	Record  record.Kind
	Payload rdb.Kind
	Part    parts.Type
	// ParseHeader returns the Shape that a header describes.
	ParseHeader func(header []byte) (Shape, error)

	ownType string // the name in a payload; empty if the payload is that of Redis
}

// The kinds.
var (
	Bloom    = &Kind{"Bloom filter", "BF", record.Bloom, rdb.Bloom, parts.Bloom, parseBloom, ""}
	Cuckoo   = &Kind{"cuckoo filter", "CF", record.Cuckoo, rdb.Cuckoo, parts.Cuckoo, parseCuckoo, rdb.CuckooType}
	CountMin = &Kind{"count-min sketch", "CMS", record.CountMin, rdb.CountMin, parts.CountMin, parseCountMin, rdb.CountMinType}
	TopK     = &Kind{"top-k list", "TOPK", record.TopK, rdb.TopK, parts.TopK, parseTopK, rdb.TopKType}

	Kinds = [...]*Kind{Bloom, Cuckoo, CountMin, TopK}
)

func parseBloom(header []byte) (Shape, error) {
	f, err := bloom.ParseHeader(header)
	return &f, err
}

// Find returns the first kind that passes a test, or nil.
func Find(test func(*Kind) bool) *Kind {
	for _, k := range Kinds {
		if test(k) {
			return k
		}
	}
	return nil
}

// Named returns the kind with a Name in any case, or nil.
func Named(name string) *Kind {
	return Find(func(k *Kind) bool { return len(name) == len(k.Name()) && strings.EqualFold(k.Name(), name) })
}

// OfPart returns the kind with a number in backups, or nil.
func OfPart(t parts.Type) *Kind { return Find(func(k *Kind) bool { return k.Part == t }) }

// Name returns the reply of TYPE.
func (k *Kind) Name() string { return k.Record.String() }

// ScanDump returns the command that reads a chunk.
func (k *Kind) ScanDump() string { return k.Prefix + ".SCANDUMP" }

// LoadChunk returns the command that stores a chunk.
func (k *Kind) LoadChunk() string { return k.Prefix + ".LOADCHUNK" }

// IsOwn reports whether Redis stores the kind differently. k may be nil.
func (k *Kind) IsOwn() bool { return k != nil && k.ownType != "" }

// NotForRedis returns the reason why an RDB file lacks a value whose kind IsOwn.
func (k *Kind) NotForRedis() error {
	return fmt.Errorf("a file of Redis cannot hold a %s of Quord: use `quord backup`, or export it as JSON", k.Noun)
}

// ChunkAt returns the size of the chunk at an offset. The layers of a kind that IsOwn are small, and each is one chunk.
func (k *Kind) ChunkAt(s Shape, offset uint64) uint64 {
	if k.IsOwn() {
		return s.RestOfLayer(offset)
	}
	return min(s.RestOfLayer(offset), bloom.ChunkSize)
}
