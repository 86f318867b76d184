package core

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// Submit accepts requests from clients. Each request ends within the request timeout. A write that waits for earlier ones has that time
// from the latest write that its tablet has completed. The progress of a busy coordinator can renew the timeout, too.
func (c *Core) Submit(reqs []*request.Request) {
	for _, r := range reqs {
		noteUse(c, len(r.Commands))
	}
	c.router.Together(c.Rules().OneLook, func() { // a leader of an earlier format would let merged reads wait for locks
		for _, r := range reqs {
			c.submit(r)
		}
	})
	c.spread.Flush()
}

// BeginWrites begins the submitted writes now. Otherwise they wait for the next turn, so that more of them share an entry.
func (c *Core) BeginWrites() { c.router.Admit(true) }

// DryRuns returns the number of dry runs at this node that have found no change.
func (c *Core) DryRuns() uint64 { return c.dryRuns.Unchanged }

// TryRead evaluates a read on the calling goroutine if the read lease or the level of the request permits it, and reports whether
// it did. mono must be a time after the request arrived, on the clock of Now.
func (c *Core) TryRead(mono time.Duration, r *request.Request) bool {
	return !r.Spread && !c.hints.Hides(r) && c.local.TryRead(mono, r)
}

// HasReplica reports whether this node has a replica of a tablet that it can read.
func (c *Core) HasReplica(t uint32) bool { return c.local.HasReplica(t) }

func (c *Core) submit(r *request.Request) {
	var tooLarge *request.Failure
	if r.Write && r.Tablet != System {
		tooLarge = checkArguments(r.Commands, int(c.heavy.Long.Memory())<<20)
	}
	switch {
	case tooLarge != nil:
		r.End(nil, tooLarge)
	case c.fatal != nil:
		r.End(nil, &request.Failure{Outcome: request.Busy, Message: errStopped.Error()})
	case c.tablet(r.Tablet) == nil:
		r.End(nil, &request.Failure{Outcome: request.Busy, Message: "this node is not in a cluster yet"})
	case c.wrongCluster != nil && r.Tablet != System:
		r.End(nil, &request.Failure{Outcome: request.NoMajority, Message: c.wrongCluster.Error()})
	case r.Spread:
		c.spread.Submit(r)
	case r.Tablet != System && c.hints.Concerns(r):
		c.hints.Submit(r)
	case r.Tablet != System && r.Write:
		c.router.Enqueue(r)
	default:
		c.router.Submit(r)
	}
}
