package duration

import (
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "1500ms": 1500 * time.Millisecond, "-5s": -5 * time.Second, "7d": 7 * day, "1.5d": 36 * time.Hour, "1d12h30m": 36*time.Hour + 30*time.Minute,
		"2w": 14 * day, "1w1d": 8 * day, "5 m": 5 * time.Minute, " 1d 12h ": 36 * time.Hour, "106751d": 106751 * day,
	} {
		if got, err := Parse(text); err != nil || got != want {
			t.Errorf("Parse(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "5", "d", "1d5", "1d-5h", "1h1d", "1 5m", "1,5h", "106752d", "106751d24h", "99999999999999999999w", "5M"} {
		if got, err := Parse(text); err == nil {
			t.Errorf("Parse(%q) = %v, want an error", text, got)
		}
	}
}

// Whatever time.ParseDuration accepts keeps its meaning, and a number of days never overflows.
func FuzzParse(f *testing.F) {
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Parse(text)
		if want, refused := time.ParseDuration(text); refused == nil && (err != nil || got != want) {
			t.Fatalf("Parse(%q) = %v, %v; want %v", text, got, err, want)
		}
		if longUnit.MatchString(text) && got < 0 {
			t.Fatalf("Parse(%q) = %v", text, got)
		}
	})
}
