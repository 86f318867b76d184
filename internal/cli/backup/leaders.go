package backup

import (
	"context"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/target"
)

// leadersEvery is the interval at which a restore asks for the leaders, because its keys make the cluster split tablets.
const leadersEvery = 10 * time.Second

// leaders tells a restore where to send each pipeline. A wrong guess costs only time, because each node passes on the commands for others.
type leaders struct {
	tablets []admin.Tablet
	routes  *target.Routes
	members int
	askedAt time.Time
}

// refresh asks for the leaders if that is due. After an error it keeps the earlier ones.
func (l *leaders) refresh(ctx context.Context, c *target.Quord) {
	if time.Since(l.askedAt) < leadersEvery {
		return
	}
	var ring admin.Ring
	err := c.Ask(ctx, &ring, "QUORD.RING", "TABLETS")
	if l.askedAt = time.Now(); err != nil {
		return
	}
	if l.tablets = ring.TabletList; l.routes == nil || len(ring.Nodes) != l.members {
		l.routes, l.members = c.Routes(ctx, &ring), len(ring.Nodes)
	}
}

// spread reports whether several nodes may lead tablets.
func (l *leaders) spread() bool { return len(l.tablets) > 1 && l.members > 1 }

// of returns the address of the leader of a key, or "". It does not know which keyspaces are kept together.
func (l *leaders) of(key []byte) string {
	s := int(slot.Of(key))
	i := slices.IndexFunc(l.tablets, func(t admin.Tablet) bool { return t.Slots[0] <= s && s <= t.Slots[1] })
	if i < 0 || !l.spread() {
		return ""
	}
	return l.routes.Addr(l.tablets[i].Leader)
}
