package web

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/report"
)

// figuresPatience is how long the figures wait for a node.
const figuresPatience = 2 * time.Second

// Machine describes what a node uses of its machine. 0 means unknown.
type Machine struct {
	// StoreBytes is the size of the data directory's store. The other two describe its file system.
	StoreBytes uint64 `json:"store_bytes"`
	DiskFree   uint64 `json:"disk_free"`
	DiskBytes  uint64 `json:"disk_bytes"`
	// MemoryBudget is the value of --memory, and SearchBytes the additional memory of the indexes.
	MemoryBudget uint64 `json:"memory_budget"`
	SearchBytes  uint64 `json:"search_bytes"`
	// Busy is the number of processors that the process has kept busy in the last seconds, of Processors that it may use.
	Busy         float64 `json:"busy"`
	Processors   int     `json:"processors"`
	UptimeMillis int64   `json:"uptime_ms"`
}

// figures describes one node.
type figures struct {
	Machine
	Node           string `json:"node"`
	Resident       uint64 `json:"resident"`
	Connections    int    `json:"connections"`
	MaxConnections int    `json:"max_connections"`
	// Commands holds the calls since the node's start, or since CONFIG RESETSTAT.
	Commands []calls `json:"commands,omitempty"`
}

// calls counts the calls of one command. Micros is the time of those that were executed.
type calls struct {
	Name     string `json:"name"`
	Calls    uint64 `json:"calls"`
	Rejected uint64 `json:"rejected"`
	Failed   uint64 `json:"failed"`
	Micros   int64  `json:"us"`
}

// clusterFigures has the figures of the nodes that have answered, and the sums of their commands.
type clusterFigures struct {
	TimeMillis int64               `json:"time_ms"`
	Nodes      []figures           `json:"nodes"`
	Commands   []calls             `json:"commands"`
	Missing    []admin.MissingNode `json:"missing_nodes"`
}

// ownFigures returns the figures of this node, or nil while it starts.
func (c *Console) ownFigures() *figures {
	s := c.cfg.Server()
	if s == nil {
		return nil
	}
	m := s.Metrics()
	f := &figures{Machine: c.cfg.Node.Machine(), Node: c.cfg.NodeID, Resident: s.Resident(), Connections: m.Connections, MaxConnections: m.MaxConnections}
	for _, n := range m.ByCommand {
		f.Commands = append(f.Commands, calls{
			Name: n.Name, Calls: n.OK.Calls + n.Failed.Calls + n.Rejected, Rejected: n.Rejected, Failed: n.Failed.Calls,
			Micros: int64(n.OK.Micros + n.Failed.Micros),
		})
	}
	return f
}

// gatherFigures asks all nodes. It is the read of a feed.
func (c *Console) gatherFigures(ctx context.Context) (value any, keep time.Duration, err error) {
	members, err := c.cfg.Node.Members(ctx)
	if err != nil {
		return nil, 0, err
	}
	all := clusterFigures{TimeMillis: time.Now().UnixMilli(), Commands: []calls{}, Missing: []admin.MissingNode{}}
	answers, err := c.cfg.Node.Ask(ctx, "", question{Figures: true}.encode(), figuresPatience)
	if err != nil {
		return nil, 0, err
	}
	sums := map[string]calls{}
	for _, m := range members.Nodes {
		a, _ := decodeAnswer(answers[m.ID]) // has no figures after an error
		if m.ID == c.cfg.NodeID {
			a.Figures = c.ownFigures()
		}
		if a.Figures == nil {
			all.Missing = append(all.Missing, admin.MissingNode{ID: m.ID, Addr: m.Addr, Why: report.WhyMissing(m.State, answers[m.ID])})
			continue
		}
		for _, n := range a.Figures.Commands {
			sum := sums[n.Name]
			sums[n.Name] = calls{n.Name, sum.Calls + n.Calls, sum.Rejected + n.Rejected, sum.Failed + n.Failed, sum.Micros + n.Micros}
		}
		a.Figures.Commands = nil
		all.Nodes = append(all.Nodes, *a.Figures)
	}
	all.Commands = slices.AppendSeq(all.Commands, maps.Values(sums))
	slices.SortFunc(all.Commands, func(a, b calls) int { return cmp.Or(cmp.Compare(b.Calls, a.Calls), cmp.Compare(a.Name, b.Name)) })
	return all, time.Duration(1+len(members.Nodes)/nodesForAStep)*step - beat, nil
}

// figures answers with the clusterFigures that all pages share. INFO tells the same about one node.
func (c *Console) figures(q *query) (any, error) {
	if err := q.visitor.Check(0, "INFO"); err != nil {
		return nil, err
	}
	text := c.figuresFeed.current(q.ctx)
	if text == nil {
		return nil, &failure{http.StatusServiceUnavailable, "the nodes have not answered yet"}
	}
	return json.RawMessage(text), nil
}
