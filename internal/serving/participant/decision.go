package participant

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
)

// askEvery is the pause between two questions for the same decision.
const askEvery = 50 * time.Millisecond

// decision is a leader's attempt to end old locks. The leader never decides by itself, however long tablet 0 is silent: the batch may be
// committed, and a client may have its reply.
type decision struct {
	call  *call // the question or the Finish that is under way, or nil
	again time.Duration
}

// call is a request of the participant. It implements request.Owner.
type call struct {
	all     *Participant
	request *request.Request
	batch   txn.ID
	ended   bool
}

// Ended implements request.Owner.
func (c *call) Ended(*request.Request) { c.ended, c.all.work = true, true }

// decide takes the next step towards the end of old locks.
func (p *Participant) decide(t *tabletState) {
	d, id := &t.decision, t.group.Tablet()
	if c := d.call; c != nil && c.ended {
		d.call, d.again = nil, p.node.Now+askEvery
		if r := c.request; r.Failure == nil && !r.Write {
			if n, tail, ok := txn.Decision(r.Replies[0]); ok && n != txn.Pending {
				finish := txn.Finish{Batch: c.batch, Committed: n == txn.Committed, Tail: tail}
				d.call = &call{all: p, batch: c.batch}
				p.submit(d.call, txn.NewRequest(id, txn.FinishCommand, finish.Append(nil), d.call))
			}
		}
	}
	if d.call == nil && t.locks != nil && p.node.Now >= max(t.lockedAt+p.askAfter(), d.again) {
		d.call = &call{all: p, batch: t.locks.Batch}
		p.submit(d.call, txn.NewRequest(0, txn.DecisionCommand, txn.Question{Batch: t.locks.Batch, Tablet: id}.Append(nil), d.call))
	}
}

func (p *Participant) submit(c *call, r *request.Request) {
	c.request = r
	p.host.Submit(r)
}
