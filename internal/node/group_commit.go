package node

import (
	"time"

	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/redis/request"
)

// The worker waits for input in two ways, so that more writes share a sync: it polls while requests keep arriving, and it pauses for the
// clients of the last sync if the schedule says so. After a pause in vain, it pauses less often.

// groupCommit tells the worker how many clients to expect.
type groupCommit struct {
	synced     int // number of writes in the last sync
	current    int // number of writes since
	forClients pauses
}

// maxFailures bounds the number of syncs between two pauses, which doubles with each failure.
const maxFailures = 8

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

// awaitWrites waits for the next writes of the clients that have just got replies.
func (w *worker) awaitWrites(pause time.Duration) {
	g := &w.commits
	clients := g.synced
	g.synced = 0
	if clients < 2 || pause == 0 || !g.forClients.due() {
		return
	}
	for end := elapsed() + pause; w.inbox.await(clients) < clients && elapsed() < end; {
		w.sleep(end - elapsed())
	}
	g.forClients.ended(returned(w.inbox.await(0), clients))
}

// returned reports whether so many writes at the end of a pause show that the clients of the last sync come back. Writes that wait for no
// reply arrive during the sync, too, so the pause brings only about half as many.
func returned(writes, clients int) bool { return writes >= clients-clients/4 }

// await returns the number of requests in the inbox. From now on, requests wake the worker only when there are at least n.
func (in *inbox) await(n int) int {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.wanted = n
	return len(in.reqs)
}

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

// holdWrites moves the writes in the inbox to d.
func (in *inbox) holdWrites(d *driver.Driver) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.reqs = d.Hold(in.reqs)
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
