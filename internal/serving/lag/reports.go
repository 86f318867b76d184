package lag

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/serving"
)

const (
	reportEvery = time.Second
	// validFor is how long a report counts if its sender does not renew it.
	validFor = 3 * reportEvery
	// logEvery is the interval at which the log tells of a connected node that is behind.
	logEvery = 30 * time.Second
	// maxReported is the number of nodes on which one node reports, those that lack the most. It keeps maxHeard reports.
	maxReported, maxHeard = 8, 1024
)

// reports holds this node's reports and those of others.
type reports struct {
	node  *serving.Host
	dueAt time.Duration
	own   []ownReport
	heard []heardReport // with this node's own
}

type ownReport struct {
	wire.Lag
	at, logAt time.Duration
	rate      float64 // a moving average of wire.Lag.Rate, which is negative while the lag grows
}

type heardReport struct {
	wire.Lag
	from  ident.NodeID
	until time.Duration
}

// sum adds up lags by their nodes. The node with the largest single lag comes first, and the Tablet of each is that of its largest.
func sum(lags []wire.Lag) (sums []wire.Lag) {
	slices.SortFunc(lags, func(a, b wire.Lag) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), a.Node.Compare(b.Node), cmp.Compare(a.Tablet, b.Tablet))
	})
	for _, l := range lags {
		i := slices.IndexFunc(sums, func(s wire.Lag) bool { return s.Node == l.Node })
		if i < 0 {
			sums = append(sums, l)
			continue
		}
		s := &sums[i]
		s.Tablets, s.Copies, s.Bytes, s.Rate = s.Tablets+l.Tablets, s.Copies+l.Copies, s.Bytes+l.Bytes, s.Rate+l.Rate
	}
	return sums[:min(len(sums), maxReported)]
}

// send tells all members of the nodes that are behind, and were so at the previous call.
func (r *reports) send(behind []Replica) {
	now, before := r.node.Now, r.own
	r.dueAt, r.own = now+reportEvery, nil
	r.heard = slices.DeleteFunc(r.heard, func(h heardReport) bool { return now >= h.until })
	lags := make([]wire.Lag, len(behind))
	for i, b := range behind {
		lags[i] = wire.Lag{Node: b.Node, Tablets: 1, Tablet: b.Tablet, Bytes: b.Bytes}
		if b.Copy {
			lags[i].Copies = 1
		}
	}
	for _, l := range sum(lags) {
		next := ownReport{Lag: l, at: now}
		if i := slices.IndexFunc(before, func(o ownReport) bool { return o.Node == l.Node }); i >= 0 {
			if r.node.Live(l.Node) {
				r.measure(&next, &before[i])
			}
			r.hear(r.node.Self, next.Lag)
			for _, to := range r.node.Members.Others() {
				r.node.Out.Add(to, false, &next.Lag)
			}
		}
		r.own = append(r.own, next)
	}
}

// measure sets the rate of a connected node from its previous report, and logs its progress.
func (r *reports) measure(next, previous *ownReport) {
	next.rate, next.logAt = previous.rate, previous.logAt
	if next.Tablets <= previous.Tablets && next.Copies == previous.Copies { // otherwise the sums are of different things
		gain := (float64(previous.Bytes) - float64(next.Bytes)) / (next.at - previous.at).Seconds()
		next.rate = cmp.Or(next.rate, gain)
		next.rate += (gain - next.rate) / 4
	}
	next.Rate = uint64(max(next.rate, 0))
	if next.at >= next.logAt {
		next.logAt = next.at + logEvery
		r.node.Log.Info("a node is behind", "node", next.Node, "tablets", next.Tablets, "copies", next.Copies, "bytes", next.Bytes, "bytes_per_s", next.Rate)
	}
}

func (r *reports) hear(from ident.NodeID, l wire.Lag) {
	r.heard = slices.DeleteFunc(r.heard, func(h heardReport) bool { return h.from == from && h.Node == l.Node })
	if len(r.heard) < maxHeard {
		r.heard = append(r.heard, heardReport{l, from, r.node.Now + validFor})
	}
}

// CopyLeft returns how many bytes a node lacks of the copy of a tablet. It returns 0 unless a report is about that tablet alone.
func (t *Tracker) CopyLeft(node ident.NodeID, tablet uint32) uint64 {
	for _, h := range t.reports.heard {
		if h.Node == node && h.Tablet == tablet && h.Tablets == 1 && h.Copies == 1 {
			return h.Bytes
		}
	}
	return 0
}

// Workers returns a row of the status for each node that is behind, in the whole cluster. name returns the name of a node.
func (t *Tracker) Workers(name func(ident.NodeID) string) (rows []admin.Worker) {
	valid := func(h heardReport) bool { return t.node.Now < h.until && t.node.Live(h.from) }
	var lags []wire.Lag
	for _, h := range t.reports.heard {
		if !valid(h) {
			continue
		}
		countsItToo := func(o heardReport) bool {
			return valid(o) && o.Node == h.Node && o.from != o.Node && (o.Tablet == h.Tablet || o.Tablets > 1)
		}
		if h.from == h.Node && slices.ContainsFunc(t.reports.heard, countsItToo) {
			h.Tablets-- // the leader reports on the same tablet, so only the bytes are added
		}
		lags = append(lags, h.Lag)
	}
	for _, l := range sum(lags) {
		w := admin.Worker{Name: "catch up", State: "running", Why: name(l.Node) + ", which lacks " + describe(l)}
		if !t.node.Live(l.Node) {
			w.State = "waiting"
		} else if l.Rate > 0 {
			w.BytesPerSec, w.EtaSec = int64(l.Rate), int64(l.Bytes/l.Rate+1)
		}
		rows = append(rows, w)
	}
	return rows
}

// describe tells what a node lacks.
func describe(l wire.Lag) string {
	switch size := fmt.Sprintf("%d MiB", l.Bytes>>20); {
	case l.Tablets > 1:
		return fmt.Sprintf("%s of %d tablets (%d by a copy), such as tablet %d", size, l.Tablets, l.Copies, l.Tablet)
	case l.Copies > 0:
		return fmt.Sprintf("%s of a copy of tablet %d", size, l.Tablet)
	default:
		return fmt.Sprintf("%s of the log of tablet %d", size, l.Tablet)
	}
}
