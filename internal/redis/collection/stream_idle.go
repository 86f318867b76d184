package collection

import "encoding/binary"

// XREADGROUP with CLAIM takes the pending entries that are idle for the longest time. So a group keeps them in the order of their
// deliveries too, but only from its first such command on: other groups do not pay for this index.

// indexStep bounds the pending entries that one call of Index adds.
const indexStep = 4096

// Index adds further pending entries to the index by time, those with the lowest IDs first. The caller saves the group.
func (g *Group) Index() {
	if g.WhollyIndexed() {
		return
	}
	from := g.indexed
	if !from.IsZero() {
		from, _ = from.Next() // there is a next ID, because the group is not wholly indexed
	}
	var keys [][]byte
	g.indexed = LastStreamID
	g.Entries(from, LastStreamID, func(p PendingEntry) bool {
		keys = append(keys, g.timeKey(&p))
		if len(keys) == indexStep {
			g.indexed = p.ID
		}
		return len(keys) < indexStep
	})
	for _, key := range keys {
		g.stream.large.Put(key, nil)
	}
}

// WhollyIndexed reports whether ByTime has all pending entries, and all later ones.
func (g *Group) WhollyIndexed() bool { return g.indexed == LastStreamID }

// ByTime calls fn for the indexed entries until fn returns false: first for the released ones in the order of their release, then for the
// others in the order of their last delivery. fn must not change the stream.
func (g *Group) ByTime(fn func(p PendingEntry) bool) {
	prefix := g.key(timeElement)
	g.stream.large.Scan(prefix, after(prefix), func(k, _ []byte) bool {
		p, _ := g.Entry(decodeStreamID(k[len(k)-16:]))
		return fn(p)
	})
}

// Overlook hides a pending entry from ByTime until it is saved again. It is for one that the stream no longer has: it stays pending, and
// every later search would have to step over it.
func (g *Group) Overlook(p *PendingEntry) {
	g.unindex(p)
	g.stream.changed = true
}

func (g *Group) isIndexed(id StreamID) bool { return !g.indexed.IsZero() && id.Compare(g.indexed) <= 0 }

func (g *Group) unindex(p *PendingEntry) {
	if g.isIndexed(p.ID) {
		g.stream.large.Delete(g.timeKey(p))
	}
}

func (g *Group) timeKey(p *PendingEntry) []byte {
	delivered := byte(1)
	if p.Released {
		delivered = 0
	}
	k := binary.BigEndian.AppendUint64(append(g.key(timeElement), delivered), uint64(max(p.DeliveredAt, 0)))
	return p.ID.append(binary.BigEndian.AppendUint64(k, p.Turn))
}
