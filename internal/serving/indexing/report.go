package indexing

import (
	"maps"
	"slices"
)

// Report describes the shards of a node.
type Report struct {
	// Bytes is their memory, and Limit is Config.Bytes.
	Bytes, Limit int64
	// Indexes are in the order of their names.
	Indexes []IndexReport
}

// IndexReport describes the shards of one index on a node.
type IndexReport struct {
	Name string
	// Documents counts the indexed keys in the tablets that the node leads, and Failures the keys there that could not be indexed. Both may
	// be slightly stale, and include expired keys.
	Documents, Failures int64
	// CountedSlots is the number of slots that these counts cover completely.
	CountedSlots int
	Bytes        int64
	// Replicas counts the shards, and Building the shards that lack slots. Built is the sum of the built fractions of all shards.
	Replicas, Building int
	Built              float64
	// UnfitLeaders and UnfitFollowers count the shards that do not fit into memory. Needs estimates their size in bytes.
	UnfitLeaders, UnfitFollowers int
	Needs                        int64
}

// Plus returns the sum of two reports, with the name of x.
func (x IndexReport) Plus(o IndexReport) IndexReport {
	return IndexReport{
		Name: x.Name, Documents: x.Documents + o.Documents, Failures: x.Failures + o.Failures, CountedSlots: x.CountedSlots + o.CountedSlots,
		Bytes: x.Bytes + o.Bytes, Replicas: x.Replicas + o.Replicas, Building: x.Building + o.Building, Built: x.Built + o.Built,
		UnfitLeaders: x.UnfitLeaders + o.UnfitLeaders, UnfitFollowers: x.UnfitFollowers + o.UnfitFollowers, Needs: x.Needs + o.Needs,
	}
}

// Sum returns the sum of some reports, without a name.
func Sum(indexes []IndexReport) (sum IndexReport) {
	for _, x := range indexes {
		sum = sum.Plus(x)
	}
	return sum
}

// Fitting returns the number of the shards that fit into memory.
func (x IndexReport) Fitting() int { return x.Replicas - x.UnfitLeaders - x.UnfitFollowers }

// Progress returns the built fraction of the shards that fit into memory, from 0 to 1.
func (x IndexReport) Progress() float64 {
	if x.Building == 0 {
		return 1
	}
	return x.Built / float64(max(x.Fitting(), 1))
}

// Report describes the shards.
func (s *Service) Report() Report {
	byName := map[string]*IndexReport{}
	for _, r := range s.indexed {
		for _, x := range r.indexes {
			name := x.definition.Name
			if byName[name] == nil {
				byName[name] = &IndexReport{Name: name}
			}
			r.describe(x, byName[name])
		}
	}
	report := Report{Bytes: s.memory.bytes, Limit: s.cfg.Bytes}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		report.Indexes = append(report.Indexes, *byName[name])
	}
	return report
}

// describe adds an index of the replica to a report.
func (r *Replica) describe(x *index, to *IndexReport) {
	if to.Bytes += x.bytes; x.former {
		return
	}
	leading := r.group.Leading()
	to.Replicas++
	to.Built += r.built(x)
	switch {
	case x.content == nil && leading:
		to.UnfitLeaders, to.Needs = to.UnfitLeaders+1, to.Needs+x.unfit.needs
	case x.content == nil:
		to.UnfitFollowers, to.Needs = to.UnfitFollowers+1, to.Needs+x.unfit.needs
	case r.lacksSlots(x):
		to.Building++
	}
	// A leader that has lost its majority may have a successor already, which counts the same documents.
	if !leading || x.view == nil || !r.service.node.HasMajority(r.group) {
		return
	}
	to.Documents += int64(x.view.Documents())
	to.Failures += int64(x.view.Failures())
	if !r.lacksSlots(x) {
		to.CountedSlots += int(r.slots.End - r.slots.First)
	}
}

// built estimates the fraction of the tablet that an index covers. It is 1 for an index that was once complete.
func (r *Replica) built(x *index) float64 {
	switch {
	case x.complete:
		return 1
	case r.walk != nil && slices.Contains(r.walk.indexes, x):
		return r.walk.done(r.slots)
	case x.content != nil && !r.lacksSlots(x):
		return 1
	}
	return 0
}
