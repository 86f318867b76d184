package command_test

import (
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command/memview"
)

// A stored search keeps the scores of its source, also those with a fraction, which ZADD or STOREDIST may have written.
func TestAStoredSearchOfPlacesKeepsScores(t *testing.T) {
	for rules, want := range map[format.Number]string{format.Oldest: ",10\r\n", format.Number(2): ",10.5\r\n"} {
		for _, search := range []string{"georadiusbymember from a 1 km store to", "geosearchstore to from frommember a byradius 1 km"} {
			v := &memview.View{Rules: rules}
			run(v, split(t, "zadd from 10.5 a"))
			run(v, split(t, search))
			if got := run(v, split(t, "zscore to a")); got != want {
				t.Errorf("%s in format %d: the score is %q, want %q", search, rules, got, want)
			}
		}
	}
}

func TestCountChoosesAmongEqualPlacesByTheFormat(t *testing.T) {
	for rules, want := range map[format.Number]string{format.Number(2): "a", format.TiedPlaces.Since: "d"} {
		v := &memview.View{Rules: rules}
		run(v, split(t, "zadd from 10 a 10 b 10 c 10 d 10 e 10 f 10 g"))
		run(v, split(t, "geosearchstore to from frommember a byradius 1 km count 1"))
		if got := run(v, split(t, "zscore to "+want)); got != ",10\r\n" {
			t.Errorf("format %d stores %q, want %s", rules, run(v, split(t, "zrange to 0 -1")), want)
		}
	}
}
