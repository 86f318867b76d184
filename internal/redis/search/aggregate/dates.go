package aggregate

import (
	"math"
	"time"
)

// A timestamp counts the seconds since 1970, and all dates are in UTC.

const (
	// maxTimestamp is the largest timestamp with a date. Beyond it, a float64 lacks some seconds.
	maxTimestamp = 1 << 53
	// dateWork is the work of finding a part of a date.
	dateWork = 4
)

func toTime(b *budget, v Value) (t time.Time, ok bool) {
	n, ok := toNumber(b, v)
	if inRange := math.Abs(n) <= maxTimestamp; !ok || !inRange {
		return t, false
	}
	return time.Unix(int64(n), 0).UTC(), b.spend(dateWork)
}

// ofDate returns a function of a timestamp. As in Redis, it gives null for a time before 1970, and for a value that is no number.
func ofDate[N ~int | ~int64](name string, f func(time.Time) N) *function {
	return &function{name: name, least: 1, most: 1, call: func(b *budget, args arguments) Value {
		t, ok := toTime(b, args[0])
		if !ok || t.Unix() < 0 {
			return Null()
		}
		return Number(float64(f(t)))
	}}
}

// startOf returns a function that rounds a time down to a multiple of some seconds.
func startOf(seconds int64) func(time.Time) int64 {
	return func(t time.Time) int64 { return t.Unix() - t.Unix()%seconds }
}

func startOfMonth(t time.Time) int64 {
	return time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC).Unix()
}
