package server

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// leaveState is the progress of QUORD.LEAVE, which can run only once at a time.
type leaveState struct {
	mu          sync.Mutex
	active      bool
	done, total int64
}

// withAdminTimeout calls fn with a timeout of AdminTimeout and appends its result or error.
func withAdminTimeout[T any](c *session, out []byte, fn func(ctx context.Context) (T, error)) []byte {
	ctx, cancel := context.WithTimeout(c.srv.ctx, c.srv.cfg.AdminTimeout)
	defer cancel()
	v, err := fn(ctx)
	if err != nil {
		return c.appendFailure(out, err)
	}
	return appendTree(out, v)
}

// appendFailure appends an error of the backend.
func (c *session) appendFailure(out []byte, err error) []byte {
	var f *request.Failure
	switch {
	case errors.As(err, &f):
		return resp.AppendError(out, f.Error())
	case errors.Is(err, context.DeadlineExceeded):
		return resp.AppendError(out, fmt.Sprintf("%s no answer within %s: %v", request.Busy.Word(), c.srv.cfg.AdminTimeout, err))
	case errors.Is(err, context.Canceled):
		return resp.AppendError(out, request.Busy.Word()+" this node is stopping")
	}
	return resp.AppendError(out, "ERR "+err.Error())
}

func (c *session) quordLookup(args [][]byte, out []byte) []byte {
	mode := "iterative"
	switch {
	case len(args) == 2:
	case len(args) == 3 && is(args[2], "iterative"):
	case len(args) == 3 && is(args[2], "recursive"):
		mode = "recursive"
	default:
		return resp.AppendError(out, errSyntax+": QUORD.LOOKUP key [ITERATIVE|RECURSIVE]")
	}
	database := uint8(c.database.Load())
	return withAdminTimeout(c, out, func(ctx context.Context) (any, error) { return c.srv.backend.Lookup(ctx, database, args[1], mode) })
}

func (c *session) quordRing(args [][]byte, out []byte) []byte {
	switch {
	case len(args) == 1:
		return withAdminTimeout(c, out, c.srv.backend.Ring)
	case len(args) > 2 || !is(args[1], "tablets"):
		return resp.AppendError(out, errSyntax+": QUORD.RING [TABLETS]")
	}
	return withAdminTimeout(c, out, func(ctx context.Context) (admin.Ring, error) {
		ring, err := c.srv.backend.Ring(ctx)
		if err == nil {
			ring.TabletList, err = c.srv.backend.Tablets(ctx)
			ring.Tablets = max(ring.Tablets, len(ring.TabletList))
		}
		return ring, err
	})
}

func (c *session) quordStatus(_ [][]byte, out []byte) []byte {
	return withAdminTimeout(c, out, c.srv.backend.Status)
}

func (c *session) quordRemove(args [][]byte, out []byte) []byte {
	return c.removeNode(args, out, false)
}

func (c *session) quordReplace(args [][]byte, out []byte) []byte {
	return c.removeNode(args, out, true)
}

// removeNode implements QUORD.REMOVE and QUORD.REPLACE node [DRYRUN] [FORCE].
func (c *session) removeNode(args [][]byte, out []byte, replace bool) []byte {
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
	return withAdminTimeout(c, out, func(ctx context.Context) (string, error) { return c.srv.backend.Remove(ctx, wish) })
}

// quordSplit replies when the tablet is split, however long that takes, or when the node stops. QUORD.STATUS shows the
// progress. It continues if the client disconnects.
func (c *session) quordSplit(args [][]byte, out []byte) []byte {
	t, err := strconv.ParseUint(string(args[1]), 10, 32)
	if err != nil || len(args) > 3 || len(args) == 3 && !is(args[2], "dryrun") {
		return resp.AppendError(out, errSyntax+": QUORD.SPLIT tablet [DRYRUN]")
	}
	s, err := c.srv.backend.Split(c.srv.stopping, uint32(t), len(args) == 3)
	if err != nil {
		return c.appendFailure(out, err)
	}
	return appendTree(out, s)
}

func (c *session) quordRecover(args [][]byte, out []byte) []byte {
	t, err := strconv.ParseUint(string(args[1]), 10, 32)
	if err != nil || len(args) > 3 || len(args) == 3 && !is(args[2], "dryrun") {
		return resp.AppendError(out, errSyntax+": QUORD.RECOVER tablet [DRYRUN]")
	}
	return withAdminTimeout(c, out, func(ctx context.Context) (admin.Restart, error) {
		return c.srv.backend.Recover(ctx, uint32(t), len(args) == 3)
	})
}

// quordLeave replies when all replicas have moved to other nodes, however long that takes, or when the node stops.
// QUORD.STATUS shows the progress. It continues if the client disconnects.
func (c *session) quordLeave(args [][]byte, out []byte) []byte {
	if len(args) > 2 || len(args) == 2 && !is(args[1], "dryrun") {
		return resp.AppendError(out, errSyntax+": QUORD.LEAVE [DRYRUN]")
	}
	if len(args) == 2 {
		return withAdminTimeout(c, out, c.leaveDryRun)
	}
	l := &c.srv.leaving
	l.mu.Lock()
	if l.active {
		defer l.mu.Unlock()
		return resp.AppendError(out, fmt.Sprintf("ERR this node is leaving already: %d of %d done", l.done, l.total))
	}
	l.active, l.done, l.total = true, 0, 0
	l.mu.Unlock()
	err := c.srv.backend.Leave(c.srv.stopping, func(done, total int64) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.done, l.total = done, total
	})
	if err != nil {
		l.mu.Lock()
		l.active = false
		l.mu.Unlock()
		return c.appendFailure(out, err)
	}
	return resp.AppendOK(out)
}

func (c *session) leaveDryRun(ctx context.Context) (string, error) {
	ring, err := c.srv.backend.Ring(ctx)
	if err != nil {
		return "", err
	}
	id := c.srv.backend.Identity().NodeID
	for _, n := range ring.Nodes {
		if n.ID == id {
			return fmt.Sprintf("node %s would hand over its replicas of %d tablets, of which it leads %d, and stop%s",
				id, n.Holds, n.Leads, afterLeaving(ring, id)), nil
		}
	}
	return "", fmt.Errorf("the ring does not know this node, %s", id)
}

// afterLeaving returns a warning if the remaining nodes are too few for the replication factor, else "".
func afterLeaving(ring admin.Ring, id string) string {
	remain := 0
	for _, n := range ring.Nodes {
		if n.ID != id && (n.State == "up" || n.State == "suspect" || n.State == "joining") {
			remain++
		}
	}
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
