package store

import (
	"bytes"
	"math"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Pebble can keep long values in blob files, and only references to them in its tables. Compactions then copy the references instead of
// the values (ADR 67). This file decides which values are separated, package fileguard reads the files, and blob_rewrite.go frees their garbage.

const (
	// minSeparatedValue is the length of the shortest value that goes to a blob file.
	minSeparatedValue = 768
	// maxBlobDepth is the number of blob files over which the values of neighbouring keys may be spread. Beyond it, a compaction copies
	// the values to new files, in the order of their keys.
	maxBlobDepth = 100
)

// separation is the state of the blob files.
type separation struct {
	allowed    atomic.Bool // never becomes false again
	marksPlain atomic.Bool // likewise; see MarkPlainValues
	rewrites   blobRewrites
}

// SeparateValues makes all Writes so far durable, and then allows blob files. Releases before format 4 do not handle their damage, so
// one of those Writes must keep such a release from using the directory. A store that has blob files allows them from Open on.
func (s *Store) SeparateValues() error {
	if !s.reads.enter() {
		return kv.ErrClosed
	}
	defer s.reads.leave()
	if err := s.journal.Sync(s.journal.Last()); err != nil {
		return s.fail("sync", err)
	}
	s.separation.allowed.Store(true)
	return nil
}

// separates reports whether Pebble puts long values into blob files now. If not, its compactions move them back into tables.
func (s *Store) separates() bool {
	return s.separation.allowed.Load() && s.separation.rewrites.blockedBy.Load() == nil
}

// copiesValues reports whether a compaction may copy values out of blob files. That shortens scans, but takes as much room as the level
// into which checkpoints are merged.
func (s *Store) copiesValues() bool {
	return !s.separates() || s.space.room.spare() >= (checkpointsPerBaseLevel+checkpointsPerCompaction)*s.cfg.CheckpointBytes
}

// separationPolicy is called by Pebble for each flush and compaction, with its locks held.
func (s *Store) separationPolicy() pebble.ValueSeparationPolicy {
	depth := maxBlobDepth
	if !s.copiesValues() {
		depth = math.MaxInt32
	}
	return pebble.ValueSeparationPolicy{
		Enabled: s.separates(), MinimumSize: minSeparatedValue, MaxBlobReferenceDepth: depth, TargetGarbageRatio: s.allowedGarbage(),
	}
}

// spanPolicy tells Pebble how to store the values from the key start up to the key end, where it begins another table. The store's own
// keys and the vital ones keep their values in tables, because Open finds the files to mend by their ranges of keys.
func (s *Store) spanPolicy(start []byte) (policy pebble.SpanPolicy, end []byte, err error) {
	// The values that an open snapshot keeps would go to blocks of their own. These wait in memory for the end of their table, each
	// with 32 KiB however well it is compressed.
	policy = pebble.SpanPolicy{DisableValueSeparationBySuffix: true}
	if !s.separation.allowed.Load() {
		return policy, nil, nil
	}
	for _, r := range s.vitalRanges() {
		if bytes.Compare(start, r.Start) < 0 {
			return policy, r.Start, nil
		}
		if bytes.Compare(start, r.End) < 0 {
			policy.ValueStoragePolicy = pebble.ValueStorageLowReadLatency
			return policy, r.End, nil
		}
	}
	return policy, nil, nil
}
