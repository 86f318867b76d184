package bloom

import (
	"encoding/binary"
	"errors"
	"math"
)

// ErrMalformed is returned for a header or a payload that describes no filter, or one with the short hashes of RedisBloom 1.0.
var ErrMalformed = errors.New("the Bloom filter is malformed")

// The sizes in a header.
const headerStart, layerHeader = 20, 53

// HeaderCursor is the cursor of the header, and ChunkSize the size of the chunks that Quord returns and sends.
const HeaderCursor, ChunkSize = 1, 1 << 20

// AppendHeader appends the header.
func (f *Filter) AppendHeader(dst []byte) []byte {
	e := binary.LittleEndian
	dst = e.AppendUint32(e.AppendUint32(e.AppendUint32(e.AppendUint64(dst, f.Items()), uint32(len(f.Layers))), f.options), f.Expansion)
	for _, l := range f.Layers {
		for _, n := range [...]uint64{l.Bytes, 8 * l.Bytes, l.Items, math.Float64bits(l.Rate), math.Float64bits(l.bitsPerItem)} {
			dst = e.AppendUint64(dst, n)
		}
		dst = append(e.AppendUint64(e.AppendUint32(dst, l.Hashes), l.Capacity), l.power)
	}
	return dst
}

// ParseHeader returns the filter that a header describes. Its errors are ErrMalformed and ErrTooLarge.
func ParseHeader(b []byte) (Filter, error) {
	e := binary.LittleEndian
	if len(b) < headerStart || uint64(len(b)) != headerStart+layerHeader*uint64(e.Uint32(b[8:])) || e.Uint32(b[8:]) > MaxLayers {
		return Filter{}, ErrMalformed
	}
	f := Filter{options: e.Uint32(b[12:]), Expansion: e.Uint32(b[16:]), Layers: make([]Layer, e.Uint32(b[8:]))}
	for i := range f.Layers {
		l := b[headerStart+i*layerHeader:]
		f.Layers[i] = Layer{
			Bytes: e.Uint64(l), Items: e.Uint64(l[16:]), Rate: math.Float64frombits(e.Uint64(l[24:])),
			bitsPerItem: math.Float64frombits(e.Uint64(l[32:])), Hashes: e.Uint32(l[40:]), Capacity: e.Uint64(l[44:]), power: l[52],
		}
		if e.Uint64(l[8:]) != 8*f.Layers[i].Bytes {
			return Filter{}, ErrMalformed
		}
	}
	return f, f.check(e.Uint64(b))
}

// check returns an error unless a filter from outside keeps the invariants, and has a number of items.
func (f *Filter) check(items uint64) error {
	if len(f.Layers) == 0 || f.options&^knownOptions != 0 || f.options&wideHashes == 0 {
		return ErrMalformed
	}
	for _, l := range f.Layers {
		switch {
		case l.Bytes > MaxBytes:
			return ErrTooLarge
		case !(l.Rate > 0 && l.Rate < 1), // also NaN
			l.Hashes < 1 || l.Hashes > MaxLayers || float64(l.Hashes) != hashesFor(l.bitsPerItem),
			l.power > 63 || 8*l.Bytes < 1<<l.power,
			l.Items > maxItems || l.Capacity > maxItems:
			return ErrMalformed
		}
	}
	switch {
	case f.Items() != items:
		return ErrMalformed
	case f.Bytes() > MaxBytes:
		return ErrTooLarge
	}
	return nil
}
