package bloom

import "github.com/quorddb/quord/internal/redis/murmur"

// Hash is all that a filter needs to know of an item.
type Hash struct{ first, step uint64 }

// HashOf returns the Hash of an item. The first hash is the seed of the second.
func HashOf(item []byte) Hash {
	const seed = 0xc6a4a7935bd1e995
	first := murmur.Hash(item, seed)
	return Hash{first, murmur.Hash(item, first)}
}
