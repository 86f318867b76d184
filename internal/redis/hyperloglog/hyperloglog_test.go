package hyperloglog

import (
	"math"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

// The estimate is within 4 standard errors of the true number, at any size.
func TestCountIsNearTheTruth(t *testing.T) {
	var r Registers
	next := 10
	for n := 1; n <= 1_000_000; n++ {
		r.Add(strconv.AppendInt([]byte("element"), int64(n), 10))
		if n == next {
			if got := float64(r.Count()); math.Abs(got-float64(n)) > 4*0.0081*float64(n)+1 {
				t.Errorf("%d elements are estimated as %v", n, got)
			}
			next *= 10
		}
	}
}

// A stored value has the same registers, in the sparse and in the dense encoding.
func TestValuesComeBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var r, again Registers
		for i := range rapid.SampledFrom([]int{0, 1, 5, 300, 1500, 40_000}).Draw(t, "elements") {
			r.Add([]byte(strconv.Itoa(i)))
		}
		if rapid.Bool().Draw(t, "high value") {
			r[rapid.IntRange(0, count-1).Draw(t, "register")] = uint8(rapid.IntRange(1, longest).Draw(t, "value"))
		}
		b := r.Append([]byte("before"))[len("before"):]
		if err := again.Decode(b); err != nil || again != r {
			t.Fatalf("the registers differ after %d bytes: %v", len(b), err)
		}
		if len(b) > denseSize {
			t.Fatalf("%d bytes", len(b))
		}
	})
}

// Merged sets count like one set with all elements.
func TestMerge(t *testing.T) {
	var a, b, both Registers
	for i := range 5000 {
		e := []byte(strconv.Itoa(i))
		both.Add(e)
		if i%3 == 0 {
			a.Add(e)
		} else {
			b.Add(e)
		}
	}
	Value(b.Append(nil)).MergeInto(&a)
	if a != both {
		t.Error("the merged set is another one")
	}
}

// A client can store any string, so Decode must accept any.
func FuzzDecode(f *testing.F) {
	var r Registers
	f.Add(r.Append(nil))
	for i := range 5000 {
		r.Add([]byte(strconv.Itoa(i)))
		if i == 50 || i == 4999 {
			f.Add(r.Append(nil))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var r, again Registers
		if r.Decode(b) != nil {
			return
		}
		r.Count()
		if err := again.Decode(r.Append(nil)); err != nil || !slices.Equal(again[:], r[:]) {
			t.Fatalf("the registers differ: %v", err)
		}
	})
}

func TestEveryPairOfValuesIsDecodedAndMerged(t *testing.T) {
	var a, b, want, got Registers
	for i := range a {
		a[i], b[i] = uint8(i%64), uint8((i/64+i/4096)%64)
		want[i] = max(a[i], b[i])
	}
	if err := got.Decode(a.Append(nil)); err != nil || got != a {
		t.Fatalf("the registers do not come back: %v", err)
	}
	if Value(b.Append(nil)).MergeInto(&got); got != want {
		t.Error("a merged register is not the higher one")
	}
}
