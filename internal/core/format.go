package core

import "github.com/quorddb/quord/internal/base/format"

// Format returns the format of the cluster as this node knows it. Any goroutine may call it.
func (c *Core) Format() format.Number { return max(format.Number(c.format.Load()), format.Oldest) }

// adoptFormat takes the format from the registry. If it has risen, the tablets that this node leads follow. The others do so when
// they get a leader that knows of it (checkGroup).
func (c *Core) adoptFormat(f format.Number) {
	if f <= c.Format() {
		return
	}
	c.format.Store(uint32(f))
	c.out.Long.Allowed = f.Has(format.LongReplies)
	c.members.StatusSoon()
	for _, p := range c.tablets {
		if p.led && p.group.RaiseFormat(c.now.Mono, f) {
			c.touch(p)
		}
	}
}
