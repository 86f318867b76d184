package document

import (
	"fmt"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// componentWork is the time of a component in a JSON array that shortDecimal can read, in nanoseconds.
const componentWork = 30

// appendVector appends the components of the vectors in a field to an empty slice. It appends none if the document lacks the field.
// It stops early, without an error, once the slice has more than room bytes.
func (s *source) appendVector(dst []float64, on schema.Source, f *schema.Field, room int) ([]float64, error) {
	if on == schema.JSON {
		dst, err := s.appendMatches(dst, f, room)
		return dst, s.incomplete(err)
	}
	blob, found := s.field(f.Path)
	if !found {
		return dst, nil
	}
	if len(blob) != f.Vector.Size() {
		return dst, fmt.Errorf("invalid vector: its blob has %d bytes, expected %d", len(blob), f.Vector.Size())
	}
	s.store.Spend(f.Vector.Dimensions)
	dst = f.Vector.Type.Decode(dst, blob)
	if i := slices.IndexFunc(dst, isNotFinite); i >= 0 {
		return dst, badComponent(f, i)
	}
	return dst, nil
}

func isNotFinite(n float64) bool { return !(math.Abs(n) <= math.MaxFloat64) }

func badComponent(f *schema.Field, i int) error {
	return fmt.Errorf("invalid vector element at index %d: expected a finite number of the type %s", i, f.Vector.Type)
}

// appendMatches is like appendVector for a JSON document. Each match of the path is a vector, or an array of vectors.
func (s *source) appendMatches(dst []float64, f *schema.Field, room int) (_ []float64, err error) {
	add := func(_ jsondoc.Step, v jsondoc.Value) bool {
		dst, err = s.appendArray(dst, f, v)
		return err == nil && 8*len(dst) <= room
	}
	f.JSONPath.Each(&s.json, func(_ []jsondoc.Step, v jsondoc.Value) bool {
		if v.Kind() == jsontext.Array && s.json.Child(v, jsondoc.Step{}).Kind() == jsontext.Array {
			return s.json.Each(v, 0, add)
		}
		return add(jsondoc.Step{}, v)
	})
	return dst, err
}

// appendArray appends the components of one vector, or none for a null.
func (s *source) appendArray(dst []float64, f *schema.Field, array jsondoc.Value) (_ []float64, err error) {
	dimensions, start := f.Vector.Dimensions, len(dst)
	switch kind := array.Kind(); {
	case kind == jsontext.Null:
		return dst, nil
	case kind != jsontext.Array:
		return dst, fmt.Errorf("invalid JSON type: a VECTOR field cannot hold the type %s", kind)
	}
	s.meter.Spend(componentWork * dimensions)
	dst = slices.Grow(dst, dimensions)
	complete := s.json.Each(array, 0, func(_ jsondoc.Step, v jsondoc.Value) bool {
		switch n := s.component(v, f.Vector.Type); {
		case len(dst)-start == dimensions:
		case isNotFinite(n):
			err = badComponent(f, len(dst)-start)
		default:
			dst = append(dst, n)
			return true
		}
		return false
	})
	if err == nil && (!complete || len(dst)-start < dimensions) {
		err = fmt.Errorf("invalid vector length: expected %d, got %d", dimensions, s.json.Len(array))
	}
	return dst, err
}

// component converts an element of a JSON array to the type t. The result is not finite if the type cannot hold the element.
func (s *source) component(v jsondoc.Value, t schema.NumberType) float64 {
	if n, exact, ok := shortDecimal(v); ok && (exact || t == schema.Float32 && !nearTie(n)) {
		return t.Round(n)
	}
	if !v.Kind().IsNumber() {
		return math.NaN()
	}
	return t.Round(s.number(v))
}

// powersOfTen lists the powers of ten that are exact in a float64.
var powersOfTen = [...]float64{
	1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22,
}

// shortDecimal reads a canonical JSON number of up to 18 digits without an exponent, as embeddings have them. ok is false for all other
// values. If exact is set, n is the nearest float64. Otherwise it may be up to two of them away.
func shortDecimal(text []byte) (n float64, exact, ok bool) {
	if len(text) == 0 || len(text) > len(powersOfTen)+len("-.") {
		return 0, false, false
	}
	sign := uint64(0)
	if text[0] == '-' {
		sign, text = 1<<63, text[1:]
	}
	var digits int64
	places := 0
	for i, c := range text {
		switch {
		case c-'0' < 10 && digits < 1e17:
			digits = 10*digits + int64(c-'0')
		case c == '.':
			places = len(text) - i - 1
		default:
			return 0, false, false
		}
	}
	if places >= len(powersOfTen) {
		return 0, false, false
	}
	return math.Float64frombits(sign | math.Float64bits(float64(digits)/powersOfTen[places])), digits <= 1<<53, true
}

// nearTie reports whether a number is so close to the middle between two float32 that an inexact shortDecimal may round the other way.
func nearTie(n float64) bool {
	const dropped, margin = 29, 4 // the bits that a float32 lacks
	return (math.Float64bits(n)-(1<<(dropped-1)-margin))%(1<<dropped) <= 2*margin
}
