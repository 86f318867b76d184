package core

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/serving/hints"
)

// Hints returns the node's hints. Any goroutine may call it.
func (c *Core) Hints() *hints.Hints { return c.hints }

// addHints adds the hints of a node to the status of the cluster.
func addHints(out *admin.Status, node string, s wire.Hints) {
	out.WaitingHints += int64(s.Own)
	if n := s.Own + s.Copies; n > 0 {
		out.Why = append(out.Why, fmt.Sprintf("node %s holds %s, still to be merged", node, plural(int(n), "hint", "hints")))
	}
}
