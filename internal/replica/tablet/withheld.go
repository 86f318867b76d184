package tablet

import "time"

// A change of the members is no derived entry. So the store first writes all changes that it withholds for the tablet to the journal, and
// all clients of the node wait for that: up to seconds. A checkpoint writes them in the background, so the leader waits for one.

const (
	// fewWithheld is the size in bytes up to which withheld changes delay clients about as much as a sync.
	fewWithheld = 128 << 10
	// checkpointPatience bounds the wait for a checkpoint.
	checkpointPatience = 30 * time.Second
	// afterCheckpoint is how long the steps of a change go on without another one.
	afterCheckpoint = time.Second
)

// checkpointWait is a leader's wait for a checkpoint.
type checkpointWait struct {
	withheld    int64 // at the latest look during the wait; 0 if there is none
	since, seen time.Duration
	clearUntil  time.Duration
}

// holds reports whether a change of the members has to wait. While clients write, the withheld changes never vanish. But only the end of a
// checkpoint makes them fewer.
func (w *checkpointWait) holds(cfg *Config, now time.Duration) bool {
	if cfg.Withheld == nil || now < w.clearUntil {
		return false
	}
	withheld, waiting := cfg.Withheld(cfg.Tablet), w.withheld > 0 && now < w.seen+checkpointPatience
	switch {
	case withheld <= fewWithheld, waiting && (withheld < w.withheld || now >= w.since+checkpointPatience):
		*w = checkpointWait{clearUntil: now + afterCheckpoint}
		return false
	case !waiting:
		w.since = now
		cfg.CheckpointSoon()
	}
	w.withheld, w.seen = withheld, now
	return true
}
