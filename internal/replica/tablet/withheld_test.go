package tablet

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// A learner catches up only now and then, so its promotion is tried rarely. Meanwhile the withheld changes grow.
func TestRareTriesEndTheWaitForACheckpoint(t *testing.T) {
	for _, c := range []struct {
		pause       time.Duration
		checkpoints uint64 // during the pause
		holds       bool
	}{{2 * time.Second, 0, true}, {2 * time.Second, 1, false}, {checkpointPatience, 0, false}, {time.Hour, 0, false}} {
		withheld, ended, asked := int64(200<<10), uint64(7), 0
		cfg := Config{Withheld: func(uint32) (int64, uint64) { return withheld, ended }, CheckpointSoon: func() { asked++ }}
		var w checkpointWait
		if !w.holds(&cfg, time.Minute) {
			t.Fatal("the first try does not wait")
		}
		withheld, ended = 500<<10, ended+c.checkpoints
		if holds := w.holds(&cfg, time.Minute+c.pause); holds != c.holds || asked != 1 {
			t.Errorf("after %v and %d checkpoints, the change waits: %v; %d were asked for", c.pause, c.checkpoints, holds, asked)
		}
	}
}

func TestALongCopyTakesFewCheckpoints(t *testing.T) {
	for _, c := range []struct {
		size, perSecond int64
		want            int
	}{{1 << 20, 200 << 10, 30}, {1 << 30, 200 << 10, 1}, {1 << 40, 200 << 10, 1}, {1 << 40, 5 << 20, 30}} {
		withheld, asked := int64(0), 0
		cfg := Config{Withheld: func(uint32) (int64, uint64) { return withheld, 0 }, CheckpointSoon: func() { withheld, asked = 0, asked+1 }}
		var w checkpointWait
		for second := range time.Duration(30) {
			withheld += c.perSecond
			w.prepare(&cfg, &Descriptor{Replicas: []Replica{{Role: Learner}}}, c.size, second*time.Second)
		}
		if asked != c.want {
			t.Errorf("%d bytes, and %d more each second: %d checkpoints in 30 s, want %d", c.size, c.perSecond, asked, c.want)
		}
	}
}

// The checkpoints for a promotion, and the compactions after them, do not slow down the whole copy of a large tablet.
func TestCheckpointsBeginNearTheEndOfACopy(t *testing.T) {
	for left, want := range map[uint64]bool{8 << 30: false, copyEnd: true, 0: true} {
		asked := false
		cfg := Config{
			Withheld: func(uint32) (int64, uint64) { return 2 * maxWithheld, 0 }, CheckpointSoon: func() { asked = true },
			CopyLeft: func(ident.NodeID) uint64 { return left },
		}
		new(checkpointWait).prepare(&cfg, &Descriptor{Replicas: []Replica{{Role: Learner}}}, 8<<30, time.Second)
		if asked != want {
			t.Errorf("%d bytes before the end, a checkpoint begins: %v", left, asked)
		}
	}
}
