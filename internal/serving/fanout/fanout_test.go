package fanout

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

const timeout = 4 * time.Second

// silentNode lets all requests end at their deadline.
type silentNode struct{ now time.Duration }

func (n *silentNode) Now() time.Duration                           { return n.now }
func (n *silentNode) TryRead(time.Duration, *request.Request) bool { return false }
func (n *silentNode) Slots() *slot.Map                             { return slot.Uniform(4 * InFlight) }

func (n *silentNode) Submit(reqs []*request.Request) {
	begun := n.now
	for _, r := range reqs {
		if r.Deadline == 0 {
			r.Deadline = begun + timeout
		}
		n.now = max(n.now, r.Deadline)
		r.End(nil, &request.Failure{Outcome: request.NotLeader})
	}
}

// go-redis would repeat a SWAPDB after 5 s, and so undo it in the healthy tablets.
func TestGroupsShareOneTimeout(t *testing.T) {
	n := &silentNode{}
	f := New(n)
	f.EachTablet(f.Tablets(), true, request.NewCommand([]byte("_clearall")), func([]*request.Request) bool { return true })
	if want := timeout + pipeline.Grace; n.now != want {
		t.Errorf("four groups of silent tablets take %v, want %v", n.now, want)
	}
}
