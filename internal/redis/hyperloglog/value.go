package hyperloglog

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// Value is an encoded set that Parse has accepted. Its methods need not decode all registers, and never modify it.
type Value []byte

// Empty is the set without elements.
var Empty = Value(slices.Clip(appendRun(appendHeader(nil, sparse), 0, count)))

// Parse checks an encoded value. The result aliases b.
func Parse(b []byte) (Value, error) {
	if !hasHeader(b) {
		return nil, ErrOther
	}
	if b[encodingAt] == sparse {
		if at, registers := seek(b, count); at != len(b) || registers != count {
			return nil, ErrDamaged
		}
	}
	return b, nil
}

// fewElements is the number of elements up to which a search for each in a sparse value is faster than decoding it.
const fewElements = 16

// Add returns the set with further elements, and whether a register has changed. The result has the registers of AddDecoded, but
// sometimes other bytes: a dense value stays dense, and only the runs beside a changed register are joined.
func (v Value) Add(elements [][]byte) (_ Value, changed bool) {
	if v[encodingAt] == dense {
		return v.addDense(elements)
	}
	if len(elements) > fewElements || len(v) > sparseSize {
		return v.AddDecoded(elements)
	}
	result := v
	for _, element := range elements {
		register, value := placeOf(element)
		if value > highestSparse {
			return v.AddDecoded(elements)
		}
		if raised := raiseSparse(result, register, value); raised != nil {
			result, changed = raised, true
		}
	}
	if len(result) > sparseSize {
		return v.AddDecoded(elements)
	}
	return result, changed
}

func (v Value) addDense(elements [][]byte) (_ Value, changed bool) {
	for _, element := range elements {
		register, value := placeOf(element)
		bit := 8*header + register*valueBits
		at := min(bit/8, denseSize-2)
		two, shift := binary.LittleEndian.Uint16(v[at:]), bit-8*at
		if uint8(two>>shift&63) >= value {
			continue
		}
		if !changed {
			v, changed = bytes.Clone(v), true
			appendHeader(v[:0], dense) // Redis may have stored a count in it
		}
		binary.LittleEndian.PutUint16(v[at:], two&^(63<<shift)|uint16(value)<<shift)
	}
	return v, changed
}

// AddDecoded is like Add, but encodes all registers anew if one has changed.
func (v Value) AddDecoded(elements [][]byte) (_ Value, changed bool) {
	var r Registers
	v.MergeInto(&r)
	for _, element := range elements {
		changed = r.Add(element) || changed
	}
	if changed {
		v = r.Append(nil)
	}
	return v, changed
}

// MergeInto adds the elements to another set.
func (v Value) MergeInto(r *Registers) {
	if v[encodingAt] == dense {
		for i, b := 0, v[header-2:]; i < count; i, b = i+8, b[6:] {
			eight := r[i : i+8 : i+8]
			binary.LittleEndian.PutUint64(eight, higher(binary.LittleEndian.Uint64(eight), spread(b)))
		}
		return
	}
	for first, b := 0, v[header:]; len(b) > 0; {
		value, n, size := runAt(b)
		for i := first; value > 0 && i < first+n; i++ {
			r[i] = max(r[i], value)
		}
		first, b = first+n, b[size:]
	}
}

// Count returns the same as Registers.Count.
func (v Value) Count() int64 {
	var t tally
	if v[encodingAt] == dense {
		for b := v[header-2:]; len(b) >= 8; b = b[6:] {
			t.add(spread(b))
		}
	}
	for b := v[header:]; v[encodingAt] == sparse && len(b) > 0; {
		value, n, size := runAt(b)
		t[0][value] += uint32(n)
		b = b[size:]
	}
	return t.estimate()
}
