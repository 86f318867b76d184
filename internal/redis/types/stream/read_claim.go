package stream

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// XREADGROUP with CLAIM returns the pending entries that are idle for some time before the new ones. So the consumers of a group need no
// loop with XAUTOCLAIM. Each entry has two more elements: for how many milliseconds it was idle, and how often it was delivered before.

// claimsIdleEntries reports whether XREADGROUP has the option CLAIM.
func claimsIdleEntries(args [][]byte) bool {
	o, _ := parseStreamRead(eval.NewestSyntax, args)
	return o.claims
}

// claimIdle adds the pending entries that are idle for o.minIdle, the longest first, and gives them to c. It reports whether the reply
// has room for more.
func (r *streamReply) claimIdle(x *collection.Stream, g *collection.Group, c *collection.Consumer, o *streamRead) (more bool) {
	now := r.view.Now()
	var idle, gone []collection.PendingEntry
	more = true
	g.Index()
	g.ByTime(func(p collection.PendingEntry) bool {
		if o.minIdle > 0 && !p.IdleFor(o.minIdle, now) {
			return false
		}
		f, exists := x.Get(p.ID)
		switch {
		case !exists:
			gone = append(gone, p)
			return len(gone) < maxOverlooked
		case addClaimed(&r.Collector, p.ID, f, max(now-p.DeliveredAt, 0), p.Deliveries):
			idle = append(idle, p)
		}
		more = r.takesMore()
		return more
	})
	for i := range gone {
		g.Overlook(&gone[i])
	}
	for i := range idle {
		before := &idle[i]
		p := collection.PendingEntry{ID: before.ID, Consumer: c.Name, DeliveredAt: now, Deliveries: before.Deliveries}
		countDelivery(r.view.Format(), &p)
		takeOver(g, c, before)
		g.SavePending(&p, before)
		c.ActiveAt = now
	}
	return more
}

// maxOverlooked bounds the deleted entries that one command steps over. The next one goes on behind them.
const maxOverlooked = 4096

// addClaimed is like addEntry with the two further elements.
func addClaimed(c *eval.Collector, id collection.StreamID, f collection.Fields, idle int64, deliveries uint64) bool {
	start := len(c.Out)
	if !addEntry(c, id, f) {
		return false
	}
	resp.AppendArray(c.Out[:start], 4) // in the place of the header for two elements, which is as long
	c.Out = resp.AppendInt(resp.AppendInt(c.Out, idle), int64(deliveries))
	return true
}

// evalClaimable is evalEntries for XREADGROUP with CLAIM, which has its milliseconds before the group. If no entry is ready but one is
// pending, the reply tells when that will be idle for long enough (see eval.Blocking).
func evalClaimable(v eval.View, args [][]byte, out []byte) []byte {
	last := len(args) - 1
	minIdle, ok := resp.ParseInt(args[last-1])
	n, _ := resp.ParseInt(args[3])
	if !ok || minIdle < 0 || n < 1 || n != int64(len(args)-6)/2 {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	keys := args[4 : 4+n]
	ready := readyEntries(v, keys, args[4+n:4+2*n], args[last:])
	if ready == eval.ForAll {
		return resp.AppendInt(out, eval.ForAll)
	}
	var waits []int64
	for _, key := range keys {
		x, _, _ := collection.OpenStream(v, key)
		g, _ := x.Group(args[last]) // readyEntries has found it
		idle, wait := countIdle(&g, minIdle, v.Now())
		if ready += idle; wait > 0 {
			waits = append(waits, wait)
		}
	}
	if ready == 0 && len(waits) > 0 {
		return resp.AppendInt(out, -slices.Min(waits))
	}
	return resp.AppendInt(out, int64(ready))
}

// countIdle counts some of the pending entries that are idle for minIdle milliseconds. wait is the time until the next one is, or 0.
func countIdle(g *collection.Group, minIdle, now int64) (n int, wait int64) {
	const bound = 16 // each attempt of a client leads to a new count
	if !g.WhollyIndexed() && g.Pending > 0 {
		return 1, 0 // an attempt extends the index
	}
	g.ByTime(func(p collection.PendingEntry) bool {
		if minIdle > 0 && !p.IdleFor(minIdle, now) {
			wait = max(minIdle-max(now-p.DeliveredAt, 0), 1)
			return false
		}
		n++
		return n < bound
	})
	return n, wait
}
