package shard

import (
	"math/bits"
	"slices"
	"unsafe"
)

// bitset is a set of small numbers, mostly those of documents. The number n has the bit n%64 of the word n/64.
type bitset []uint64

func (b bitset) has(n uint32) bool { return int(n/64) < len(b) && b[n/64]>>(n%64)&1 != 0 }

// add adds a number that the set covers.
func (b bitset) add(n uint32) { b[n/64] |= 1 << (n % 64) }

func (b bitset) remove(n uint32) {
	if int(n/64) < len(b) {
		b[n/64] &^= 1 << (n % 64)
	}
}

// covering returns the set with room for a number.
func (b bitset) covering(n uint32) bitset {
	for int(n/64) >= len(b) {
		b = append(b, 0)
	}
	return b
}

func (b bitset) count() (n int) {
	for _, word := range b {
		n += bits.OnesCount64(word)
	}
	return n
}

func (b bitset) isEmpty() bool {
	return !slices.ContainsFunc(b, func(word uint64) bool { return word != 0 })
}

// ascending yields the numbers. The caller may remove the one that it has got.
func (b bitset) ascending(yield func(uint32) bool) {
	for i, word := range b {
		for ; word != 0; word &= word - 1 {
			if !yield(uint32(i*64 + bits.TrailingZeros64(word))) {
				return
			}
		}
	}
}

func (b bitset) descending(yield func(uint32) bool) {
	for i, word := range slices.Backward(b) {
		for word != 0 {
			highest := bits.Len64(word) - 1
			if word &^= 1 << highest; !yield(uint32(i*64 + highest)) {
				return
			}
		}
	}
}

// bytesOf returns the memory of the array behind a slice.
func bytesOf[T any](s []T) int64 {
	var element T
	return int64(cap(s)) * int64(unsafe.Sizeof(element))
}
