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
	"slices"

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
	encodingAt = len(magic)
	stale      = 0x80
	sparseSize = 3000 // a longer value has the dense encoding

	highestSparse = 32 // value of a register
)

// Errors of Parse and Decode.
var (
	ErrOther   = errors.New("hyperloglog: another kind of value")
	ErrDamaged = errors.New("hyperloglog: damaged registers")
)

// Registers are the registers of a set. The zero value is that of the empty set.
type Registers [count]uint8

// Decode sets the registers to those of an encoded value.
func (r *Registers) Decode(b []byte) error {
	v, err := Parse(b)
	if err == nil {
		*r = Registers{}
		v.MergeInto(r)
	}
	return err
}

func hasHeader(b []byte) bool {
	return len(b) >= header && string(b[:len(magic)]) == magic && (b[encodingAt] == sparse || b[encodingAt] == dense && len(b) == denseSize)
}

func appendHeader(dst []byte, encoding byte) []byte {
	return append(append(dst, magic...), encoding, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, stale)
}

// spread returns the eight dense registers in b[2:8], each in a byte.
func spread(b []byte) uint64 {
	x := binary.LittleEndian.Uint64(b) >> 16
	x = x&0xffffff | x>>24<<32
	x = x&0x00000fff00000fff | x&0x00fff00000fff000<<4
	return x&0x003f003f003f003f | x&0x0fc00fc00fc00fc0<<2
}

// squeeze returns the 48 bits that eight registers have in the dense encoding.
func squeeze(x uint64) uint64 {
	x = x&0x003f003f003f003f | x&0x3f003f003f003f00>>2
	x = x&0x00000fff00000fff | x&0x0fff00000fff0000>>4
	return x&0xffffff | x>>32<<24
}

// Append appends the encoded value.
func (r *Registers) Append(dst []byte) []byte {
	start := len(dst)
	if !r.hasManyRuns() {
		if b, ok := r.appendSparse(appendHeader(dst, sparse), start+sparseSize); ok {
			return b
		}
	}
	dst = appendHeader(slices.Grow(dst, denseSize+2), dense)
	for i := 0; i < count; i += 8 {
		dst = binary.LittleEndian.AppendUint64(dst, squeeze(r.eight(i)))[:len(dst)+6]
	}
	return dst
}

// eight returns the registers from i on.
func (r *Registers) eight(i int) uint64 { return binary.LittleEndian.Uint64(r[i : i+8 : i+8]) }

// highBits are set in no register.
const highBits = 0x8080808080808080

// hasManyRuns reports whether the sparse encoding is sure to be too long: each run takes at least a byte.
func (r *Registers) hasManyRuns() bool {
	runs := 0
	for i := 0; i+8 < count && runs <= sparseSize; i += 8 {
		if different := r.eight(i) ^ r.eight(i+1); different != 0 {
			runs += bits.OnesCount64((different + ^uint64(highBits)) & highBits)
		}
	}
	return runs > sparseSize
}

// appendSparse appends the sparse encoding. It returns false if dst would become longer than limit, or if a value is too high.
func (r *Registers) appendSparse(dst []byte, limit int) ([]byte, bool) {
	for i := 0; i < count; {
		value, n := r[i], 1
		for value == 0 && i+n+8 <= count && r.eight(i+n) == 0 {
			n += 8
		}
		for i+n < count && r[i+n] == value {
			n++
		}
		if value > highestSparse {
			return dst, false
		}
		dst, i = appendRun(dst, value, n), i+n
		if len(dst) > limit {
			return dst, false
		}
	}
	return dst, true
}

// placeOf returns the register of an element, and the least value that it gets.
func placeOf(element []byte) (register int, value uint8) {
	h := hash(element)
	return int(h % count), uint8(bits.TrailingZeros64(h>>indexBits|1<<(longest-1)) + 1)
}

// Add adds an element, and reports whether a register has changed.
func (r *Registers) Add(element []byte) bool {
	i, value := placeOf(element)
	if r[i] < value {
		r[i] = value
		return true
	}
	return false
}

// higher returns the higher one of each of eight pairs of registers.
func higher(a, b uint64) uint64 {
	keep := ((a | highBits) - b) & highBits >> 7 * 0xff // the eight subtractions do not borrow from each other
	return a&keep | b&^keep
}

// Count estimates the number of elements.
func (r *Registers) Count() int64 {
	var t tally
	for i := 0; i < count; i += 8 {
		if eight := r.eight(i); eight != 0 {
			t.add(eight)
		}
	}
	return t.estimate()
}

// tally counts registers by their values; zeros may be left out. It has several tables, because the processor would wait for each
// addition to a number before it begins the next.
type tally [8][64]uint32

// add counts eight registers.
func (t *tally) add(x uint64) {
	t[0][x&63]++
	t[1][x>>8&63]++
	t[2][x>>16&63]++
	t[3][x>>24&63]++
	t[4][x>>32&63]++
	t[5][x>>40&63]++
	t[6][x>>48&63]++
	t[7][x>>56&63]++
}

// estimate returns the number of elements, by the estimator of Otmar Ertl (arXiv:1702.01284), as Redis does.
//
// Replicas compare the result. The conversions to float64 keep a processor from fusing a product and a sum, which rounds
// differently.
func (t *tally) estimate() int64 {
	registers := [64]int{0: count} // by value
	for value := 1; value < len(registers); value++ {
		n := 0
		for i := range t {
			n += int(t[i][value])
		}
		registers[min(value, longest)] += n // a client can store higher values
		registers[0] -= n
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
