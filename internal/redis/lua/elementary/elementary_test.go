package elementary

import (
	"bufio"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write testdata/results.txt anew")

var functions = map[string]func(x, y float64) float64{
	"exp": unary(Exp), "log": unary(Log), "log10": unary(Log10), "sin": unary(Sin), "cos": unary(Cos), "tan": unary(Tan),
	"asin": unary(Asin), "acos": unary(Acos), "atan": unary(Atan), "sinh": unary(Sinh), "cosh": unary(Cosh), "tanh": unary(Tanh),
	"pow": Pow, "atan2": Atan2,
}

func unary(f func(float64) float64) func(x, y float64) float64 {
	return func(x, _ float64) float64 { return f(x) }
}

// unitsApart returns the difference of two numbers in units in the last place.
func unitsApart(a, b float64) float64 {
	if a == b && math.Signbit(a) == math.Signbit(b) || a != a && b != b {
		return 0
	}
	m := max(math.Abs(a), math.Abs(b))
	return math.Abs(a-b) / (math.Nextafter(m, math.Inf(1)) - m)
}

// Replicas with different processors must calculate the same bits. Each line of testdata/results.txt holds a function, its
// arguments, the result of the C library of GNU on x86-64, and the result here, which is at most one unit in the last
// place away.
func TestResultsAreTheSameEverywhere(t *testing.T) {
	const name = "testdata/results.txt"
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var out strings.Builder
	for lines := bufio.NewScanner(file); lines.Scan(); {
		words := strings.Fields(lines.Text())
		args := [2]float64{}
		for i, a := range strings.Split(words[1], ",") {
			if args[i], err = strconv.ParseFloat(a, 64); err != nil {
				t.Fatal(err)
			}
		}
		library, err := strconv.ParseFloat(strings.Replace(words[2], "-nan", "nan", 1), 64)
		if err != nil {
			t.Fatal(err)
		}
		got := functions[words[0]](args[0], args[1])
		text := strconv.FormatFloat(got, 'g', 17, 64)
		fmt.Fprintln(&out, words[0], words[1], words[2], text)
		if d := unitsApart(got, library); d > 1 {
			t.Errorf("%s(%s) = %v, want %v", words[0], words[1], got, library)
		}
		if !*update && (len(words) != 4 || words[3] != text) {
			t.Errorf("%s(%s) = %s on this processor", words[0], words[1], text)
		}
	}
	if *update {
		if err := os.WriteFile(name, []byte(out.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// Random arguments reach forgotten cases. The functions of package math may differ in the last bits.
func TestResultsAreRight(t *testing.T) {
	others := map[string]func(x, y float64) float64{
		"exp": unary(math.Exp), "log": unary(math.Log), "log10": unary(math.Log10), "sin": unary(math.Sin), "cos": unary(math.Cos),
		"tan": unary(math.Tan), "asin": unary(math.Asin), "acos": unary(math.Acos), "atan": unary(math.Atan),
		"sinh": unary(math.Sinh), "cosh": unary(math.Cosh), "tanh": unary(math.Tanh), "pow": math.Pow, "atan2": math.Atan2,
	}
	r := rand.New(rand.NewPCG(1, 2))
	between := func(low, high float64) float64 { return low + (high-low)*r.Float64() }
	for range 100_000 {
		x, y := between(-20, 20), between(-20, 20)
		switch r.IntN(3) {
		case 0:
			x = between(-1, 1)
		case 1:
			x = math.Exp(between(-20, 20))
		}
		for name, f := range functions {
			got, want := f(x, y), others[name](x, y)
			if math.Abs(got-want) > 1e-13*math.Abs(want)+1e-15 || (got != got) != (want != want) {
				t.Fatalf("%s(%v, %v) = %v, want %v", name, x, y, got, want)
			}
		}
	}
}

func BenchmarkPow(b *testing.B) {
	for b.Loop() {
		Pow(1.5, 12.3)
	}
}

func TestLog2(t *testing.T) {
	for n := -1074; n < 1024; n++ {
		if got := Log2(math.Ldexp(1, n)); got != float64(n) {
			t.Errorf("Log2(2^%d) = %v", n, got)
		}
	}
	if got := Log2(10); got != math.Ln10/math.Ln2 {
		t.Errorf("Log2(10) = %v", got)
	}
	if zero, negative := Log2(0), Log2(-1); !math.IsInf(zero, -1) || !math.IsNaN(negative) {
		t.Errorf("Log2(0) = %v, Log2(-1) = %v", zero, negative)
	}
}
