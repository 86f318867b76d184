package family

import "time"

const (
	// window is the number of intervals that decide about a proposal.
	window = 5
	// answerAfter is the number of intervals for which a node watches a prefix that others propose, before it reports on it.
	answerAfter = 2
	// A node proposes a family from nodeRate commands a second, so that the clients of one may be spread over several nodes.
	// It needs leastSamples to tell whether one key occurs in most commands.
	nodeRate     = 2
	leastSamples = 16
	// tableSize bounds the keys that a candidate counts.
	tableSize = 32
)

// candidate counts the commands on one prefix.
type candidate struct {
	intervals [window]counts // the current one first
	age       int            // in intervals
	asked     bool           // the cluster wants a report on it
	// samples counts the spanning samples, and keys in how many of them the most frequent keys have occurred. A new key replaces the
	// rarest one and begins at 1, so no count is too high. All counts are halved after each window.
	samples uint32
	keys    [tableSize]keyCount
	next    int // where the search for the rarest key begins
}

// counts are the commands of an interval.
type counts struct {
	took          time.Duration
	spanning, all uint32
	seen          bool // there was a sample, perhaps a pipeline whose keys did not recur
	tied          bool // see Proposal.Tied
}

type keyCount struct{ hash, count uint32 }

// add counts a spanning sample with these keys, which stands for weight commands.
func (c *candidate) add(keys []uint32, weight uint32) {
	c.countKeys(keys)
	c.intervals[0].spanning += weight
}

// addPipeline is like add if all keys have occurred before.
func (c *candidate) addPipeline(keys []uint32, weight uint32) {
	if c.countKeys(keys) {
		c.intervals[0].spanning += weight
	}
}

// countKeys counts the keys of a sample, and reports whether all were known.
func (c *candidate) countKeys(keys []uint32) (known bool) {
	c.samples++
	c.intervals[0].seen, known = true, true
	for _, hash := range keys {
		k := c.find(hash)
		if k.hash != hash || k.count == 0 {
			*k, known = keyCount{hash: hash}, false
		}
		k.count++
	}
	return known
}

// find returns the count of a key, or else the lowest one.
func (c *candidate) find(hash uint32) *keyCount {
	c.next++
	rarest := &c.keys[c.next%tableSize]
	for i := range c.keys {
		k := &c.keys[i]
		if k.hash == hash {
			return k
		}
		if k.count < rarest.count {
			rarest = k
		}
	}
	return rarest
}

// endInterval begins the next interval. It returns the counts of the prefix, and whether they are worth a report.
func (c *candidate) endInterval(took time.Duration) (p Proposal, report bool) {
	c.intervals[0].took = took
	c.age++
	p = c.proposal()
	copy(c.intervals[1:], c.intervals[:])
	c.intervals[0] = counts{}
	if c.age%window == 0 && c.samples >= 2*leastSamples {
		c.samples /= 2
		for i := range c.keys {
			c.keys[i].count /= 2
		}
	}
	return p, p.Rate > 0 || c.asked && c.age >= answerAfter
}

func (c *candidate) proposal() (p Proposal) {
	var took time.Duration
	var spanning, all, most uint64
	idle := 0
	for _, n := range c.intervals {
		took, spanning, all = took+n.took, spanning+uint64(n.spanning), all+uint64(n.all)
		p.Tied = p.Tied || n.tied
		if n.spanning == 0 {
			idle++
		}
	}
	for _, k := range c.keys {
		most = max(most, uint64(k.count))
	}
	rate := spanning * uint64(time.Second) / uint64(took)
	if c.age >= window && idle <= 1 && rate >= nodeRate && 10*spanning >= all && c.samples >= leastSamples && 2*most > uint64(c.samples) {
		p.Rate = rate
	}
	p.All = all * uint64(time.Second) / uint64(took)
	return p
}

// quiet reports whether the last two intervals had no sample, and nobody asks for it.
func (c *candidate) quiet() bool { return !c.asked && !c.intervals[1].seen && !c.intervals[2].seen }
