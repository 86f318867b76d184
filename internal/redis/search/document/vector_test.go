package document

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// checkComponent compares the result for a canonical value with that of strconv, in all types.
func checkComponent(t *testing.T, text []byte) {
	t.Helper()
	want, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		want = math.NaN()
	}
	var s source
	for kind := range schema.Uint8 + 1 {
		got, want := s.component(text, kind), kind.Round(want)
		if math.Float64bits(got) != math.Float64bits(want) && !(math.IsNaN(got) && math.IsNaN(want)) {
			t.Fatalf("%s as %s: got %v, want %v", text, kind, got, want)
		}
	}
}

// A vector in JSON would differ from the same one in a query, and so have a distance above 0.
func TestComponentsAreRoundedLikeStrconv(t *testing.T) {
	for range short.Choose(50_000, 10_000) {
		n := seed.Rand.NormFloat64() * math.Pow(10, float64(seed.Rand.IntN(12)-7))
		rounded := float32(n)
		tie := (float64(rounded) + float64(math.Nextafter32(rounded, 0))) / 2
		for _, f := range []float64{n, float64(rounded), math.Round(n), tie, math.Nextafter(tie, 0), math.Nextafter(tie, 2*tie)} {
			checkComponent(t, jsontext.AppendFloat(nil, f))
		}
	}
}

func FuzzComponent(f *testing.F) {
	f.Fuzz(func(t *testing.T, text string) {
		if canonical, err := jsontext.Parse([]byte(text), &jsontext.Meter{Left: jsontext.MaxWork}); err == nil {
			checkComponent(t, canonical)
		}
	})
}

func BenchmarkJSONVector(b *testing.B) {
	numbers := make([]string, 768)
	for i := range numbers {
		numbers[i] = strconv.FormatFloat(float64(float32(seed.Rand.NormFloat64()/30)), 'g', -1, 64)
	}
	x := newIndex(b, "ON JSON SCHEMA $.v VECTOR FLAT 6 TYPE FLOAT32 DIM 768 DISTANCE_METRIC L2")
	l := NewLoader(withJSON(b, `{"v":[`+strings.Join(numbers, ",")+`]}`), x)
	for b.Loop() {
		if _, err := l.Vector(testPlace, 0); err != nil {
			b.Fatal(err)
		}
		l.Close()
	}
}
