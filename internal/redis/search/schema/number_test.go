package schema

import (
	"encoding/binary"
	"math"
	"slices"
	"testing"
)

// A wrongly decoded vector has wrong neighbours.
func TestDecode(t *testing.T) {
	for _, c := range []struct {
		t    NumberType
		blob string
		want []float64
	}{
		{Float32, "\x00\x00\xc0\x3f\x00\x00\x20\xc1\x01", []float64{1.5, -10}},
		{Float64, "\x00\x00\x00\x00\x00\x00\xf8\xbf", []float64{-1.5}},
		{Float16, "\x00\x3c\x00\xc1\xff\x7b\x01\x00\x00\x04\x00\xfc", []float64{1, -2.5, 65504, 0x1p-24, 0x1p-14, math.Inf(-1)}},
		{BFloat16, "\xc0\x3f\x20\xc1\x80\x7f", []float64{1.5, -10, math.Inf(1)}},
		{Int8, "\x7f\x80\xff", []float64{127, -128, -1}},
		{Uint8, "\x7f\x80\xff", []float64{127, 128, 255}},
	} {
		if got := c.t.Decode([]float64{7}, []byte(c.blob)); got[0] != 7 || !slices.Equal(got[1:], c.want) {
			t.Errorf("%v: %v, want 7 and %v", c.t, got, c.want)
		}
	}
	if got := Float16.Decode(nil, []byte{1, 0x7c}); !math.IsNaN(got[0]) {
		t.Errorf("a NaN is decoded as %v", got)
	}
}

// A vector in JSON must have the same distances as the same vector in a hash.
func TestRound(t *testing.T) {
	inf, nan := math.Inf(1), math.NaN()
	for _, c := range []struct {
		t       NumberType
		f, want float64
	}{
		{Float64, 0.1, 0.1},
		{Float32, 0.1, float64(float32(0.1))},
		{Float32, 3.4028235e38, math.MaxFloat32},
		{Float32, -3.5e38, -inf},
		{Float16, 65519, 65504},
		{Float16, 65520, inf},
		{BFloat16, 3.4e38, inf},
		{Int8, -128, -128},
		{Int8, 128, nan},
		{Int8, 0.5, nan},
		{Uint8, 255, 255},
		{Uint8, -1, nan},
	} {
		if got := c.t.Round(c.f); got != c.want && (!math.IsNaN(got) || !math.IsNaN(c.want)) {
			t.Errorf("%v.Round(%v) = %v, want %v", c.t, c.f, got, c.want)
		}
	}
	for numberType, highest := range map[NumberType]uint16{Float16: 0x7bff, BFloat16: 0x7f7f} {
		for bits := range highest {
			pair := numberType.Decode(nil, binary.LittleEndian.AppendUint32(nil, uint32(bits)|uint32(bits+1)<<16))
			low, high := pair[0], pair[1]
			middle := (low + high) / 2
			cases := [][2]float64{{low, low}, {math.Nextafter(middle, 0), low}, {middle, pair[bits%2]}, {math.Nextafter(middle, inf), high}}
			for _, c := range cases {
				if numberType.Round(c[0]) != c[1] || numberType.Round(-c[0]) != -c[1] {
					t.Fatalf("%v.Round(%v) = %v, want %v", numberType, c[0], numberType.Round(c[0]), c[1])
				}
			}
		}
	}
}
