package memkey

import (
	"hash/maphash"
	"unsafe"
)

// keySeed is random, so that clients cannot choose keys that collide.
var keySeed = maphash.MakeSeed()

// Hash returns the hash of a key for all tables and filters in memory.
func Hash(key []byte) uint64 { return maphash.Bytes(keySeed, key) }

// FirstByte returns the first byte of a key; the empty key counts as one with a 0.
func FirstByte(key []byte) byte {
	if len(key) == 0 {
		return 0
	}
	return key[0]
}

// Bucket returns the bucket of a key: its first three bytes, which are the kind and the slot of a record.
// Buckets have the order of their keys.
func Bucket[T []byte | string](key T) uint32 {
	var id uint32
	for i := range 3 {
		id <<= 8
		if i < len(key) {
			id |= uint32(key[i])
		}
	}
	return id
}

// Bytes returns the bytes of a string, which must not be modified.
func Bytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// String returns a key as a string without a copy. The key must not change while the string is in use.
func String(key []byte) string { return unsafe.String(unsafe.SliceData(key), len(key)) }

// MaxPacked is the maximum length of a key and its value that may share their memory with many other pairs. To keep such a pair for long,
// copy it.
const MaxPacked = 256

// Wanted is a key that is being prefetched.
type Wanted struct {
	Hash   uint64
	Bucket uint32
}
