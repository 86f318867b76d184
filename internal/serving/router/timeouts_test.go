package router

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// One request that waits for its timeout must not keep the entries of all later, finished requests in memory.
func TestQueueForgetsWhatHasEnded(t *testing.T) {
	var q timeoutQueue
	first := &pendingRequest{}
	q.push(timeout{request: first, at: time.Minute})
	const answered = 10_000
	for i := range answered {
		q.push(timeout{request: &pendingRequest{state: ended}, at: time.Minute + time.Duration(i)})
	}
	last := &pendingRequest{}
	q.push(timeout{request: last, attempt: 7, at: 2 * time.Minute})
	q.compact(2)
	if len(q.items)-q.head != 2 {
		t.Errorf("%d entries are kept for 2 requests", len(q.items)-q.head)
	}
	for i, w := range q.items[len(q.items):cap(q.items)] {
		if w.request != nil {
			t.Fatalf("a dropped entry is still referenced, %d behind the end", i)
		}
	}
	if w, ok := q.due(time.Minute); !ok || w.request != first {
		t.Error("the first request is not due at its time")
	}
	if _, ok := q.due(2*time.Minute - 1); ok {
		t.Error("an entry is due too early")
	}
	if w, ok := q.due(2 * time.Minute); !ok || w.request != last || w.attempt != 7 {
		t.Error("the last request is not due at its time")
	}
}

// compact visits all entries, so it does so only if there are many and most of them have ended.
func TestQueueIsTidiedSeldom(t *testing.T) {
	for _, c := range []struct {
		waits, live int
		tidied      bool
	}{{1023, 1, false}, {1024, 257, false}, {1024, 256, true}, {4000, 1001, false}, {4000, 1000, true}} {
		var q timeoutQueue
		q.push(timeout{request: &pendingRequest{}})
		q.due(0) // entries that were taken out do not count
		for i := range c.waits {
			w := timeout{request: &pendingRequest{}}
			if i >= c.live {
				w.request.state = ended
			}
			q.push(w)
		}
		want := c.waits
		if c.tidied {
			want = c.live
		}
		q.compact(c.live)
		if len(q.items)-q.head != want {
			t.Errorf("%d entries for %d requests: %d are kept, want %d", c.waits, c.live, len(q.items)-q.head, want)
		}
	}
}

// No timeout may be missed, early, repeated or out of order, whenever the queue is compacted. Otherwise a client would
// wait forever or see a false timeout.
func TestQueueAgainstAList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q timeoutQueue
		var list []timeout // the entries that are neither finished nor due
		var now, at time.Duration
		serial := 0
		for range rapid.IntRange(1, 20).Draw(t, "rounds") {
			for range rapid.IntRange(0, 1500).Draw(t, "pushed") {
				at += time.Duration(serial % 3)
				serial++
				w := timeout{request: &pendingRequest{}, attempt: serial, at: max(at, now)}
				q.push(w)
				list = append(list, w)
			}
			if every := rapid.IntRange(0, 12).Draw(t, "kept"); every < 10 {
				list = slices.DeleteFunc(list, func(w timeout) bool {
					if every == 0 || w.attempt%every != 0 {
						w.request.state = ended
					}
					return w.request.state == ended
				})
			}
			q.compact(len(list))
			if n := len(q.items) - q.head; n >= 1024 && n > 4*len(list) {
				t.Fatalf("%d entries are kept for %d requests", n, len(list))
			}
			now += time.Duration(rapid.IntRange(0, 2000).Draw(t, "passed"))
			for {
				got, ok := q.due(now)
				if !ok {
					break
				}
				if len(list) == 0 || got != list[0] || got.at > now {
					t.Fatalf("at %d, entry %d of %d is due too early", now, got.attempt, got.at)
				}
				list = list[1:]
			}
			if len(list) > 0 && list[0].at <= now {
				t.Fatalf("at %d, entry %d of %d is not due", now, list[0].attempt, list[0].at)
			}
		}
	})
}
