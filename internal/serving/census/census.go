package census

import (
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/indexing"
)

const (
	// Patience is how long a census waits for a node. An operator needs the status most when a node hangs.
	Patience = 500 * time.Millisecond
	// maxCallers bounds the callers that wait for a census. Further callers get the partial result at once.
	maxCallers = 1024
)

// Result is the sum of the nodes' reports; see admin.Search for its lists. Callers share the lists, and must not modify them.
type Result struct {
	Indexes []admin.Index
	Missing []string
}

// Census asks the other nodes about their shards, and answers them.
type Census struct {
	node   *serving.Host
	report func() indexing.Report
	ticket uint64 // of the latest census
	builds map[ident.NodeID]build

	// These fields describe the running census. One runs only while callers wait.
	callers []func(Result)
	until   time.Duration
	waiting map[ident.NodeID]bool
	sums    sums
}

// New returns a Census. report describes the node's own shards.
func New(node *serving.Host, report func() indexing.Report) *Census {
	return &Census{node: node, report: report, builds: map[ident.NodeID]build{}}
}

// Take calls done once with the indexes of the cluster, perhaps before it returns. Callers share the census that is under way.
func (c *Census) Take(done func(Result)) {
	if len(c.callers) >= maxCallers {
		done(c.result())
		return
	}
	c.callers = append(c.callers, done)
	if len(c.callers) > 1 {
		return
	}
	c.ticket++
	c.until, c.waiting, c.sums = c.node.Now+c.node.Links.Wait(Patience, 2), map[ident.NodeID]bool{}, sums{}
	c.sums.add(c.report().Indexes)
	for _, id := range c.node.Members.Others() {
		c.waiting[id] = true
		c.node.Out.Add(id, false, &wire.IndexSurvey{Ticket: c.ticket})
	}
	c.Tick()
}

// Tick ends the census if all nodes have answered, or its time is up.
func (c *Census) Tick() {
	if len(c.callers) == 0 || len(c.waiting) > 0 && c.node.Now < c.until {
		return
	}
	result, callers := c.result(), c.callers
	c.callers, c.waiting, c.sums = nil, nil, nil
	for _, done := range callers {
		done(result)
	}
}

func (c *Census) result() Result {
	r := Result{Indexes: c.sums.describe()}
	for _, id := range slices.SortedFunc(maps.Keys(c.waiting), ident.NodeID.Compare) {
		r.Missing = append(r.Missing, id.String())
	}
	return r
}

// Next implements serving.Service.
func (c *Census) Next() time.Duration {
	if len(c.callers) == 0 {
		return tablet.Never
	}
	return c.until
}

// NodeDown implements serving.Service.
func (c *Census) NodeDown(id ident.NodeID) {
	delete(c.builds, id)
	delete(c.waiting, id)
	c.Tick()
}

// Receive implements serving.Service.
func (c *Census) Receive(from ident.NodeID, m any) {
	switch m := m.(type) {
	case *wire.IndexSurvey:
		c.node.Out.Add(from, false, &wire.IndexReport{Ticket: m.Ticket, Indexes: appendReport(nil, c.report().Indexes)})
	case *wire.IndexReport:
		if m.Ticket != c.ticket || !c.waiting[from] {
			return
		}
		indexes, ok := decodeReport(m.Indexes)
		if !ok {
			c.node.Log.Warn("the report of another node about its indexes could not be read", "from", from)
			return
		}
		c.sums.add(indexes)
		delete(c.waiting, from)
		c.Tick()
	}
}
