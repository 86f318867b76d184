package overlay

import (
	"slices"
	"testing"
)

func TestBucketSetListsRangesInOrder(t *testing.T) {
	edges := []uint32{0, 1, 63, 64, 65, 1<<16 - 1, 1 << 16, 0x803fff, 0x804000, 0x90_0040, lastBucket}
	var s bucketSet
	var all []uint32
	for i, id := range edges {
		s.add(id)
		if i%4 == 1 {
			s.remove(id)
		} else {
			all = append(all, id)
		}
	}
	for _, first := range append(edges, 0x50_0123) {
		for _, last := range append(edges, ^uint32(0)) {
			var got []uint32
			s.each(first, last, func(id uint32) { got = append(got, id) })
			want := slices.DeleteFunc(slices.Clone(all), func(id uint32) bool { return id < first || id > last })
			if !slices.Equal(got, want) {
				t.Errorf("from %x to %x: %x, want %x", first, last, got, want)
			}
		}
	}
}
