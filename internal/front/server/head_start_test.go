package server

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// The rest of a pipeline arrives while its first request waits, and begins with a whole command. Each request has one MSET.
func TestTheRestOfASlowPipelineIsUrgent(t *testing.T) {
	const mset = "MSET a 1 b 2\r\n"
	n := newFakeNode(t, 16)
	n.rules.Coordinator = true
	var urgency string // guarded by n.mu
	slow, waits := make(chan struct{}, 2), make(chan struct{}, 2)
	n.fail = func(r *request.Request) *request.Failure {
		urgency += map[bool]string{false: "-", true: "U"}[r.Urgent]
		select {
		case <-slow:
			waits <- struct{}{}
			time.Sleep(longWait)
		default:
		}
		return nil
	}
	c := newTestServer(t, Config{MaxBatch: 1}, n).dial()
	pipeline := func(slowRequests, rest int, want string) {
		t.Helper()
		for range slowRequests {
			slow <- struct{}{}
		}
		c.send([]byte(mset))
		<-waits
		c.raw(strings.Repeat(mset, rest), strings.Repeat("+OK\r\n", 1+rest))
		n.mu.Lock()
		defer n.mu.Unlock()
		if urgency != want {
			t.Errorf("the requests are %q, want %q", urgency, want)
		}
		urgency = ""
	}
	pipeline(1, 2, "-UU")
	pipeline(2, urgentWaves+2, "-UUUU--")
}
