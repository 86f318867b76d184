package operator

import (
	"context"
	"fmt"
	"strconv"
	"sync"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/redis/resp"
)

// leaveState is the progress of QUORD.LEAVE, which can run only once at a time.
type leaveState struct {
	mu          sync.Mutex
	active      bool
	done, total int64
}

// Leaving returns the progress of QUORD.LEAVE, if this node is leaving.
func (o *Operator) Leaving() (done, total int64, active bool) {
	l := &o.leaving
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.done, l.total, l.active
}

func (c call) quordLookup(args [][]byte, out []byte) []byte {
	mode := "iterative"
	switch {
	case len(args) == 2:
	case len(args) == 3 && is(args[2], "iterative"):
	case len(args) == 3 && is(args[2], "recursive"):
		mode = "recursive"
	default:
		return resp.AppendError(out, errSyntax+": QUORD.LOOKUP key [ITERATIVE|RECURSIVE]")
	}
	return withAdminTimeout(c, out, func(ctx context.Context) (any, error) { return c.cfg.Node.Lookup(ctx, c.database, args[1], mode) })
}

func (c call) quordRing(args [][]byte, out []byte) []byte {
	switch {
	case len(args) == 1:
		return withAdminTimeout(c, out, c.cfg.Node.Ring)
	case len(args) > 2 || !is(args[1], "tablets"):
		return resp.AppendError(out, errSyntax+": QUORD.RING [TABLETS]")
	}
	return withAdminTimeout(c, out, func(ctx context.Context) (admin.Ring, error) {
		ring, err := c.cfg.Node.Ring(ctx)
		if err == nil {
			ring.TabletList, err = c.cfg.Node.Tablets(ctx)
			ring.Tablets = max(ring.Tablets, len(ring.TabletList))
		}
		return ring, err
	})
}

// Status executes QUORD.STATUS. complete changes the parts that depend on the clients and their rights.
func (o *Operator) Status(ctx context.Context, out []byte, complete func(*admin.Status)) []byte {
	return withAdminTimeout(call{Operator: o, ctx: ctx}, out, func(ctx context.Context) (admin.Status, error) {
		s, err := o.cfg.Node.Status(ctx)
		if err != nil {
			return s, err
		}
		if s.Search != nil {
			o.cfg.Node.ListIndexes(ctx, s.Search)
		}
		complete(&s)
		return s, nil
	})
}

func (c call) quordRemove(args [][]byte, out []byte) []byte {
	return c.removeNode(args, out, false)
}

func (c call) quordReplace(args [][]byte, out []byte) []byte {
	return c.removeNode(args, out, true)
}

// removeNode implements QUORD.REMOVE and QUORD.REPLACE node [DRYRUN] [FORCE].
func (c call) removeNode(args [][]byte, out []byte, replace bool) []byte {
	wish := Removal{Node: string(args[1]), Replace: replace}
	for _, a := range args[2:] {
		switch {
		case is(a, "dryrun"):
			wish.DryRun = true
		case is(a, "force"):
			wish.Force = true
		default:
			return resp.AppendError(out, fmt.Sprintf("%s: %s node [DRYRUN] [FORCE]", errSyntax, args[0]))
		}
	}
	return withAdminTimeout(c, out, func(ctx context.Context) (string, error) { return c.cfg.Node.Remove(ctx, wish) })
}

// quordSplit replies when the tablet is split, however long that takes, or when the node stops. QUORD.STATUS shows the
// progress. It continues if the client disconnects.
func (c call) quordSplit(args [][]byte, out []byte) []byte {
	t, err := strconv.ParseUint(string(args[1]), 10, 32)
	if err != nil || len(args) > 3 || len(args) == 3 && !is(args[2], "dryrun") {
		return resp.AppendError(out, errSyntax+": QUORD.SPLIT tablet [DRYRUN]")
	}
	s, err := c.cfg.Node.Split(c.cfg.Stopping, uint32(t), len(args) == 3)
	if err != nil {
		return c.AppendFailure(out, err)
	}
	return appendTree(out, s)
}

func (c call) quordRecover(args [][]byte, out []byte) []byte {
	t, err := strconv.ParseUint(string(args[1]), 10, 32)
	if err != nil || len(args) > 3 || len(args) == 3 && !is(args[2], "dryrun") {
		return resp.AppendError(out, errSyntax+": QUORD.RECOVER tablet [DRYRUN]")
	}
	return withAdminTimeout(c, out, func(ctx context.Context) (admin.Restart, error) {
		return c.cfg.Node.Recover(ctx, uint32(t), len(args) == 3)
	})
}

// quordLeave replies when all replicas have moved to other nodes, however long that takes, or when the node stops.
// QUORD.STATUS shows the progress. It continues if the client disconnects.
func (c call) quordLeave(args [][]byte, out []byte) []byte {
	if len(args) > 2 || len(args) == 2 && !is(args[1], "dryrun") {
		return resp.AppendError(out, errSyntax+": QUORD.LEAVE [DRYRUN]")
	}
	if len(args) == 2 {
		return withAdminTimeout(c, out, c.leaveDryRun)
	}
	l := &c.leaving
	l.mu.Lock()
	if l.active {
		defer l.mu.Unlock()
		return resp.AppendError(out, fmt.Sprintf("ERR this node is leaving already: %d of %d done", l.done, l.total))
	}
	l.active, l.done, l.total = true, 0, 0
	l.mu.Unlock()
	err := c.cfg.Node.Leave(c.cfg.Stopping, func(done, total int64) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.done, l.total = done, total
	})
	if err != nil {
		l.mu.Lock()
		l.active = false
		l.mu.Unlock()
		return c.AppendFailure(out, err)
	}
	return resp.AppendOK(out)
}

func (c call) leaveDryRun(ctx context.Context) (string, error) {
	ring, err := c.cfg.Node.Ring(ctx)
	if err != nil {
		return "", err
	}
	filled, err := c.cfg.Node.FilledByLeave(ctx)
	if err != nil {
		return "", err
	}
	if filled != "" {
		filled = "; warning: " + filled
	}
	id := c.cfg.NodeID()
	for _, n := range ring.Nodes {
		if n.ID == id {
			return fmt.Sprintf("node %s would hand over its replicas of %s, of which it leads %d, and stop%s%s",
				id, noun.Count(n.Holds, "tablet"), n.Leads, afterLeaving(ring, id), filled), nil
		}
	}
	return "", fmt.Errorf("the ring does not know this node, %s", id)
}

// afterLeaving returns a warning if the remaining nodes are too few for the replication factor, else "".
func afterLeaving(ring admin.Ring, id string) string {
	remain := ring.Remaining(id)
	switch {
	case remain >= ring.Replicas:
		return ""
	case remain == 0:
		return "; but no other node is up, so it would be refused"
	case remain == 1:
		return fmt.Sprintf("; 1 node would remain, and each tablet have 1 copy instead of %d", ring.Replicas)
	}
	return fmt.Sprintf("; %d nodes would remain, and each tablet have %d copies instead of %d", remain, remain, ring.Replicas)
}
