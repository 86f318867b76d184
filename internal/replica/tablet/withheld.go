package tablet

import (
	"slices"
	"time"
)

// A change of the members is no derived entry. So the store first writes all changes that it withholds for the tablet to the journal, and
// all clients of the node wait for that: up to seconds. A checkpoint writes them in the background, so the leader waits for one. It cannot
// wait for those of the others, so all replicas take them often while a learner is to be promoted.

const (
	// fewWithheld is the size in bytes up to which withheld changes delay clients about as much as a sync.
	fewWithheld = 128 << 10
	// checkpointPatience bounds the wait for a checkpoint.
	checkpointPatience = 30 * time.Second
	// afterCheckpoint is how long the steps of a change go on without another one.
	afterCheckpoint = time.Second
	// learnerCheckpoints is the least time between the checkpoints that a replica asks for while its tablet has a learner.
	learnerCheckpoints = time.Second
	// The copy of a large tablet takes long, and every few checkpoints cost a compaction, however small they are. So one withheldShare of
	// its size may stay withheld, up to maxWithheld.
	withheldShare, maxWithheld = 256, 4 << 20
	// copyEnd is the rest of a copy from which on the replicas prepare. It takes several seconds, as the first checkpoint may.
	copyEnd = 512 << 20
)

// checkpointWait is a replica's part in the checkpoints before a change of the members.
type checkpointWait struct {
	// waiting is set from the leader's request for a checkpoint until the change, however rarely that can be tried. since is the time of
	// the request, and before the number of checkpoints that had ended by then.
	waiting bool
	since   time.Duration
	before  uint64

	clearUntil, prepareAt time.Duration
}

// holds reports whether a change of the members has to wait.
func (w *checkpointWait) holds(cfg *Config, now time.Duration) bool {
	if cfg.Withheld == nil || now < w.clearUntil {
		return false
	}
	withheld, ended := cfg.Withheld(cfg.Tablet)
	switch {
	case withheld <= fewWithheld, w.waiting && (ended > w.before || now >= w.since+checkpointPatience):
		w.waiting, w.clearUntil = false, now+afterCheckpoint
	case !w.waiting:
		w.waiting, w.since, w.before = true, now, ended
		cfg.CheckpointSoon()
	}
	return w.waiting
}

// prepare keeps the withheld changes few while a learner may soon be promoted. size is that of its data.
func (w *checkpointWait) prepare(cfg *Config, d *Descriptor, size int64, now time.Duration) {
	soon := func(r Replica) bool {
		return r.Role == Learner && (cfg.CopyLeft == nil || cfg.CopyLeft(r.Node) <= copyEnd)
	}
	if cfg.Withheld == nil || now < w.prepareAt || !slices.ContainsFunc(d.Replicas, soon) {
		return
	}
	if withheld, _ := cfg.Withheld(cfg.Tablet); withheld > min(max(size/withheldShare, fewWithheld), maxWithheld) {
		w.prepareAt = now + learnerCheckpoints
		cfg.CheckpointSoon()
	}
}
