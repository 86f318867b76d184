package router

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
)

// The coordinator answers the other requests of a node one by one, for twice the timeout. Only answers to earlier ones let a request wait.
func TestWaitingForTheCoordinator(t *testing.T) {
	const pause = attemptTimeout / 2
	const count = int(2 * timeoutOfRequests / pause)
	for name, c := range map[string]struct {
		place    int
		deadline time.Duration
		ends     time.Duration
		repeated bool
	}{
		"the last one":              {place: count, ends: 3 * timeoutOfRequests},
		"with a deadline":           {place: count, deadline: timeoutOfRequests, ends: timeoutOfRequests},
		"a lost one that is passed": {ends: timeoutOfRequests, repeated: true},
	} {
		n := newFollower(t)
		var watched *client
		var id uint64
		var others []*wire.Request
		for i := range count + 1 {
			cl := n.enqueue(func(r *request.Request) { r.Coordinated, r.Layout, r.Deadline = true, request.AnyLayout, c.deadline }, "a")
			if sent, _ := n.admitted(); i == c.place {
				watched, id = cl, sent[0].ID
			} else {
				others = append(others, sent[0])
			}
		}
		now, repeated := time.Duration(0), false
		for watched.Failure == nil && now < time.Hour {
			now += pause
			n.At(now)
			if len(others) > 0 {
				n.reply(others[0], ":1\r\n", string(txn.AppendPositions(nil, nil)))
				others = others[1:]
			}
			n.Tick()
			for _, s := range n.take() {
				m, ok := s.m.(*wire.Request)
				repeated = repeated || ok && m.ID == id && len(others) > 0
			}
		}
		if now != c.ends || repeated != c.repeated || watched.outcome() != request.Unknown {
			t.Errorf("%s: ended after %v with %v; sent again while others were answered: %v", name, now, watched.Failure, repeated)
		}
	}
}
