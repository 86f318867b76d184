package core

import (
	"github.com/quorddb/quord/internal/replica/tablet"
)

// Access for checkers, such as those of the simulator. They must not modify the results.

// Replica returns this node's replica of a tablet or of the system group, or nil.
func (c *Core) Replica(t uint32) *tablet.Group {
	if p := c.tablet(t); p != nil {
		return p.group
	}
	return nil
}
