package node

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// A node without others syncs each write before it replies, and the clients that wait for a reply send their next write soon after it. If
// the worker began each sync with the writes that arrived during the last one, the clients would take turns, half of them in each sync. So
// it replies to the last writes first, and waits a moment for the next ones of these clients. All clients then share one sync.
//
// A leader's followers begin their syncs just after it, so their answers come just after the end of its own. If it had begun the next sync
// by then, the clients would wait for that one, too. So it waits a moment for these answers.
//
// Each pause is shorter than half a sync, and worth it only if the worker mostly waits for the disk. Otherwise it is better to write a batch while
// the previous one is executed. After a pause in vain, the worker pauses less often.

// groupCommit holds the writes for the next sync.
type groupCommit struct {
	held    []*request.Request // writes that arrived during the last sync
	late    bool               // the sync takes so long that no more writes are held: they have to time out
	synced  int                // number of writes in the last sync
	current int                // number of writes since
	// The averages of the last syncs: how long they took, how long the worker had nothing else to do meanwhile, and how long it was from the
	// end of one to the end of the next.
	syncTime, idle, cycle    time.Duration
	endedAt                  time.Duration
	forClients, forFollowers pauses
}

// pauses tells whether a kind of pause has been worth it.
type pauses struct {
	failures int // pauses in vain, in a row
	skip     int // syncs until the next pause
}

// due reports whether the worker pauses after this sync.
func (p *pauses) due() bool {
	p.skip = max(p.skip-1, -1)
	return p.skip < 0
}

func (p *pauses) ended(worthIt bool) {
	if worthIt {
		p.failures = 0
		return
	}
	p.failures = min(p.failures+1, maxFailures)
	p.skip = 1 << p.failures
}

// pause returns how long the worker may pause, or 0.
func (g *groupCommit) pause() time.Duration {
	if g.syncTime < minSyncTime || g.idle < g.cycle/2 {
		return 0
	}
	return min(g.syncTime/2, max(usualPause, g.syncTime/8), maxPause)
}

const (
	// minSyncTime is how long syncs have to take so that a pause is worth it.
	minSyncTime = 500 * time.Microsecond
	// usualPause bounds a pause, unless that is less than an eighth of a sync. maxPause bounds it also after a disk has hung.
	usualPause = 2 * time.Millisecond
	maxPause   = 10 * time.Millisecond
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
	if len(w.members) > 0 || clients < 2 || g.pause() == 0 || !g.forClients.due() {
		return
	}
	for end := elapsed() + g.pause(); w.inbox.await(clients) < clients && elapsed() < end; {
		w.sleep(end - elapsed())
	}
	g.forClients.ended(w.inbox.await(0) >= clients/2)
}

// awaitFollowers takes input after a sync until awaits, which tells whether entries of the turn are uncommitted, returns false.
func (w *worker) awaitFollowers(awaits func() bool) {
	g := &w.commits
	if g.pause() == 0 || !awaits() || !g.forFollowers.due() {
		return
	}
	for end := elapsed() + g.pause(); awaits() && elapsed() < end; {
		if w.handleInput(false) {
			w.configureFront()
			w.core.BeforeSync(w.frames)
		} else {
			w.sleep(end - elapsed())
		}
	}
	g.forFollowers.ended(!awaits())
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

// maxGathers bounds the rounds of gatherWrites.
const maxGathers = 4

// gatherWrites lets the loop poll again for as long as that brings more requests, which then share the next sync. Frames of peers do
// not wait.
func (w *worker) gatherWrites() {
	for i, had := 0, 0; i < maxGathers && w.loop != nil; i++ {
		requests, events := w.inbox.len()
		if requests == had || events > 0 {
			return
		}
		had = requests
		w.task.Yield()
	}
}

func (in *inbox) len() (requests, events int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	return len(in.reqs), len(in.events)
}
