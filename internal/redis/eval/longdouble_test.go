package eval

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"
)

// INCRBYFLOAT stores its result as text, so replicas of all releases must read and round numbers alike.
func FuzzLongDoubleDigits(f *testing.F) {
	for seed := range uint64(20) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		for range 500 {
			mantissa := []uint64{random.Uint64(), random.Uint64N(64), ^random.Uint64N(64)}[random.IntN(3)] // the others give ties and carries
			x := new(big.Float).SetUint64(mantissa)
			x.SetMantExp(x, 5-random.IntN(100))
			if random.IntN(2) == 0 {
				x.Neg(x)
			}
			if got, want := string(appendDecimals(nil, x)), x.Text('f', 17); got != want {
				t.Fatalf("%s: got %s, want %s", x.Text('p', 0), got, want)
			}
			text := fmt.Sprint(mantissa, ".", random.Uint64()>>random.IntN(65))
			exact, _ := new(big.Rat).SetString(text)
			if got, ok := ParseLongDouble([]byte(text)); !ok || got.Cmp(new(big.Float).SetPrec(mantissaBits).SetRat(exact)) != 0 {
				t.Fatalf("%s is read as %v", text, got)
			}
		}
	})
}
