package statemachine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/eviction"
)

// An entry that fits into no message would keep all later writes of its tablet waiting.
func TestAnEntryListsBoundedBytesOfKeys(t *testing.T) {
	const keys, keySize = 320, 64 << 10
	f := newFormatTablet()
	for i := range keys {
		if _, err := f.apply(Write, commandOf(fmt.Sprint("set {a}", strings.Repeat("k", keySize), i, " v px 1"))); err != nil {
			t.Fatal(err)
		}
	}
	r := ReadContext{State: f.store, Time: someTime + 1, Sizes: &f.state.Sizes}
	if _, err := f.applier.FindExpired(&r, 1); err != nil { // reads the schedule, which an eviction needs
		t.Fatal(err)
	}
	for name, find := range map[string]func() (KeyList, error){
		"expired": func() (KeyList, error) { return f.applier.FindExpired(&r, keys) },
		"soonest": func() (KeyList, error) { return f.applier.FindSoonest(&r, keys, 1<<30) },
	} {
		found, err := find()
		if size := found.Len() * keySize; err != nil || size < maxListedBytes/2 || size > maxListedBytes+16*keySize {
			t.Errorf("the %s keys have %d bytes, want about %d; error %v", name, size, maxListedBytes, err)
		}
	}
	// A sample has a lower bound of its own.
	found := sampleKeys(t, new(eviction.Pool), &r, "allkeys-random", keys)
	if size := found.Len() * keySize; size == 0 || size > maxListedBytes {
		t.Errorf("the random keys have %d bytes, want up to %d", size, maxListedBytes)
	}
}
