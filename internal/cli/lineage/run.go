package lineage

import "slices"

// Run is the period from a start or a stop of a node to the next one. Each has a file with a name of its own.
//
// Users restore a volume by unpacking an archive over it. That replaces the files of Redis and the Record, but leaves the later files of
// the node's store, which then ignores the restore or mixes two states. The file of the later run stays too, and tells.
type Run struct {
	Number uint64
	// Key is the digest of the node's key.
	Key string
}

const (
	// maxEarlier bounds Record.Earlier.
	maxEarlier = 1000
	// runStep is the least distance between two runs. It leaves out the number of Suspected.
	runStep = 2
)

// Later returns a run that the record does not know. Its file tells the next start that a copy was put over the running node.
func (r *Record) Later() Run { return Run{r.Run + runStep, r.Key.Digest} }

// Suspected returns the run that release 0.7.0 has left in the place of Later. It proves nothing, because that release also took a new
// manifest of its own store for a copy.
func (r *Record) Suspected() Run { return Run{r.Run + 1, r.Key.Digest} }

// NextRun begins a run after the runs that have files. Its number is at least the time, so it differs from those of the runs that a restore
// has undone, and that other copies still have.
func (r *Record) NextRun(present []Run, unixMilli uint64) Run {
	earlier := append(slices.Clone(r.Earlier), r.Run)
	for _, run := range present {
		earlier = append(earlier, run.Number)
	}
	slices.Sort(earlier)
	earlier = slices.Compact(earlier)
	r.Earlier, r.Run = earlier[max(len(earlier)-maxEarlier, 0):], max(earlier[len(earlier)-1]+runStep, unixMilli)
	return Run{r.Run, r.Key.Digest}
}

// IsOverlaid reports whether a run has a file that is no part of the node's history. The runs that have led to the latest one are
// harmless: a backup by rsync without --delete collects them.
func (r *Record) IsOverlaid(present []Run) bool {
	return slices.ContainsFunc(present, func(run Run) bool {
		forgotten := len(r.Earlier) == maxEarlier && run.Number < r.Earlier[0]
		known := run.Number == r.Run || run == r.Suspected() || forgotten || slices.Contains(r.Earlier, run.Number)
		return run.Key != r.Key.Digest || !known
	})
}
