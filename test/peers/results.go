package main

import "slices"

// results collects the measurements of all rounds.
type results struct {
	of map[string]map[load][]measurement
}

func newResults() *results { return &results{of: map[string]map[load][]measurement{}} }

func (r *results) add(name string, l load, m measurement) {
	if r.of[name] == nil {
		r.of[name] = map[load][]measurement{}
	}
	r.of[name][l] = append(r.of[name][l], m)
}

// median returns the measurement with the median throughput.
func (r *results) median(name string, l load) (measurement, bool) {
	all := slices.Clone(r.of[name][l])
	if len(all) == 0 {
		return measurement{}, false
	}
	slices.SortFunc(all, func(a, b measurement) int { return int(a.perSecond - b.perSecond) })
	return all[len(all)/2], true
}

// share returns the median throughput of one system as a share of that of another. ok is false if one was not measured.
func (r *results) share(ours, theirs string, l load) (share float64, ok bool) {
	our, ok1 := r.median(ours, l)
	their, ok2 := r.median(theirs, l)
	return our.perSecond / their.perSecond, ok1 && ok2
}
