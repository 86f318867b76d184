package txn

import (
	"encoding/binary"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/base/codec"
)

// maxLockedKeys is the number of keys beyond which a batch locks the whole tablet. It is part of the log format.
const maxLockedKeys = 1024

// Locks are the keys of a tablet that a prepared batch has locked. They are hashes, so that they fit into the tablet's head. Another key
// with the same hash only has to wait, too.
//
// Locks are immutable, and nil has no keys.
type Locks struct {
	Batch ID
	// Index is the log index of the Prepare.
	Index uint64
	// Whole is set if all keys are locked, and the libraries of functions.
	Whole  bool
	hashes []uint32 // sorted
}

// NewLocks returns the locks of a Prepare at a log index.
func NewLocks(p *Prepare, index uint64) *Locks {
	l := &Locks{Batch: p.Batch, Index: index, Whole: p.Whole || len(p.Checks) > maxLockedKeys}
	if l.Whole {
		return l
	}
	l.hashes = slices.Grow(l.hashes, len(p.Checks))
	for _, c := range p.Checks {
		l.hashes = append(l.hashes, Hash(c.Key.Database, []byte(c.Key.Name)))
	}
	slices.Sort(l.hashes)
	return l
}

// Hash returns the hash that stands for a key in locks and reservations. It is part of the log format.
func Hash(database uint8, key []byte) uint32 { return uint32(xxh3.Hash(key)) + uint32(database) }

// Has reports whether a key is locked.
func (l *Locks) Has(database uint8, key []byte) bool { return l != nil && l.has(database, key) }

func (l *Locks) has(database uint8, key []byte) bool {
	return l.Whole || l.HasHash(Hash(database, key))
}

// HasHash is like Has for the Hash of a key. l must not be nil.
func (l *Locks) HasHash(hash uint32) bool {
	_, found := slices.BinarySearch(l.hashes, hash)
	return found || l.Whole
}

// Append appends the encoded locks. A hash takes 4 bytes.
func (l *Locks) Append(dst []byte) []byte {
	if l == nil {
		return append(dst, 0)
	}
	dst = appendNumbers(l.Batch.Append(append(dst, 1)), l.Index, bit(l.Whole), uint64(len(l.hashes)))
	for _, h := range l.hashes {
		dst = binary.BigEndian.AppendUint32(dst, h)
	}
	return dst
}

// DecodeLocks decodes the output of Append. The caller checks r for a failure.
func DecodeLocks(r *codec.Reader) *Locks {
	if !decodeBool(r) {
		return nil
	}
	l := &Locks{Batch: DecodeID(r), Index: r.Uvarint(), Whole: decodeBool(r)}
	l.hashes = decodeList(r, func() uint32 {
		var b [4]byte
		r.Fill(b[:])
		return binary.BigEndian.Uint32(b[:])
	})
	return l
}
