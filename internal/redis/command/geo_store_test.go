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
