package hyperloglog

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// decodePlainly decodes a value register by register.
func decodePlainly(b []byte) (r Registers, err error) {
	if len(b) < header || string(b[:4]) != magic || b[4] > sparse || b[4] == dense && len(b) != denseSize {
		return r, ErrOther
	}
	if b[4] == dense {
		for bit := range count * valueBits {
			r[bit/valueBits] |= b[header+bit/8] >> (bit % 8) & 1 << (bit % valueBits)
		}
		return r, nil
	}
	var all []byte
	for b = b[header:]; len(b) > 0 && len(all) <= count; {
		value, n, size := runAt(b)
		if n == 0 {
			return r, ErrDamaged
		}
		all, b = append(all, bytes.Repeat([]byte{value}, n)...), b[size:]
	}
	if len(all) != count {
		return r, ErrDamaged
	}
	return Registers(all), nil
}

// compareWays fails unless the methods of Value agree with those of Registers on any string.
func compareWays(t rapid.TB, counts *Counts, b []byte, elements [][]byte) {
	before := bytes.Clone(b)
	want, wantErr := decodePlainly(b)
	v, err := Parse(b)
	if !errors.Is(err, wantErr) {
		t.Fatalf("Parse: %v, want %v", err, wantErr)
	}
	if err != nil {
		return
	}
	own, wantChange := bytes.Equal(b, want.Append(nil)), false
	for _, e := range elements {
		wantChange = want.Add(e) || wantChange
	}
	short, changed := v.Add(elements)
	long, _ := v.AddDecoded(elements)
	var plain tally
	for _, value := range want {
		plain[0][value]++
	}
	for _, result := range []Value{short, long} {
		if got, err := decodePlainly(result); err != nil || got != want || changed != wantChange {
			t.Fatalf("changed: %t, want %t; the registers are equal: %t; %v", changed, wantChange, got == want, err)
		}
		if n := plain.estimate(); result.Count() != n || counts.Of(nil, result) != n || want.Count() != n {
			t.Fatalf("the counts are %d, %d and %d, want %d", result.Count(), counts.Of(nil, result), want.Count(), n)
		}
	}
	_, fits := want.appendSparse(nil, sparseSize-header)
	switch {
	case !bytes.Equal(b, before):
		t.Fatalf("the stored value was modified")
	case changed && short[header-1] != stale:
		t.Fatalf("Redis would trust the old count")
	case changed && fits != (long[encodingAt] == sparse):
		t.Fatalf("the encoding is %d", long[encodingAt])
	case own && b[encodingAt] == sparse && !bytes.Equal(short, long):
		t.Fatalf("got %x, want %x", short, long)
	}
}

// PFADD and PFCOUNT give the results of decoding all registers, and notice the same damage.
func TestShortWaysAgreeWithTheLongOne(t *testing.T) {
	var counts Counts
	var ends [][]byte // of the first and the last registers
	for i := 0; len(ends) < 20; i++ {
		if register, _ := placeOf(fmt.Append(nil, i)); (register+2)%count < 4 {
			ends = append(ends, fmt.Append(nil, i))
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		var r Registers
		for i := range rapid.SampledFrom([]int{0, 50, 1000, 1600, 1650, 1700, 5000}).Draw(t, "size") {
			r.Add(fmt.Append(nil, i))
		}
		elements := rapid.SliceOfN(rapid.OneOf(rapid.SampledFrom(ends), rapid.SliceOf(rapid.Byte())), 0, 20).Draw(t, "elements")
		for _, e := range elements { // runs beside and across its register
			register, _ := placeOf(e)
			value := rapid.Uint8Range(0, 2).Draw(t, "value")
			from, to := register-rapid.IntRange(0, 9).Draw(t, "left"), register+rapid.IntRange(0, 9).Draw(t, "right")
			for i := max(from, 0); i < min(to, count); i++ {
				r[i] = value
			}
			r[register] = rapid.Uint8Range(0, value).Draw(t, "own")
		}
		b := r.Append(nil)
		compareWays(t, &counts, b, elements)
		b[header-1] = 0
		compareWays(t, &counts, b, elements)
		at := rapid.IntRange(0, len(b)-1).Draw(t, "damage")
		b[at] = rapid.Byte().Draw(t, "byte")
		for _, damaged := range [][]byte{b, b[:at], append(b, b[at])} {
			compareWays(t, &counts, damaged, elements)
		}
	})
}

func FuzzShortWays(f *testing.F) {
	f.Add([]byte(Empty), []byte("a b c"))
	f.Add(append(appendHeader(nil, sparse), bytes.Repeat([]byte{29, 29, 0x80, 0x82}, count/64)...), []byte("a b c"))
	f.Add(append(appendHeader(nil, dense), make([]byte, denseSize-header)...), []byte("a b c"))
	var counts Counts
	f.Fuzz(func(t *testing.T, b, elements []byte) { compareWays(t, &counts, b, bytes.Fields(elements)) })
}
