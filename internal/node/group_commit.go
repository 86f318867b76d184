package node

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// A node without others syncs each write before it replies, and the clients that wait for a reply send their next write soon after it. If
// the worker began each sync with the writes that arrived during the last one, the clients would take turns, half of them in each sync. So
// it replies to the last writes first, and waits a moment for the next ones of these clients. All clients then share one sync.
//
// That pause is no longer than a sync, and worth it only if the worker waits for the disk for a third of its time or more. Otherwise it is
// better to execute a batch during its own sync, if that is short (anticipates), or during that of the next batch (alternates). After a
// pause in vain, the worker pauses less often.
//
// In a cluster, a node does not know whom to expect. Clients return through other nodes, and the entries of a transaction come from several
// leaders at almost the same time. Each one that just misses a sync waits for two. So if syncs are slow (overlapSync), and a write has lately
// come just after one was due, the node begins its syncs a moment later. It runs turns meanwhile, so the pauses of a leader and of its
// followers pass at the same time.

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
	quick                 uint8         // a bit for each of the last syncs, set if it took less than quickSync
	evaluation            time.Duration // the average time in which a turn evaluates its entries
	forClients            pauses
	// dueAt is since when the next or the current sync could have run, or 0.
	dueAt time.Duration
	// gathers is the number of further syncs that a node of a cluster delays.
	gathers int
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
	if g.syncTime < minSyncTime || g.idle < g.cycle/3 {
		return 0
	}
	return min(g.syncTime, max(usualPause, g.syncTime/8), maxPause)
}

// alternates reports whether a node without others begins the next sync before it executes the writes of the last one. That needs a sync
// beside the loop, and a worker that is too busy to pause. It is better to execute writes during their own sync.
func (g *groupCommit) alternates() bool {
	return g.syncTime >= minSyncTime && g.pause() == 0 && !g.anticipates()
}

const (
	// minSyncTime is how long syncs have to take so that a node without others pauses or alternates, and so that none runs on the loop.
	minSyncTime = 500 * time.Microsecond
	// overlapSync is how long syncs have to take so that a node of a cluster runs turns during them, and delays them. During shorter ones, the
	// smaller turns and their messages cost more time than they save.
	overlapSync = 2 * time.Millisecond
	// usualPause bounds a pause, unless that is less than an eighth of a sync. maxPause bounds it also after a disk has hung.
	usualPause = 2 * time.Millisecond
	maxPause   = 10 * time.Millisecond
	// maxFailures bounds the number of syncs between two pauses, which doubles with each failure.
	maxFailures = 8
	// moments is the number of moments in a sync. So many syncs are delayed after one that a write has followed within a moment: together,
	// they cost the one sync that such a write loses.
	moments = 8
	// timerStep is the precision of timers. The worker polls during shorter pauses.
	timerStep = time.Millisecond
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

// ended notes the end of a sync. needed says whether the next one is due.
func (g *groupCommit) ended(now, took, idle time.Duration, needed bool) {
	if g.dueAt, g.gathers = 0, max(g.gathers-1, 0); needed {
		g.dueAt = now
	}
	g.syncTime += (took - g.syncTime) / 8
	if g.quick <<= 1; took < quickSync {
		g.quick |= 1
	}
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
	g.forClients.ended(returned(w.inbox.await(0), clients))
}

// returned reports whether so many writes at the end of a pause show that the clients of the last sync come back. Writes that wait for no
// reply arrive during the sync, too, so the pause brings only about half as many.
func returned(writes, clients int) bool { return writes >= clients-clients/4 }

// moment returns how long a node of a cluster may delay a sync.
func (g *groupCommit) moment() time.Duration { return min(g.syncTime/moments, maxPause) }

// wrote notes a turn that needs a sync, for the logs of so many groups.
func (g *groupCommit) wrote(now time.Duration, groups int) {
	if groups > 1 || g.dueAt > 0 && now < g.dueAt+g.moment() {
		g.gathers = 1 + moments // and the current one
	}
	if g.dueAt == 0 {
		g.dueAt = now
	}
}

// gathering returns how long a node of a cluster delays its next sync.
func (g *groupCommit) gathering() time.Duration {
	if g.syncTime < overlapSync || g.idle < g.syncTime/2 || g.gathers == 0 {
		return 0
	}
	return g.moment()
}

// gather runs turns until the next sync has been due for so long.
func (w *worker) gather(pause time.Duration) error {
	for end := w.commits.dueAt + pause; elapsed() < end; {
		if pause < timerStep || w.core.HasWork() || w.inbox.signalled.Load() {
			w.task.Yield()
		} else {
			w.sleep(end - elapsed())
		}
		if err := w.goOn(true); err != nil {
			return err
		}
	}
	return nil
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
