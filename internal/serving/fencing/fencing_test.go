package fencing

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// overtaken has two tablets. In the first one, another attempt begins right after each one.
type overtaken struct{ fanout.Host }

func (overtaken) Now() time.Duration    { return 0 }
func (overtaken) Random() uint64        { return 0 }
func (overtaken) Slots() *slot.Map      { return slot.Uniform(2) }
func (overtaken) Rules() pipeline.Rules { return pipeline.Rules{} }
func (overtaken) Wake()                 {}

func (overtaken) Submit(reqs []*request.Request) {
	for _, r := range reqs {
		reply := "+OK\r\n"
		if r.Tablet == 0 && r.Commands[0].Attempt != 0 {
			reply = "-" + command.ErrSuperseded + "\r\n"
		}
		r.End([][]byte{[]byte(reply)}, nil)
	}
}

// Otherwise the other attempt could promote the first tablet, while this one still writes to the second.
func TestAFollowerGetsNoAttemptThatHoldsInSomeTablets(t *testing.T) {
	for job, fails := range map[string]bool{role.Standby(1).Job("keys"): true, "restore": false} {
		if attempt, err := BeginAttempt(&fanout.Client{Host: overtaken{}}, []byte(job)); (err != nil) != fails {
			t.Errorf("the job %q gets the attempt %d, and the error %v", job, attempt, err)
		}
	}
}

// Otherwise `quord import --follow` would begin anew after a promotion, at a node whose registry does not have the role yet.
func TestTheTabletsSeeThatAClientFollows(t *testing.T) {
	for attempt, marked := range map[uint32]bool{role.Role(0).Mark(): true, role.Role(2).Mark(): true, 7: false} {
		if _, err := BeginAttempt(&fanout.Client{Host: overtaken{}, Attempt: attempt}, []byte("import")); (err != nil) != marked {
			t.Errorf("within the attempt %d, the next one begins with the error %v", attempt, err)
		}
	}
}
