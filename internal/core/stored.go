package core

import (
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// The command _stored asks the leader which replicas have the log on disk up to a position (WAIT).

// storedWaiter completes the answer to _stored after a read that has confirmed the leader.
type storedWaiter struct {
	tablet.Waiter
	group *tablet.Group
	at    uint64
}

// Ended implements tablet.Waiter. It returns the position, or the last applied one instead of 0, and the number of replicas.
func (w *storedWaiter) Ended(o request.Outcome, replies [][]byte) {
	if o == request.Done {
		at := w.at
		if at == 0 {
			at = w.group.Applied()
		}
		replies = [][]byte{resp.AppendInt(resp.AppendInt(resp.AppendArray(nil, 2), int64(at)), int64(w.group.StoredBy(at)))}
	}
	w.Waiter.Ended(o, replies)
}

// countStored returns the waiter for _stored.
func countStored(p *tabletState, commands []request.Command, w tablet.Waiter) tablet.Waiter {
	at, _ := resp.ParseInt(commands[0].Args[1]) // the front end has written it
	return &storedWaiter{w, p.group, uint64(max(at, 0))}
}
