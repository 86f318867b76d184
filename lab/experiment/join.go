package experiment

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// Join measures the cost of adding one node to a settled ring, or of removing one: SIGCOMM 2001, theorems 1 and 3.
//
// Messages counts all messages to and from the new node until it owns its part of the ring. With the Paper preset it
// also counts until all its fingers are known. In production the tokens of a node share their routing tables, so it
// routes well long before. The regular stabilization of the other nodes is not counted. For a departure, Messages
// counts the announcements of the leaving node.
//
// TabletsMoved is the number of replicas, of 3 per tablet, that move to another node. Ideal is the new node's fair
// share, or the average number of replicas on a node before a departure.
type Join struct {
	Preset Preset
	Nodes  int // before the change
	Leave  bool
	Seed   uint64
}

// JoinResult is the JSON output of Join.
type JoinResult struct {
	Messages     float64 `json:"messages"`
	TabletsMoved float64 `json:"tablets_moved"`
	Ideal        float64 `json:"ideal"`
}

// Validate returns an error for the first invalid parameter.
func (j Join) Validate() error {
	low := 2
	if j.Leave {
		low = QuordReplicas + 1 // otherwise no other node could take over a replica
	}
	return all(in("nodes", j.Nodes, low, MaxBalanced-1), worldSize(j.Preset, j.Nodes, j.tokens(), j.list()))
}

func (j Join) tokens() int {
	if j.Preset == Quord {
		return QuordTokens
	}
	return 1
}

func (j Join) list() int {
	if j.Preset == Quord {
		return 16
	}
	return min(j.Nodes-1, 2*log2(j.Nodes))
}

// Tablets returns the number of tablets: about 64 per node, but at least the default.
func (j Join) Tablets() int { return tabletsFor(j.Nodes) }

// Run measures one ring.
func (j Join) Run(n int) (JoinResult, error) {
	rng := random(j.Seed, n)
	b := Balance{Preset: j.Preset, Nodes: j.Nodes + 1, Tokens: j.tokens(), Tablets: j.Tablets()}
	var before []ring.Token
	at := make([][]ring.ID, j.Nodes)
	for i := range at {
		more, err := b.join(before, i, rng)
		if err != nil {
			return JoinResult{}, err
		}
		before = append(before, more...)
		at[i] = ids(more)
	}
	newcomer, err := b.join(before, j.Nodes, rng)
	if err != nil {
		return JoinResult{}, err
	}
	after := slices.Concat(before, newcomer)
	leaver := rng.IntN(j.Nodes)
	if j.Leave {
		after = slices.DeleteFunc(slices.Clone(before), func(t ring.Token) bool { return t.Node == nodeID(leaver) })
	}
	var res JoinResult
	res.TabletsMoved, err = j.moved(before, after, b.Tablets)
	if err != nil {
		return res, err
	}
	copies := float64(b.Tablets * min(QuordReplicas, j.Nodes))
	res.Ideal = copies / float64(j.Nodes)
	if !j.Leave {
		res.Ideal = float64(b.Tablets*min(QuordReplicas, j.Nodes+1)) / float64(j.Nodes+1)
	}

	w := &world{ticking: true}
	w.delay = func(_, _ int) time.Duration { return time.Millisecond }
	cfg := j.Preset.config(j.list())
	if j.Preset == Paper {
		cfg.StabilizeEvery, cfg.Settle = time.Second, time.Minute
	}
	if _, err := w.settle(cfg, at, rng, nil); err != nil {
		return res, err
	}
	if j.Leave {
		res.Messages = float64(w.leave(leaver))
		return res, nil
	}
	messages, err := w.joinOne(cfg, j.Nodes, ids(newcomer), nodeID(rng.IntN(j.Nodes)), j.Preset == Paper)
	res.Messages = float64(messages)
	return res, err
}

func ids(tokens []ring.Token) (out []ring.ID) {
	for _, t := range tokens {
		out = append(out, t.ID)
	}
	return out
}

// moved returns the number of replicas on nodes that did not hold the tablet before.
func (j Join) moved(before, after []ring.Token, tablets int) (float64, error) {
	a, err := j.Preset.targets(before, tablets)
	if err != nil {
		return 0, err
	}
	b, err := j.Preset.targets(after, tablets)
	if err != nil {
		return 0, err
	}
	n := 0
	for t := range b {
		for _, node := range b[t] {
			if !slices.Contains(a[t], node) {
				n++
			}
		}
	}
	return float64(n), nil
}

// joinOne adds a node and returns the number of messages for its join: until it owns its part of the ring, and, if
// fingers is set, until it knows all its fingers.
func (w *world) joinOne(cfg ring.Config, n int, at []ring.ID, contact ident.NodeID, fingers bool) (int, error) {
	r, err := ring.New(cfg, nodeID(n), at, 1)
	if err != nil {
		return 0, err
	}
	if err := r.Join(w.now, []ident.NodeID{contact}); err != nil {
		return 0, err
	}
	messages, settled := 0, map[ring.ID]bool{}
	w.spied = func(from, to int, m *ring.Message) {
		switch m.Kind {
		case ring.Find, ring.Route:
			if from == n || to == n {
				messages++
			}
		default:
			token := m.From
			if to == n {
				token = m.To
			}
			if (from == n || to == n) && !settled[token] {
				messages++
			}
		}
	}
	done := false
	w.touched = func(touched int) {
		if touched != n || done {
			return
		}
		done = true
		for _, t := range r.State().Tokens {
			if t.Owns && t.Floor == t.Predecessor.ID {
				settled[t.ID] = true
			}
			done = done && settled[t.ID] && (!fingers || fingersKnown(cfg.Bits, t))
		}
	}
	w.put(n, r)
	for end := w.now + time.Hour; !done; {
		if !w.step(end) {
			return messages, fmt.Errorf("after an hour node %d has not joined", n)
		}
	}
	return messages, nil
}

// fingersKnown reports whether a token knows all fingers beyond its successor.
func fingersKnown(width int, t ring.TokenState) bool {
	space := ring.Space{Bits: width}
	for k := range width {
		if ring.Within(t.ID, space.AddPower(t.ID, width-1-k), t.Successors[0].ID) {
			return true
		}
		if k >= len(t.Fingers) {
			return false
		}
	}
	return true
}

// leave removes a node and returns the number of messages that it sends for its departure.
func (w *world) leave(n int) int {
	messages := 0
	w.spied = func(from, _ int, m *ring.Message) {
		if from == n && m.Kind == ring.Leave {
			messages++
		}
	}
	w.rings[n].Leave(w.now)
	w.collect(n)
	return messages
}

// Result returns the means over all rings.
func (j Join) Result(rings []JoinResult) JoinResult {
	var sum JoinResult
	for _, r := range rings {
		sum.Messages += r.Messages
		sum.TabletsMoved += r.TabletsMoved
		sum.Ideal += r.Ideal
	}
	n := float64(len(rings))
	return JoinResult{round(sum.Messages/n, 2), round(sum.TabletsMoved/n, 2), round(sum.Ideal/n, 2)}
}

func log2(n int) int {
	bits := 0
	for n > 1 {
		n /= 2
		bits++
	}
	return max(bits, 1)
}
