package sketch

import (
	"math/bits"

	"github.com/quorddb/quord/internal/redis/murmur"
)

// Numbers is a sequence of numbers that look random: SplitMix64 (Steele, Lea and Flood, "Fast Splittable Pseudorandom Number
// Generators", 2014). It is part of the format.
type Numbers uint64

// HashesOf returns the hashes of an item.
func HashesOf(item []byte) Numbers { return Numbers(murmur.Hash(item, 0)) }

// Next returns the next number.
func (s *Numbers) Next() uint64 {
	*s += 0x9e3779b97f4a7c15
	n := uint64(*s)
	n = (n ^ n>>30) * 0xbf58476d1ce4e5b9
	n = (n ^ n>>27) * 0x94d049bb133111eb
	return n ^ n>>31
}

// Below returns the next number, scaled to be less than n.
func (s *Numbers) Below(n uint64) uint64 {
	high, _ := bits.Mul64(s.Next(), n)
	return high
}
