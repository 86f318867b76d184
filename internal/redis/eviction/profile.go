package eviction

import (
	"cmp"
	"slices"
)

// Rank is higher for the key that is evicted first. Ranks of one Order are comparable between nodes. Their lowest timeBits are
// milliseconds, and grow while the key is not used.
type Rank uint64

// After returns the rank of a key that has not been used for some more milliseconds.
func (r Rank) After(milliseconds int64) Rank {
	return r + min(Rank(max(milliseconds, 0)), timeMask-r&timeMask)
}

// MaxRanks bounds the ranks of a Profile.
const MaxRanks = 32

// Profile tells how cold the keys of a node are.
type Profile struct {
	Keys int64
	// Ranks each stand for the same number of these keys, the highest first. Age is their age in milliseconds. The keys can only have
	// been used since, so an old profile makes its node look for keys to evict, which renews it.
	Ranks []Rank
	Age   int64
}

// Share returns which share of the coldest keys the first profile has, and which part of its keys they are. cold is the part of all keys
// that counts as coldest, from 0 to 1.
func Share(profiles []Profile, cold float64) (share, part float64) {
	type point struct {
		rank Rank
		keys float64
		own  bool
	}
	var points []point
	var all, taken, own float64
	for i, p := range profiles {
		for _, r := range p.Ranks {
			points = append(points, point{r.After(p.Age), float64(p.Keys) / float64(len(p.Ranks)), i == 0})
			all += float64(p.Keys) / float64(len(p.Ranks))
		}
	}
	slices.SortStableFunc(points, func(a, b point) int { return cmp.Compare(b.rank, a.rank) })
	for i, p := range points {
		if taken > 0 && taken >= cold*all && p.rank != points[i-1].rank {
			break
		}
		if taken += p.keys; p.own {
			own += p.keys
		}
	}
	if own == 0 {
		return 0, 0
	}
	return own / taken, own / float64(profiles[0].Keys)
}
