package hints

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/storage/kv"
)

// reportEvery is the interval at which the log names the nodes that a gap waits for.
const reportEvery = time.Minute

// damage is what this node knows of stored hints that it cannot read.
type damage struct {
	gaps []*gap
	// cleanup deletes the damaged hints when the last gap ends. Until then, each start finds the gaps again.
	cleanup         []kv.Op
	askAt, reportAt time.Duration
	// unswept is set until the node has had no hints. Until then the store may read the damaged block for a deleted hint beside it.
	unswept bool
}

// gap is the first place at which a stream lacks hints on this node. A merge of the later ones would raise the mark above the missing ones,
// and their other holder would delete them. So the later ones wait until that holder has merged the stream.
type gap struct {
	stream hint.Stream
	after  uint64         // number of the last hint before it
	done   []ident.NodeID // the nodes that have nothing of the stream to merge
}

// noteDamage reports the lost hints, and finds the gaps that they leave. Both lists are in the order of positions.
func (h *Hints) noteDamage(hints []*held, lost []uint64, uncounted bool) {
	h.stats.Damaged, h.damage.unswept = uint64(len(lost)), true
	count := "damaged_at_most"
	if uncounted {
		count = "damaged_estimate"
	}
	h.cfg.Log.Error("stored hints are damaged; their writes are lost unless their other holder merges them", count, len(lost), "intact", len(hints))
	latest := map[hint.Stream]*held{}
	for _, e := range hints {
		before := cmp.Or(latest[e.stream], &held{})
		latest[e.stream] = e
		i, _ := slices.BinarySearch(lost, before.position)
		if e.Number == before.Number+1 || i == len(lost) || lost[i] > e.position {
			continue
		}
		h.cfg.Log.Error("a stream of hints has a gap", "origin", e.stream.Origin, "stream", e.stream.String(),
			"first_missing", before.Number+1, "last_missing", e.Number-1, "taken_after", before.estimate(), "taken_before", e.estimate())
		if h.gapIn(e.stream) == nil {
			h.damage.gaps = append(h.damage.gaps, &gap{stream: e.stream, after: before.Number})
		}
	}
	// A damaged block stops every scan until a deleted range covers it.
	for len(lost) > 0 {
		next, _ := slices.BinarySearchFunc(hints, lost[0], func(e *held, p uint64) int { return cmp.Compare(e.position, p) })
		end := h.position + 1
		if next < len(hints) {
			end = hints[next].position
		}
		h.damage.cleanup = append(h.damage.cleanup, kv.Op{Kind: kv.DeleteRange, Key: storedKey(lost[0]), Value: storedKey(end)})
		n, _ := slices.BinarySearch(lost, end)
		lost = lost[n:]
	}
	h.wake(h.node.Now)
}

// estimate returns the time at which the origin has taken a hint, for the log.
func (e *held) estimate() string {
	if e.Time == 0 {
		return "unknown"
	}
	return time.UnixMilli(e.Time).UTC().Format(time.RFC3339Nano)
}

func (h *Hints) gapIn(s hint.Stream) *gap {
	for _, g := range h.damage.gaps {
		if g.stream == s {
			return g
		}
	}
	return nil
}

// behindGap reports whether a hint must not be merged yet.
func (h *Hints) behindGap(e *held) bool {
	g := h.gapIn(e.stream)
	return g != nil && e.Number > g.after
}

// atGap reports whether the hints of this node's clients in a queue wait for another holder.
func (h *Hints) atGap(q *queue) bool {
	return slices.ContainsFunc(q.parts, func(p *part) bool { return p.stream.Origin == h.node.Self && h.behindGap(p.hints[0]) })
}

// firsts returns the first hint of a stream in each queue.
func (h *Hints) firsts(s hint.Stream) (firsts []*held) {
	for _, q := range h.queues {
		if i, ok := q.search(s); ok {
			firsts = append(firsts, q.parts[i].hints[0])
		}
	}
	return firsts
}

// awaited returns the members that may hold the missing hints of a gap. An origin does not remember the second holder of a stream.
func (h *Hints) awaited(g *gap) []ident.NodeID {
	return slices.DeleteFunc(h.host.Members(), func(id ident.NodeID) bool {
		return id == h.node.Self || slices.Contains(g.done, id) || g.stream.Origin != h.node.Self && id != g.stream.Origin
	})
}

// stepGaps asks the other holders to merge the streams with gaps, and ends the gaps for which they have done so.
func (h *Hints) stepGaps() {
	d := &h.damage
	if d.unswept && h.Held() == 0 {
		lower, upper := kv.PrefixRange([]byte(storedPrefix))
		h.disk.ops, h.damage = append(h.disk.ops, kv.Op{Kind: kv.DeleteRange, Key: lower, Value: upper}), damage{}
	}
	if d.cleanup == nil || h.node.Slots() == nil {
		return
	}
	if h.node.Now >= d.askAt {
		d.askAt = h.node.Now + askEvery
		d.gaps = slices.DeleteFunc(d.gaps, func(g *gap) bool { return len(h.firsts(g.stream)) == 0 || len(h.awaited(g)) == 0 })
		for _, g := range d.gaps {
			h.askToMerge(g)
		}
	}
	if len(d.gaps) > 0 {
		h.wake(d.askAt)
		return
	}
	h.disk.ops, d.cleanup = append(h.disk.ops, d.cleanup...), nil
}

func (h *Hints) askToMerge(g *gap) {
	awaited := h.awaited(g)
	for _, id := range awaited {
		if live, _ := h.host.Origin(id); live {
			h.notify(id, wire.HintsMissing, g.stream, 0)
		}
	}
	if h.node.Now >= h.damage.reportAt {
		h.damage.reportAt = h.node.Now + reportEvery
		h.cfg.Log.Warn("hints after damaged ones wait until these nodes have merged theirs, or are removed", "nodes", awaited)
	}
}

// handleMissing takes over the merge of a stream from a holder that lacks some of it, and tells that holder when it is done.
func (h *Hints) handleMissing(from ident.NodeID, s hint.Stream) {
	for _, q := range h.queues {
		for _, p := range q.parts {
			p.takenOver = p.takenOver || p.stream.Origin == s.Origin && p.stream.Compare(s) <= 0
		}
	}
	if !slices.ContainsFunc(h.firsts(s), func(e *held) bool { return !h.behindGap(e) }) {
		h.notify(from, wire.HintsMerged, s, 0)
	}
}

func (h *Hints) handleMerged(from ident.NodeID, s hint.Stream) {
	if g := h.gapIn(s); g != nil && !slices.Contains(g.done, from) {
		g.done = append(g.done, from)
	}
}
