// Package witness collects the signatures of replicas for the root of a ledger, and gives those of this node.
//
// A replica signs only a root that it has calculated from its own applied state. Applied entries are committed, so this needs neither a leader
// nor a log entry. A majority's signatures show that a majority has the leaves.
//
// Concurrency: One goroutine uses a Witness. The package is pure.
package witness

import (
	"bytes"
	"crypto/ed25519"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving"
)

const (
	// Limit bounds the collections under way.
	Limit = 1 << 12
	// patience is how long a collection waits for a node.
	patience = 250 * time.Millisecond
)

// Witness holds the collections under way.
type Witness struct {
	serving.Passive
	node   *serving.Host
	key    ed25519.PublicKey
	signer func(message []byte) []byte
	ticket uint64
	open   int // collections
	calls  serving.Calls[*collection]
}

type collection struct {
	missing    int // answers
	signatures []wire.RootSignature
	done       func([]wire.RootSignature)
}

// New returns a Witness without collections. sign signs with the node's key; without it the node signs nothing.
func New(node *serving.Host, key ed25519.PublicKey, sign func(message []byte) []byte) *Witness {
	return &Witness{node: node, key: key, signer: sign, calls: serving.Calls[*collection]{Timeout: patience, Links: node.Links}}
}

// Collect asks this node and some others to sign, and calls done once with the signatures that have come in time. They are not checked.
func (w *Witness) Collect(q wire.RootRequest, others []ident.NodeID, done func([]wire.RootSignature)) {
	if w.open >= Limit {
		done(nil)
		return
	}
	w.ticket++
	q.Ticket = w.ticket
	c := &collection{missing: 1 + len(others), done: done}
	for _, node := range others {
		w.node.Out.Add(node, false, &q)
		w.calls.Add(w.node.Now, q.Ticket, node, c)
	}
	w.open++
	w.add(c, w.sign(&q))
}

// add takes one answer, which may be empty. The last one ends the collection.
func (w *Witness) add(c *collection, s *wire.RootSignature) {
	if len(s.Signature) > 0 {
		c.signatures = append(c.signatures, wire.RootSignature{Key: bytes.Clone(s.Key), Signature: bytes.Clone(s.Signature)})
	}
	if c.missing--; c.missing == 0 {
		w.open--
		c.done(c.signatures)
	}
}

// sign answers a request.
func (w *Witness) sign(q *wire.RootRequest) *wire.RootSignature {
	answer, slots := &wire.RootSignature{Ticket: q.Ticket}, w.node.Slots()
	if w.signer == nil || slots == nil {
		return answer
	}
	g := w.node.Replica(slots.TabletOf(0, q.Key))
	if g == nil || !g.Initialized() || g.Stuck() {
		return answer
	}
	reply, _ := g.Peek(w.node.Now, []request.Command{request.NewCommand([]byte("_root"), q.Key, strconv.AppendUint(nil, q.Size, 10))})
	if own, _, err := resp.BulkAt(reply); err != nil || !bytes.Equal(own, q.Signed) {
		return answer
	}
	answer.Key, answer.Signature = w.key, w.signer(q.Signed)
	return answer
}

// Receive implements serving.Service.
func (w *Witness) Receive(from ident.NodeID, m any) {
	switch m := m.(type) {
	case *wire.RootRequest:
		w.node.Out.Add(from, false, w.sign(m))
	case *wire.RootSignature:
		if c, ok := w.calls.Take(m.Ticket, from); ok {
			w.add(c, m)
		}
	}
}

// Tick ends the collections that have waited long enough.
func (w *Witness) Tick() {
	for _, c := range w.calls.Expired(w.node.Now) {
		w.add(c, &wire.RootSignature{})
	}
}

// Next returns when Tick has something to do.
func (w *Witness) Next() time.Duration { return w.calls.Next() }
