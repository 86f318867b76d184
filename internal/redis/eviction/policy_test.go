package eviction

import (
	"math"
	"strconv"
	"testing"
)

func TestLimitsHaveTheUnitsOfRedis(t *testing.T) {
	for text, want := range map[string]uint64{"0": 0, "7b": 7, "2k": 2000, "2KB": 2048, "1g": 1e9, "1Gi": 1 << 30, "3MiB": 3 << 20} {
		if got, ok := ParseLimit(text); !ok || got != want {
			t.Errorf("%s: got %d, %t, want %d", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "mb", "-1", "1.5gb", "1 gb", "1bk", "9007199254740992kb"} {
		if got, ok := ParseLimit(text); ok {
			t.Errorf("%q is accepted as %d", text, got)
		}
	}
}

// The registry stores a limit as its number of bytes, and the core reads that as an int64.
func FuzzParseLimit(f *testing.F) {
	f.Fuzz(func(t *testing.T, text string) {
		n, _ := ParseLimit(text)
		if again, ok := ParseLimit(strconv.FormatUint(n, 10)); n > math.MaxInt64 || !ok || again != n {
			t.Errorf("%q gives %d, and that gives %d, %t", text, n, again, ok)
		}
	})
}

func TestSettingsOfParameters(t *testing.T) {
	defaults := Settings{Samples: 5, LogFactor: 10, DecayMinutes: 1}
	if got := SettingsOf(map[string]string{"maxmemory-policy": "of-a-later-version", "maxmemory-samples": "0", "lfu-log-factor": "x"}); got != defaults {
		t.Errorf("invalid parameters give %+v", got)
	}
	got := SettingsOf(map[string]string{"maxmemory-policy": "volatile-lfu", "maxmemory-samples": "10", "lfu-log-factor": "0", "lfu-decay-time": "0"})
	if want := (Settings{Policy: Policy{LeastFrequent, true}, Samples: 10}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
