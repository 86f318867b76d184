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
			if got, want := string(AppendOldDouble(nil, f)), ","+strconv.FormatFloat(f, 'f', -1, 64)+"\r\n"; got != want {
				t.Errorf("%q, want %q", got, want)
			}
		}
	}
}

// These are the texts of Redis 8.8 on both sides of each bound at which its notation changes. Replicas compare them.
func TestNumbersHaveTheNotationOfRedis(t *testing.T) {
	for _, want := range []string{
		"0", "-0", "inf", "-inf", "nan", "-1.5", "111600025611468800", "4611686018427387904", "-4611686018427387904", "4611686018427389000",
		"1e+19", "12345678901230000000", "1.23456789012e+19", "1.7976931348623157e+308", "5e-324",
		"0.000001", "1e-7", "0.000012", "1.23e-5", "0.0012345678", "1.2345678e-4", "9999.1234567", "10000.123456", "1.00001234567e+4",
	} {
		f, err := strconv.ParseFloat(want, 64)
		if got := string(AppendNumber([]byte("0.e"), f)); got != "0.e"+want || err != nil {
			t.Errorf("%s, %v; want %s", got[3:], err, want)
		}
	}
}
