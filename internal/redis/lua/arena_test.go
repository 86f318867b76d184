package lua

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

// The fast paths for integers must give the results of the general conversions, or replicas of different releases would diverge.
func TestIntegersAreConvertedLikeOtherNumbers(t *testing.T) {
	numbers := []float64{0, 0.5, 1 << 53, 1 << 63}
	random := rand.New(rand.NewPCG(1, 1))
	for e := range 20 {
		p := math.Pow10(e)
		numbers = append(numbers, p, p-1, p+1, math.Nextafter(p, 0), math.Floor(p*random.Float64()))
	}
	for _, n := range numbers {
		for digits := 1; digits <= 17; digits++ {
			for _, n := range []float64{n, -n} {
				want := strconv.FormatFloat(n, 'g', digits, 64)
				if got := string(AppendNumber(nil, n, digits)); got != want {
					t.Errorf("%v with %d digits is %s, want %s", n, digits, got, want)
				}
			}
		}
		text := "0" + strconv.FormatFloat(n, 'f', -1, 64)
		if got, ok := ParseNumber(text); !ok || got != n {
			t.Errorf("%s is parsed as %v, %t", text, got, ok)
		}
	}
}

// The global variables keep their memory for the next run. If that were a part of the arena, the next run's tables would overwrite them.
func TestGlobalsAreNotInTheArena(t *testing.T) {
	for range 5 {
		const text = `for i = 1, 40 do _G['g' .. i] = i end
			for i = 1, 200 do local t = {a = 1, b = 2} end
			local sum = 0 for i = 1, 40 do sum = sum + _G['g' .. i] end return sum`
		if v, _, err := runProgram(t, text, Limits{Steps: 1e6, Bytes: 1e6}); err != nil || v.Number() != 820 {
			t.Fatalf("the global variables are overwritten: %v, %v", v.Number(), err)
		}
	}
}
