package stream_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
)

// With ~, trimming ends after as many unacknowledged entries as it may delete, or after 1,000. The exact form steps over all of them.
func TestTrimmingStepsOverFewPendingEntries(t *testing.T) {
	for _, c := range []struct {
		pending int
		options string
		deleted int
	}{
		{999, "~ 0 limit 1", 1},
		{1000, "~ 0 limit 1", 0},
		{1000, "~ 0 limit 1001", 1},
		{1000, "~ 0", 1},
		{10_000, "~ 0", 0},
		{10_000, "~ 0 limit 0", 1},
		{10_000, "0", 1},
	} {
		v := &memview.View{}
		do := func(line string, a ...any) string {
			args := bytes.Fields(fmt.Appendf(nil, line, a...))
			return string(command.Evaluate(v, command.Resolve(args), args, nil))
		}
		for i := range c.pending + 1 {
			do("xadd s %d f v", i+1)
		}
		do("xgroup create s g 0")
		do("xreadgroup group g c streams s >")
		do("xack s g %d", c.pending+1)
		if got := do("xtrim s acked maxlen %s", c.options); got != fmt.Sprintf(":%d\r\n", c.deleted) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
