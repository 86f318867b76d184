package resp

import (
	"math"
	"strconv"
	"testing"
)

// Short integers and whole scores take a shorter way. Replicas compare replies, so they must have the same digits.
func TestShortWaysGiveTheSameDigits(t *testing.T) {
	for n := int64(-1100); n <= 1100; n++ {
		if got, want := string(AppendInt(nil, n)), ":"+strconv.FormatInt(n, 10)+"\r\n"; got != want {
			t.Errorf("%q, want %q", got, want)
		}
		for _, f := range []float64{float64(n), float64(n) / 4, 1e15 + float64(n), -1e15 + float64(n), 9e16 + float64(n), math.Copysign(0, -1)} {
			if got, want := string(AppendDouble(nil, f)), ","+strconv.FormatFloat(f, 'f', -1, 64)+"\r\n"; got != want {
				t.Errorf("%q, want %q", got, want)
			}
		}
	}
}
