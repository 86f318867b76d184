package node

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// A node without others syncs each write before it replies, and the clients that wait for a reply send their next write soon after it. If
// the worker began each sync with the writes that arrived during the last one, the clients would take turns, half of them in each sync. So
// it replies to the last writes first, and waits a moment for the next ones of these clients. All clients then share one sync.
//
// The pause is shorter than half a sync, and worth it only if the worker mostly waits for the disk. Otherwise it is better to write a batch while
// the previous one is executed. If too few clients return in time, the worker pauses less often.

// groupCommit holds the writes for the next sync.
type groupCommit struct {
	held    []*request.Request // writes that arrived during the last sync
	late    bool               // the sync takes so long that no more writes are held: they have to time out
	synced  int                // number of writes in the last sync
	current int                // number of writes since
	// The averages of the last syncs: how long they took, how long the worker had nothing else to do meanwhile, and how long it was from the
	// end of one to the end of the next.
	syncTime, idle, cycle time.Duration
	endedAt               time.Duration
	failures              int // pauses in a row in which too few clients returned
	skip                  int // syncs until the next pause
	timer                 *time.Timer
}

const (
	// minSyncTime is how long syncs have to take so that a pause is worth it.
	minSyncTime = 500 * time.Microsecond
	maxPause    = 2 * time.Millisecond
	// maxFailures bounds the number of syncs between two pauses, which doubles with each failure.
	maxFailures = 8
)

// hold keeps the writes among new requests, and returns the others.
func (g *groupCommit) hold(reqs []*request.Request) []*request.Request {
	others := reqs[:0]
	for _, r := range reqs {
		if r.Write {
			g.held = append(g.held, r)
		} else {
			others = append(others, r)
		}
	}
	clear(reqs[len(others):])
	return others
}

// release appends the writes that were held to new requests.
func (g *groupCommit) release(reqs []*request.Request) []*request.Request {
	reqs = append(reqs, g.held...)
	clear(g.held)
	g.held = g.held[:0]
	for _, r := range reqs {
		if r.Write {
			g.current++
		}
	}
	return reqs
}

// ended notes the end of a sync.
func (g *groupCommit) ended(now, took, idle time.Duration) {
	g.syncTime += (took - g.syncTime) / 8
	g.idle += (idle - g.idle) / 8
	g.cycle += (min(now-g.endedAt, time.Second) - g.cycle) / 8
	g.synced, g.current, g.endedAt = g.current, 0, now
}

// awaitWrites waits for the next writes of the clients that have just got replies.
func (w *worker) awaitWrites() {
	g := &w.commits
	clients := g.synced
	g.synced = 0
	if len(w.members) > 0 || clients < 2 || g.syncTime < minSyncTime || g.idle < g.cycle/2 {
		return
	}
	if g.skip > 0 {
		g.skip--
		return
	}
	if g.timer == nil {
		g.timer = time.NewTimer(0)
	}
	g.timer.Reset(min(g.syncTime/2, maxPause))
	for late := false; !late && w.inbox.await(clients) < clients; {
		select {
		case <-w.inbox.wake: // perhaps because of earlier input
		case <-g.timer.C:
			late = true
		}
	}
	if w.inbox.await(0) >= clients/2 {
		g.failures = 0
		return
	}
	g.failures = min(g.failures+1, maxFailures)
	g.skip = 1 << g.failures
}

// await returns the number of requests in the inbox. From now on, requests wake the worker only when there are at least n.
func (in *inbox) await(n int) int {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.wanted = n
	return len(in.reqs)
}

// holdsWrites reports whether the writes that arrive during a sync wait for its end.
func (w *worker) holdsWrites() bool { return len(w.members) == 0 && !w.commits.late }

func isRead(r *request.Request) bool { return !r.Write }

// setQuiet sets whether writes arrive without waking the worker. When that ends, it wakes the worker for those that have arrived.
func (in *inbox) setQuiet(quiet bool) {
	in.mu.Lock()
	missed := in.quiet && !quiet && len(in.reqs) > 0
	in.quiet = quiet
	in.mu.Unlock()
	if missed {
		in.signal()
	}
}

// holdWrites moves the writes in the inbox to g.
func (in *inbox) holdWrites(g *groupCommit) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.reqs = g.hold(in.reqs)
}
