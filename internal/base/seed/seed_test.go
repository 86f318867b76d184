package seed

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// A property test sees the same cases in every run. A version of rapid that ignores the flag would bring luck back.
func TestRapidRepeatsItsCases(t *testing.T) {
	cases := func() (drawn []uint64) {
		rapid.Check(t, func(t *rapid.T) { drawn = append(drawn, rapid.Uint64().Draw(t, "n")) })
		return drawn
	}
	if first, second := cases(), cases(); !slices.Equal(first, second) {
		t.Errorf("two runs drew\n%v\n%v", first, second)
	}
}
