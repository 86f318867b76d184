package config

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/eviction"
)

// --maxmemory accepts the same forms as other sizes, with the units of CONFIG SET.
func TestMaxMemoryHasTheUnitsOfRedis(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "0mb": 0, "7b": 7, "2k": 2000, "2KB": 2048, "3Mi": 3 << 20, "1g": 1e9, "1GiB": 1 << 30,
		"1.5gb": 3 << 29, "1.5G": 15e8, "512 MB": 512 << 20, "2tb": 2 << 40,
	} {
		if got, ok := ParseMaxMemory(text); !ok || got != want {
			t.Errorf("%s: got %d, %t, want %d", text, got, ok, want)
		}
		if got, ok := eviction.ParseLimit(text); ok && int64(got) != want {
			t.Errorf("%s is %d for CONFIG SET, want %d", text, got, want)
		}
	}
	for _, text := range []string{"", "gb", "-1", "1.5", "1,5gb", "0.0001kb", "75%", "9007199254740992kb"} {
		if got, ok := ParseMaxMemory(text); ok {
			t.Errorf("%q is accepted as %d", text, got)
		}
	}
}
