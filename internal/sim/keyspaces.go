package sim

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
)

// keepTogether keeps the keys of a few clients together in one slot, or ends that. Most of these keys do not exist yet, but clients
// may begin to use them at any moment. If some exist, the cluster must withdraw the change.
func keepTogether(r *run, f Fault) {
	p := r.w.serving(r.w.faultChance(f))
	if p == nil || r.load == nil {
		return
	}
	near := r.load.named + int(f.Pick%40) - 10
	k := slot.Keyspace{Prefix: fmt.Sprintf("%s%d", []string{"r", "c", "e", "{p"}[f.Pick>>20%4], max(near, 10)/10)}
	if f.Pick>>40%8 == 0 {
		k = slot.Keyspace{Database: uint8(f.Pick >> 44 % 4)}
	}
	p.Do(func(c *core.Core) {
		l := c.Membership().Registry().Layout()
		var kept []slot.Keyspace
		if l != nil {
			kept = l.Kept
		}
		together := true
		if n := len(kept); n > 0 && f.Size < 0.4 {
			k, together = kept[int(f.Pick>>50)%n], false
		}
		r.begin(f, "an operator keeps the keys of %s together: %t", k, together)
		begin := registry.BeginLayout{Version: l.Number(), Kept: slot.With(kept, k, together)}
		c.Change(registry.Command{BeginLayout: &begin}, func(err error) { r.w.logf("%s together: %t: %v", k, together, orYes(err)) })
	})
}
