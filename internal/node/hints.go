package node

import (
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/serving/hints"
)

// HintWaits implements server.Backend.
func (b *backend) HintWaits(position uint64) bool { return b.node.worker.core.Hints().Waits(position) }

func (n *Node) hintMetrics(e httpd.Emitter) {
	var s hints.Stats
	if n.worker.doUnlessStuck(n.ctx, func(c *core.Core) { s = c.Hints().Stats() }) != nil {
		return
	}
	e.Gauge("quord_hints_waiting", "Writes that this node has taken without a leader, and that are not merged yet.", float64(s.Own))
	e.Gauge("quord_hints_copies", "Hints of other nodes that this node holds.", float64(s.Copies))
	e.Gauge("quord_hints_bytes", "Size of all hints on this node.", float64(s.Bytes))
	e.Gauge("quord_hints_limit_bytes", "Limit of quord_hints_bytes.", hints.MaxBytes)
	e.Counter("quord_hints_taken_total", "Writes that this node has taken without a leader.", float64(s.Taken))
	e.Counter("quord_hints_refused_total", "Writes without a leader that this node could not store as hints.", float64(s.Refused))
	e.Counter("quord_hints_damaged_total", "Stored hints that this node could not read at its start.", float64(s.Damaged))
	e.Counter("quord_reads_without_leader_total", "Reads of always-writable keys that this node has answered without a leader.", float64(s.Previews))
}
