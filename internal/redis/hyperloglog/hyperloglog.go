// Package hyperloglog estimates how many distinct elements a set has, from 12 KiB or less for any number of elements. The
// standard error is 0.81 %.
//
// Each element has a hash, of which 14 bits select one of 16,384 registers. A register holds the longest run of zeros in the
// other bits, plus one: long runs are rare, so they tell that there were many elements.
//
// The package uses the hash function and the encodings of Redis, so values can move between the two. A value consists of
//
//	"HYLL"  encoding (1 byte)  3 unused bytes  8 bytes for a stored result, which this package marks as stale
//
// and the registers. The dense encoding has 6 bits for each, the lowest bits first. The sparse one has runs of equal registers:
//
//	00nnnnnn           n+1 registers are 0
//	01nnnnnn nnnnnnnn  n+1 registers are 0
//	1vvvvvnn           n+1 registers are v+1
package hyperloglog

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"

	"github.com/quorddb/quord/internal/redis/murmur"
)

const (
	indexBits = 14
	count     = 1 << indexBits
	valueBits = 6
	longest   = 64 - indexBits + 1 // the highest value of a register

	magic      = "HYLL"
	header     = 16
	dense      = 0
	sparse     = 1
	denseSize  = header + count*valueBits/8
	staleAt    = header - 1
	stale      = 0x80
	sparseSize = 3000 // a longer value has the dense encoding

	highestSparse = 32 // value of a register
)

// Errors of Decode.
var (
	ErrOther   = errors.New("hyperloglog: another kind of value")
	ErrDamaged = errors.New("hyperloglog: damaged registers")
)

// Registers are the registers of a set. The zero value is that of the empty set.
type Registers [count]uint8

// Decode sets the registers to those of an encoded value.
func (r *Registers) Decode(b []byte) error {
	if len(b) < header || string(b[:len(magic)]) != magic || b[4] > sparse || b[4] == dense && len(b) != denseSize {
		return ErrOther
	}
	if b[4] == sparse {
		return r.decodeSparse(b[header:])
	}
	for i, b := 0, b[header-2:]; i < count; i, b = i+8, b[6:] { // eight registers at a time: 48 bits are spread over 64
		x := binary.LittleEndian.Uint64(b) >> 16
		x = x&0xffffff | x>>24<<32
		x = x&0x00000fff00000fff | x&0x00fff00000fff000<<4
		binary.LittleEndian.PutUint64(r[i:], x&0x003f003f003f003f|x&0x0fc00fc00fc00fc0<<2)
	}
	return nil
}

func (r *Registers) decodeSparse(b []byte) error {
	i := 0
	for len(b) > 0 {
		n, value, used := 0, uint8(0), 1
		switch {
		case b[0]&0x80 != 0:
			n, value = int(b[0]&3)+1, b[0]>>2&31+1
		case b[0]&0x40 == 0:
			n = int(b[0]) + 1
		case len(b) > 1:
			n, used = int(b[0]&63)<<8|int(b[1])+1, 2
		}
		if n == 0 || i+n > count {
			return ErrDamaged
		}
		for ; n > 0; i, n = i+1, n-1 {
			r[i] = value
		}
		b = b[used:]
	}
	if i != count {
		return ErrDamaged
	}
	return nil
}

// Append appends the encoded value.
func (r *Registers) Append(dst []byte) []byte {
	start := len(dst)
	dst = append(append(dst, magic...), sparse, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, stale)
	dst, ok := r.appendSparse(dst, start+sparseSize)
	if ok {
		return dst
	}
	dst = dst[:start+header]
	dst[start+4] = dense
	for i := 0; i < count; i += 4 {
		four := uint32(r[i]) | uint32(r[i+1])<<6 | uint32(r[i+2])<<12 | uint32(r[i+3])<<18
		dst = append(dst, byte(four), byte(four>>8), byte(four>>16))
	}
	return dst
}

// appendSparse appends the sparse encoding. It returns false if dst would become longer than limit, or if a value is too high.
func (r *Registers) appendSparse(dst []byte, limit int) ([]byte, bool) {
	for i := 0; i < count; {
		value, n := r[i], 1
		for i+n < count && r[i+n] == value {
			n++
		}
		i += n
		switch {
		case value > highestSparse:
			return dst, false
		case value > 0:
			for ; n > 0; n -= 4 {
				dst = append(dst, 0x80|(value-1)<<2|byte(min(n, 4)-1))
			}
		case n <= 64:
			dst = append(dst, byte(n-1))
		default:
			dst = append(dst, 0x40|byte((n-1)>>8), byte(n-1))
		}
		if len(dst) > limit {
			return dst, false
		}
	}
	return dst, true
}

// Add adds an element, and reports whether a register has changed.
func (r *Registers) Add(element []byte) bool {
	h := hash(element)
	value := uint8(bits.TrailingZeros64(h>>indexBits|1<<(longest-1)) + 1)
	if i := h % count; r[i] < value {
		r[i] = value
		return true
	}
	return false
}

// Merge adds the elements of another set.
func (r *Registers) Merge(o *Registers) {
	const high = 0x8080808080808080 // no register has this bit, so eight subtractions do not borrow from each other
	for i := 0; i < count; i += 8 {
		a, b := binary.LittleEndian.Uint64(r[i:]), binary.LittleEndian.Uint64(o[i:])
		keep := ((a | high) - b) & high >> 7 * 0xff
		binary.LittleEndian.PutUint64(r[i:], a&keep|b&^keep)
	}
}

// Count estimates the number of elements, with the estimator of Otmar Ertl (arXiv:1702.01284), as Redis does.
//
// Replicas compare the result. The conversions to float64 keep a processor from fusing a product and a sum, which rounds
// differently.
func (r *Registers) Count() int64 {
	var registers [64]int // by value
	for _, value := range r {
		registers[min(value, longest)]++ // a client can store higher values
	}
	z := float64(count * tau(float64(float64(count-registers[longest])/count)))
	for value := longest - 1; value > 0; value-- {
		z = float64((z + float64(registers[value])) / 2)
	}
	z += float64(count * sigma(float64(float64(registers[0])/count)))
	if z == 0 {
		return math.MaxInt64 // all registers have the highest value
	}
	estimate := math.Round(count * count / (2 * math.Ln2 * z))
	if estimate >= 1<<63 {
		return math.MinInt64 // as on amd64; Go leaves the result of this conversion to the processor
	}
	return int64(estimate)
}

func tau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	y, z := 1.0, 1-x
	for before := math.NaN(); z != before; {
		x, y, before = math.Sqrt(x), y/2, z
		z -= float64((1 - x) * (1 - x) * y)
	}
	return z / 3
}

func sigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	y, z := 1.0, x
	for before := math.NaN(); z != before; {
		x, before = x*x, z
		z += float64(x * y)
		y *= 2
	}
	return z
}

// hash is MurmurHash64A with the seed of Redis.
func hash(b []byte) uint64 { return murmur.Hash(b, 0xadc83b19) }
