package dryrun

import (
	"bytes"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

func commandOf(line string) *request.Command {
	c := request.NewCommand(bytes.Fields([]byte(line))...)
	return &c
}

// Writes that do change something lose about a hundredth to their dry runs, however long these are. Other scripts keep theirs.
func TestWastedRunsAreRare(t *testing.T) {
	for _, work := range []time.Duration{time.Microsecond, 3 * time.Millisecond} {
		var b budget
		var wasted time.Duration
		const total = 10 * time.Second
		busy, idle := commandOf("EVALSHA 1 0"), commandOf("EVALSHA 2 0")
		for now := time.Hour; now < time.Hour+total; now += max(work, 50*time.Microsecond) {
			if b.allows(busy, now) {
				b.charge(busy, int(work), now)
				wasted += work
			}
			if !b.allows(idle, now) {
				t.Fatal("a busy script takes the dry runs of another one")
			}
		}
		if wasted == 0 || wasted > total/90 {
			t.Errorf("runs of %v waste %v in %v", work, wasted, total)
		}
	}
}

// The clients of a contended lock keep their dry runs, although some of them get the lock.
func TestSomeChangesEndNoDryRuns(t *testing.T) {
	var b budget
	lock := commandOf("SET lock me NX")
	for i := range 1000 {
		now := time.Hour + time.Duration(i)*time.Microsecond
		switch {
		case !b.allows(lock, now):
			t.Fatalf("attempt %d has no dry run", i)
		case i%2 == 0:
			b.charge(lock, 1000, now)
		default:
			b.reward(lock)
		}
	}
}
