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

// NextRun begins a run after the runs that have files. Its number is at least the time, so it also exceeds those of the runs that a restore
// has undone, and that other copies still have.
func (r *Record) NextRun(present []Run, unixMilli uint64) Run {
	for _, run := range present {
		r.Run = max(r.Run, run.Number)
	}
	r.Run = max(r.Run+1, unixMilli)
	return Run{r.Run, r.Key.Digest}
}

// IsOverlaid reports whether an earlier copy, or one of another node, was put over the directory. Earlier runs are harmless: a backup by
// rsync without --delete collects them.
func (r *Record) IsOverlaid(present []Run) bool {
	return slices.ContainsFunc(present, func(run Run) bool { return run.Number > r.Run || run.Key != r.Key.Digest })
}
