package router

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/replica/tablet"
)

// timeouts are the timeouts of requests of the same kind.
type timeouts struct {
	deadlines timeoutQueue // of the requests
	attempts  timeoutQueue // of the attempts at other nodes
}

// timeoutQueue holds timeouts in order of time. Entries of finished requests are skipped.
type timeoutQueue struct {
	items []timeout
	head  int
}

// timeout is the timeout of a request, or of one of its attempts.
type timeout struct {
	request *pendingRequest
	attempt int
	at      time.Duration
}

// push adds a timeout. Nearly always it is the last one.
func (q *timeoutQueue) push(w timeout) {
	i := len(q.items)
	for i > q.head && q.items[i-1].at > w.at {
		i--
	}
	q.items = slices.Insert(q.items, i, w)
}

// compact removes entries of finished requests if they are most of the queue. One request that waits for its timeout
// can hold up the entries of several seconds. live is the number of unfinished requests.
func (q *timeoutQueue) compact(live int) {
	if n := len(q.items) - q.head; n < 1024 || n < 4*live {
		return
	}
	kept := q.items[:0]
	for _, w := range q.items[q.head:] {
		if w.request.state != ended {
			kept = append(kept, w)
		}
	}
	clear(q.items[len(kept):])
	q.items, q.head = kept, 0
}

// due removes and returns the next entry that is due.
func (q *timeoutQueue) due(now time.Duration) (timeout, bool) {
	for q.head < len(q.items) {
		w := q.items[q.head]
		if w.request.state != ended && w.at > now {
			break
		}
		q.items[q.head] = timeout{}
		q.head++
		if w.request.state != ended {
			q.trim()
			return w, true
		}
	}
	q.trim()
	return timeout{}, false
}

// trim frees the space of removed entries once they are more than half of the queue.
func (q *timeoutQueue) trim() {
	if q.head > 1024 && q.head > len(q.items)/2 {
		n := copy(q.items, q.items[q.head:])
		clear(q.items[n:])
		q.items, q.head = q.items[:n], 0
	}
}

// next returns the time of the first timeout, which may be that of a finished request.
func (q *timeoutQueue) next() time.Duration {
	if q.head == len(q.items) {
		return tablet.Never
	}
	return q.items[q.head].at
}
