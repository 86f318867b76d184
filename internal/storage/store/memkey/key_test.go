package memkey

import (
	"cmp"
	"slices"
	"testing"
)

// Scans visit the buckets in their order, also those of keys that are shorter than a bucket's name.
func TestBucketsHaveTheOrderOfTheirKeys(t *testing.T) {
	keys := []string{"", "\x00", "a", "a\x00\x00", "a\x00\x00z", "a\x00\x01", "a\xff", "b", "\xff\xff\xff\xff"}
	if !slices.IsSortedFunc(keys, func(a, b string) int { return cmp.Compare(Bucket(a), Bucket([]byte(b))) }) {
		t.Error("a key has a higher bucket than a later one")
	}
}

// A deleted range hides its lower bound, and not its upper one.
func TestWithin(t *testing.T) {
	ranges := []Range{{Lower: "b", Upper: "d"}, {Lower: "d", Upper: "e"}, {Lower: "g", Upper: "h"}}
	for key, want := range map[string]bool{"a": false, "b": true, "cz": true, "d": true, "e": false, "g": true, "h": false} {
		if Within(ranges, key) != want {
			t.Errorf("%q is within the ranges: %t", key, !want)
		}
	}
}
