package statemachine

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
)

// INCRBY fails on a whole number that a script has stored with an exponent. But replicas of an older release store and answer that, so
// all must until the format is raised.
func TestNumbersHaveTheNotationOfTheirFormat(t *testing.T) {
	const large, old = "111600025611468800", "1.116000256114688e+17"
	for _, step := range []struct{ command, before, after string }{
		{"zscore z m", old, large},
		{"zmscore z m", old, large},
		{"zincrby z 0 m", old, large},
		{"zrank z m withscore", old, large},
		{"zrange z 0 -1 withscores", old, large},
		{"zrandmember z 1 withscores", old, large},
		{"zrandmember z -1 withscores", old, large},
		{"zscan z 0", old, large},
		{"zmpop 1 z max", old, large},
		{"bzpopmax z 1", old, large},
		{"zincrby z 0.00001 small", "1e-05", "0.00001"},
		{"json.resp j", old, large},
		{"eval return{double=" + large + "} 0", old, large},
		{"eval redis.call('set','k'," + large + ")return(redis.call('get','k')) 0", old, large},
		{"eval redis.call('set','k',0.1)return(redis.call('get','k')) 0", "\n0.10000000000000001", "\n0.1"},
		{"eval redis.call('set','k',-1/math.huge)return(redis.call('get','k')) 0", "\n-0", "\n0"},
	} {
		for f, want := range map[format.Number]string{format.WholeNumbers.Since - 1: step.before, format.WholeNumbers.Since: step.after} {
			c := newCarts(t)
			c.state.raised = f
			c.resume()
			c.submit(line("zadd z "+large+" m"), line("json.set j $ "+old))
			if got := string(c.submit(line(step.command)).Replies[0]); !strings.Contains(got, want+"\r\n") {
				t.Errorf("%s in format %d: %q, want %q", step.command, f, got, want)
			}
		}
	}
}
