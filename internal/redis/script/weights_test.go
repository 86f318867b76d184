package script_test

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/script"
)

// A turn of ipairs takes as long as a dozen instructions. Format 1 counts it as before, because replicas of that release do.
func TestWeightedStepsFollowTheTime(t *testing.T) {
	for body, extra := range map[string]int64{
		"local x = i + 1":                  0,
		"bit.band(i, 3)":                   6,
		"for _ in next, one do end":        2 * 2,
		"for _ in step, one, 0 do end":     2 * 8,
		"local x = computed.missing_field": 8,
	} {
		steps := func(turns string, weighted bool) int64 {
			p, err := script.Compile([]byte("local one, computed = {1}, setmetatable({}, {__index = function() end}) local step = ipairs(one) " +
				"for i = 1, " + turns + " do " + body + " end"))
			if err != nil {
				t.Fatal(err)
			}
			r := &script.Run{Limits: script.DefaultLimits, Host: noCommands{}}
			r.Limits.Weighted = weighted
			if reply, err := r.Execute(p, nil); err != nil || reply[0] == '-' {
				t.Fatalf("%s: %s, %v", body, reply, err)
			}
			return r.Steps
		}
		if got := (steps("2", true) - steps("1", true)) - (steps("2", false) - steps("1", false)); got != extra {
			t.Errorf("%s: %d more steps, want %d", body, got, extra)
		}
	}
}
