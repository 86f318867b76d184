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
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/tablet"
)

const (
	// Limit bounds the collections under way.
	Limit = 1 << 12
	// patience is how long a collection waits for a node.
	patience = 250 * time.Millisecond
)

// Config describes the node.
type Config struct {
	Key ed25519.PublicKey
	// Sign signs with the node's key. Without it the node signs nothing.
	Sign func(message []byte) []byte
	// Replica returns this node's replica of the tablet with a key, or nil.
	Replica func(key []byte) *tablet.Group
	Out     *wire.Outbox
}

// Witness holds the collections under way.
type Witness struct {
	cfg    Config
	now    time.Duration
	ticket uint64
	open   []*collection // in the order of their ends
}

type collection struct {
	ticket     uint64
	missing    []ident.NodeID
	until      time.Duration
	signatures []wire.RootSignature
	done       func([]wire.RootSignature)
}

// New returns a Witness without collections.
func New(cfg Config) *Witness { return &Witness{cfg: cfg} }

// At sets the time of the calls that follow.
func (w *Witness) At(now time.Duration) { w.now = now }

// Collect asks this node and some others to sign, and calls done once with the signatures that have come in time. They are not checked.
func (w *Witness) Collect(q wire.RootRequest, others []ident.NodeID, done func([]wire.RootSignature)) {
	if len(w.open) >= Limit {
		done(nil)
		return
	}
	w.ticket++
	q.Ticket = w.ticket
	c := &collection{ticket: q.Ticket, missing: slices.Clone(others), until: w.now + patience, done: done}
	c.add(w.sign(&q))
	for _, node := range others {
		w.cfg.Out.Add(node, false, &q)
	}
	w.open = append(w.open, c)
	w.Tick()
}

func (c *collection) add(s *wire.RootSignature) {
	if len(s.Signature) > 0 {
		c.signatures = append(c.signatures, wire.RootSignature{Key: bytes.Clone(s.Key), Signature: bytes.Clone(s.Signature)})
	}
}

// sign answers a request.
func (w *Witness) sign(q *wire.RootRequest) *wire.RootSignature {
	answer, g := &wire.RootSignature{Ticket: q.Ticket}, w.cfg.Replica(q.Key)
	if w.cfg.Sign == nil || g == nil || !g.Initialized() || g.Stuck() {
		return answer
	}
	reply, _ := g.Peek(w.now, []request.Command{request.NewCommand([]byte("_root"), q.Key, strconv.AppendUint(nil, q.Size, 10))})
	if own, _, err := resp.BulkAt(reply); err != nil || !bytes.Equal(own, q.Signed) {
		return answer
	}
	answer.Key, answer.Signature = w.cfg.Key, w.cfg.Sign(q.Signed)
	return answer
}

// HandleRequest handles the request of a member.
func (w *Witness) HandleRequest(from ident.NodeID, q *wire.RootRequest) {
	w.cfg.Out.Add(from, false, w.sign(q))
}

// HandleSignature handles the answer of a member.
func (w *Witness) HandleSignature(from ident.NodeID, s *wire.RootSignature) {
	for _, c := range w.open {
		if i := slices.Index(c.missing, from); c.ticket == s.Ticket && i >= 0 {
			c.missing = slices.Delete(c.missing, i, i+1)
			c.add(s)
		}
	}
	w.Tick()
}

// Tick ends the collections that have all answers, or have waited long enough.
func (w *Witness) Tick() {
	w.open = slices.DeleteFunc(w.open, func(c *collection) bool {
		ended := len(c.missing) == 0 || w.now >= c.until
		if ended {
			c.done(c.signatures)
		}
		return ended
	})
}

// Next returns when Tick has something to do.
func (w *Witness) Next() time.Duration {
	if len(w.open) == 0 {
		return tablet.Never
	}
	return w.open[0].until
}
