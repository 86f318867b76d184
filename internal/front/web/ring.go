package web

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
)

// Members lists the nodes of the cluster.
type Members struct {
	Cluster  string `json:"cluster"`
	Replicas int    `json:"replicas"`
	// ReplaceAfterMillis is the time after which the replicas of a node that is down are copied to others.
	ReplaceAfterMillis int64    `json:"replace_after_ms"`
	Nodes              []Member `json:"nodes"`
}

// Member describes a node. The console names all nodes by their short ids.
type Member struct {
	ID       string `json:"id"`
	Addr     string `json:"addr"`
	HTTPAddr string `json:"http_addr"`
	Zone     string `json:"zone"`
	State    string `json:"state"` // as in admin.Node
	// SinceMillis is the time of the latest change of its state in the registry, since 1970.
	SinceMillis int64 `json:"since_ms"`
}

// Position is a place on the ring: the first 32 bits of an identifier.
type Position uint32

// Token is a position of a node.
type Token struct {
	At   Position `json:"at"`
	Node string   `json:"node"`
}

// Route holds the successors and fingers of a token.
type Route struct {
	At         Position `json:"at"`
	Successors []Token  `json:"successors"`
	Fingers    []Token  `json:"fingers"` // the farthest one first
}

// tablet is a short form of admin.Tablet, because there may be thousands.
type tablet struct {
	Slots  [2]int `json:"slots"`
	Keys   int64  `json:"keys"`
	Bytes  int64  `json:"bytes"`
	Reads  int64  `json:"reads"`
	Writes int64  `json:"writes"`
	CPU    int64  `json:"cpu_percent"`
	// Leader is empty if there is none. Replicas begins with it.
	Leader   string               `json:"leader"`
	Replicas []string             `json:"replicas"`
	Split    *admin.SplitProgress `json:"split,omitempty"`
}

// shortID returns the part of a node's id that ident.NodeID.Short shows.
func shortID(id string) string { return id[:min(len(id), 8)] }

// inRingOrder returns the short forms of tablets, ordered by their slots.
func inRingOrder(list []admin.Tablet) []tablet {
	out := make([]tablet, len(list))
	for i, t := range list {
		out[i] = tablet{t.Slots, t.Keys, t.Bytes, t.ReadsPerSec, t.WritesPerSec, t.CPUPercent, shortID(t.Leader), []string{}, t.Split}
		for _, id := range t.Replicas {
			at := len(out[i].Replicas)
			if id == t.Leader {
				at = 0
			}
			out[i].Replicas = slices.Insert(out[i].Replicas, at, shortID(id))
		}
	}
	slices.SortFunc(out, func(a, b tablet) int { return cmp.Compare(a.Slots[0], b.Slots[0]) })
	return out
}

// routes answers with the fingers and successors of a node's tokens. Only that node knows them.
func (c *Console) routes(q *query) (any, error) {
	if err := q.visitor.Check(q.database, "QUORD.RING"); err != nil {
		return nil, err
	}
	node := cmp.Or(q.Get("node"), c.cfg.NodeID)
	if node == c.cfg.NodeID {
		return c.cfg.Node.Routes(q.ctx)
	}
	members, err := c.cfg.Node.Members(q.ctx)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(members.Nodes, func(m Member) bool { return m.ID == node }) {
		return nil, &failure{http.StatusNotFound, fmt.Sprintf("no member has the short id %.32q", node)}
	}
	answers, err := c.cfg.Node.Ask(q.ctx, node, question{Routes: true}.encode(), 0)
	if err != nil || len(answers) == 0 {
		return nil, fmt.Errorf("node %s does not answer", node)
	}
	a, err := decodeAnswer(answers[node])
	if err != nil {
		return nil, fmt.Errorf("node %s cannot tell its fingers: %w", node, err)
	}
	return append([]Route{}, a.Routes...), nil // never null
}

// lookup answers like QUORD.LOOKUP.
func (c *Console) lookup(q *query) (any, error) {
	key, mode := q.Get("key"), cmp.Or(q.Get("mode"), "iterative")
	if mode != "iterative" && mode != "recursive" {
		return nil, &failure{http.StatusBadRequest, fmt.Sprintf("mode is %q, and must be iterative or recursive", mode)}
	}
	if err := q.visitor.Check(q.database, "QUORD.LOOKUP", key); err != nil {
		return nil, err
	}
	found, err := c.cfg.Node.Lookup(q.ctx, q.database, []byte(key), mode)
	found.Key = display(key)
	return found, err
}
