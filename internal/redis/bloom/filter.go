package bloom

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/lua/elementary"
)

// Bounds of a filter.
const (
	// MaxBytes bounds the bytes of all layers. It is enough for two billion items at a rate of 0.1%.
	MaxBytes = 4 << 30
	// MaxLayers bounds the layers, and the hashes of each. A rate reaches 0 before it has been halved so often.
	MaxLayers = 1100
)

var (
	// ErrTooLarge is returned when a filter would have more than MaxBytes.
	ErrTooLarge = fmt.Errorf("a Bloom filter has at most %d bytes", int64(MaxBytes))
	// ErrNoLayer is returned when a new layer would have no capacity, or the rate 0.
	ErrNoLayer = errors.New("no layer of a Bloom filter has this capacity and rate")
)

// Filter describes a Bloom filter without its bytes.
type Filter struct {
	// Expansion is the capacity of a new layer, divided by that of the last one.
	Expansion uint32
	Layers    []Layer

	options uint32
}

// The options of a filter, with the numbers of Redis.
const (
	exactSizes = 1 << iota // the bits of a layer are not rounded to a power of two
	sizedByBits
	wideHashes // hashes have 64 bits; only the first version of the module had others
	fixed      // the filter does not grow

	knownOptions = exactSizes | sizedByBits | wideHashes | fixed
)

// Layer is a plain Bloom filter.
type Layer struct {
	// Items counts the added items. Up to Capacity of them, Rate bounds the share of false positives.
	Items, Capacity uint64
	Rate            float64
	// Bytes is the size, and Hashes the number of bits that an item sets.
	Bytes  uint64
	Hashes uint32

	bitsPerItem float64
	power       uint8 // if it is not 0, items use only the first 2^power bits
}

// The logarithm of 2 and its square, with as many digits as in Redis.
const ln2, ln2Squared = 0.693147180559945, 0.480453013918201

// New returns an empty filter whose rate of false positives stays below rate, which is between 0 and 1. Unless it grows, it takes only
// capacity items.
func New(capacity uint64, rate float64, expansion uint32, grows bool) (Filter, error) {
	f := Filter{Expansion: expansion, options: exactSizes | wideHashes}
	if grows {
		rate /= 2
	} else {
		f.options |= fixed
	}
	err := f.addLayer(float64(capacity), rate)
	return f, err
}

// Grows reports whether the filter gets another layer when it is full.
func (f *Filter) Grows() bool { return f.options&fixed == 0 }

// Last returns the layer that takes new items.
func (f *Filter) Last() *Layer { return &f.Layers[len(f.Layers)-1] }

// Extends reports whether the first layers give each item the same bits as the layers of an old filter.
func (f *Filter) Extends(old *Filter) bool {
	return slices.EqualFunc(f.Layers[:min(len(f.Layers), len(old.Layers))], old.Layers, func(a, b Layer) bool {
		return a.Bytes == b.Bytes && a.Hashes == b.Hashes && a.power == b.power
	})
}

// Grow adds a layer.
func (f *Filter) Grow() error {
	last := f.Last()
	return f.addLayer(float64(last.Capacity)*float64(f.Expansion), last.Rate/2)
}

// addLayer adds a layer of the optimal size. Its capacity is exact as a float64 if the layer is not too large.
func (f *Filter) addLayer(capacity, rate float64) error {
	if capacity < 1 || rate <= 0 || len(f.Layers) == MaxLayers {
		return ErrNoLayer
	}
	bitsPerItem := -elementary.Log(rate) / ln2Squared
	bits := float64(capacity * bitsPerItem)
	if bits > 8*MaxBytes || capacity > maxItems {
		return ErrTooLarge
	}
	const wordBits = 64
	words := (max(uint64(bits), 1) + wordBits - 1) / wordBits
	l := Layer{Capacity: uint64(capacity), Rate: rate, Bytes: words * wordBits / 8, Hashes: uint32(hashesFor(bitsPerItem)), bitsPerItem: bitsPerItem}
	if f.Bytes()+l.Bytes > MaxBytes {
		return ErrTooLarge
	}
	f.Layers = append(f.Layers, l)
	return nil
}

func hashesFor(bitsPerItem float64) float64 { return math.Ceil(ln2 * bitsPerItem) }

// maxItems bounds the items and the capacity of a layer, so that their sums over all layers fit into an int64.
const maxItems = 1 << 52

// Items returns the number of items that were added.
func (f *Filter) Items() uint64 { return f.sum(func(l *Layer) uint64 { return l.Items }) }

// Capacity returns the number of items that the present layers take.
func (f *Filter) Capacity() uint64 { return f.sum(func(l *Layer) uint64 { return l.Capacity }) }

// Bytes returns the size of all layers.
func (f *Filter) Bytes() uint64 { return f.sum(func(l *Layer) uint64 { return l.Bytes }) }

func (f *Filter) sum(of func(*Layer) uint64) (n uint64) {
	for i := range f.Layers {
		n += of(&f.Layers[i])
	}
	return n
}

// RestOfLayer returns the number of bytes from an offset in the filter to the end of its layer, or 0 if it is behind the last one.
func (f *Filter) RestOfLayer(offset uint64) uint64 {
	end := uint64(0)
	for i := range f.Layers {
		if end += f.Layers[i].Bytes; offset < end {
			return end - offset
		}
	}
	return 0
}

// Bit returns the position in the layer of an item's bit with a number below l.Hashes.
func (l *Layer) Bit(h Hash, number uint32) uint64 {
	bits := 8 * l.Bytes
	if l.power > 0 {
		bits = 1 << l.power
	}
	return (h.first + uint64(number)*h.step) % bits
}
