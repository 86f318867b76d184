package tablet

// Usage is the current size of an in-memory structure and its documented bound. Size is measured on the structure
// itself, not taken from the counters that enforce the bound, so that a test can find a wrong counter.
type Usage struct {
	Name        string
	Size, Limit int
}

// Footprint returns the sizes of this replica's in-memory structures between two turns. A bound in bytes admits a
// single entry of any size, so the newest entry is not counted among those that are not applied.
func (g *Group) Footprint() []Usage {
	applied, rest := 0, 0
	for i, e := range g.log.tail {
		if g.log.tailStart()+uint64(i)+1 <= g.head.applied.Index {
			applied += len(e.GetData())
		} else if i < len(g.log.tail)-1 {
			rest += len(e.GetData())
		}
	}
	usage := []Usage{
		{"bytes of applied entries in memory", applied, tailBytes},
		// A new leader may inherit this many bytes from the previous one and propose as many itself.
		{"bytes of entries in memory that are not applied", rest, 2 * maxUncommitted},
		{"writes that wait for an answer", len(g.waiting), maxWaiting},
		{"reads that wait for an answer", g.reads.len(), maxWaiting},
	}
	g.head.state.Footprint(func(name string, size, limit int) { usage = append(usage, Usage{name, size, limit}) })
	return usage
}
