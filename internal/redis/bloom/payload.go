package bloom

import (
	"math"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// The versions of a payload that have added the options and the expansion. Before that, every filter doubled.
const withOptions, withExpansion, oldExpansion = 2, 4, 2

// AppendPayload appends the payload of DUMP. read returns some of the filter's bytes, which are needed only until its next call.
func (f *Filter) AppendPayload(dst []byte, read func(offset, size uint64) []byte) []byte {
	w := rdb.BeginModule(dst, rdb.BloomType, withExpansion)
	f.writeItems(w, func(offset, size uint64) { w.Text(read(offset, size)) })
	return w.End()
}

// WriteKey writes a key with the filter to a file. write must pass some of the filter's bytes to file.Bytes. It is called in their order.
func (f *Filter) WriteKey(file *rdb.FileWriter, key rdb.Record, write func(offset, size uint64)) {
	file.Module(key, rdb.BloomType, withExpansion, func(w *rdb.ModuleWriter) {
		f.writeItems(w, func(offset, size uint64) {
			file.BeginModuleText(w, size)
			write(offset, size)
		})
	})
}

// writeItems writes the items of the filter. text writes the one with the bytes of a layer.
func (f *Filter) writeItems(w *rdb.ModuleWriter, text func(offset, size uint64)) {
	for _, n := range [...]uint64{f.Items(), uint64(len(f.Layers)), uint64(f.options), uint64(f.Expansion)} {
		w.Unsigned(n)
	}
	offset := uint64(0)
	for _, l := range f.Layers {
		w.Unsigned(l.Capacity)
		w.Double(l.Rate)
		w.Unsigned(uint64(l.Hashes))
		w.Double(l.bitsPerItem)
		w.Unsigned(8 * l.Bytes)
		w.Unsigned(uint64(l.power))
		text(offset, l.Bytes)
		w.Unsigned(l.Items)
		offset += l.Bytes
	}
}

// ReadPayload returns the filter in a payload, and the bytes of each layer. Its errors are those of ParseHeader.
func ReadPayload(m *rdb.ModuleReader) (f Filter, layers [][]byte, err error) {
	if m.Version < withOptions || m.Version > withExpansion {
		return Filter{}, nil, ErrMalformed
	}
	items, count, options, expansion := m.Unsigned(), m.Unsigned(), m.Unsigned(), uint64(oldExpansion)
	if m.Version >= withExpansion {
		expansion = m.Unsigned()
	}
	if count > MaxLayers || max(options, expansion) > math.MaxUint32 {
		return Filter{}, nil, ErrMalformed
	}
	f = Filter{options: uint32(options), Expansion: uint32(expansion)}
	for range count {
		l := Layer{Capacity: m.Unsigned(), Rate: m.Double()}
		hashes, bitsPerItem, bits, power, bytes := m.Unsigned(), m.Double(), m.Unsigned(), m.Unsigned(), m.Text()
		if m.Failed() || hashes > math.MaxUint32 || power > math.MaxUint8 || bits != 8*uint64(len(bytes)) {
			return Filter{}, nil, ErrMalformed
		}
		l.Hashes, l.bitsPerItem, l.power, l.Bytes, l.Items = uint32(hashes), bitsPerItem, uint8(power), uint64(len(bytes)), m.Unsigned()
		f.Layers, layers = append(f.Layers, l), append(layers, bytes)
	}
	if !m.Done() {
		return Filter{}, nil, ErrMalformed
	}
	return f, layers, f.check(items)
}
