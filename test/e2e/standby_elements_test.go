package e2e

import (
	"fmt"
	"strconv"
	"testing"
	"time"
)

// A change of a large sorted set costs a standby a few commands. A follower that was killed misses none.
func TestAStandbyGetsOnlyChangedElements(t *testing.T) {
	t.Parallel()
	const members = 5000
	ctx := within(t, 2*time.Minute, "the changes of a sorted set")
	source, spare := newSite(t), newSite(t)
	must(t, source.db.Eval(ctx, "for i = 1, ARGV[1] do redis.call('ZADD', KEYS[1], i, i) end return 1", []string{"board"}, members).Err())
	source.archive(ctx, t)
	commands := func() int {
		n, err := strconv.Atoi(spare.db.InfoMap(ctx, "stats").Item("Stats", "total_commands_processed"))
		must(t, err)
		return n
	}
	awaitEqual := func() (reads int) {
		t.Helper()
		content := func(s site) string { return fmt.Sprint(s.db.ZRangeWithScores(ctx, "board", 0, -1).Result()) }
		want := content(source)
		until(ctx, t, func() bool { reads++; return content(spare) == want }, func() string { return "the standby has other members" })
		return reads
	}
	f := spare.startFollower(ctx, t, source)
	before := commands()
	source.do(ctx, t, "ZINCRBY board 0.5 2500", "ZPOPMIN board 2", "ZREM board 77")
	reads := awaitEqual()
	if n := commands() - before - reads; n > members/2 {
		t.Errorf("the standby has executed %d commands", n)
	}
	must(t, f.Process.Kill())
	_ = f.Wait() // it was killed
	source.do(ctx, t, "ZINCRBY board 0.25 1000")
	spare.startFollower(ctx, t, source)
	source.do(ctx, t, "ZINCRBY board 0.25 2000")
	awaitEqual()
}
