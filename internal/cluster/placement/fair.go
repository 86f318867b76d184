package placement

// A node's fair share of the replicas is in proportion to its tokens, as far as that is possible: a node cannot have two
// replicas of a tablet, and each tablet has replicas in as many zones as possible. So the only node of a zone may have to
// hold more than the others.
//
// All nodes must compute the same shares. So no multiplication here may be fused with an addition, which some processors
// do and which rounds differently.

// part is the part of one party when something is divided.
type part struct {
	weight    float64
	low, high float64 // the least and the most that it can get
	share     float64 // the result
	fixed     bool
}

// divide divides total among the parties in proportion to their weights, within their limits.
func divide(total float64, parts []part) {
	for again := true; again; {
		left, weight := total, 0.0
		for i := range parts {
			if parts[i].fixed {
				left -= parts[i].share
			} else {
				weight += parts[i].weight
			}
		}
		// The lower limits add something to some shares, and the upper limits take something from others. If they add more,
		// less is left for the others, so the shares at their lower limit are final, and vice versa.
		added, taken := 0.0, 0.0
		for i := range parts {
			p := &parts[i]
			if p.fixed {
				continue
			}
			p.share = left * p.weight / weight
			added += max(p.low-p.share, 0)
			taken += max(p.share-p.high, 0)
		}
		again = false
		for i := range parts {
			p := &parts[i]
			switch {
			case p.fixed:
			case p.share < p.low && added >= taken:
				p.share, p.fixed, again = p.low, true, true
			case p.share > p.high && taken >= added:
				p.share, p.fixed, again = p.high, true, true
			}
		}
	}
}

// fairShares returns the fair share of each node, given the number of its tokens, if each tablet has the given number of
// replicas.
func fairShares(counts []int, c *circle, tablets, replicas int) []float64 {
	all := float64(tablets)
	replicas = min(replicas, len(c.nodes))
	members := make([][]part, c.zones)
	zones := make([]part, c.zones)
	for i, n := range counts {
		z := c.zone[i]
		members[z] = append(members[z], part{weight: float64(n), high: all})
		zones[z].weight += float64(n)
	}
	for z := range zones {
		p := &zones[z]
		if p.high = all; c.zones <= replicas { // each tablet has a replica in every zone, and the others are anywhere
			p.low, p.high = all, all*float64(min(len(members[z]), replicas-c.zones+1))
		}
	}
	divide(all*float64(replicas), zones)
	for z := range zones {
		divide(zones[z].share, members[z])
	}
	out := make([]float64, len(counts))
	for i := range counts {
		of := &members[c.zone[i]]
		out[i], *of = (*of)[0].share, (*of)[1:]
	}
	return out
}
