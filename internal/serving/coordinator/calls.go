package coordinator

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
)

// call is a request of the coordinator to a tablet. It implements request.Owner and tablet.Waiter.
type call struct {
	coordinator *Coordinator
	tablet      uint32
	request     *request.Request // nil if it goes straight to tablet 0
	at          int              // its index among the calls that a batch waits for
	sent        time.Duration
	limit       time.Duration // the tablet is silent if it has not answered so long after sent
	extended    time.Duration // how far sent was moved, because the link was occupied

	outcome request.Outcome
	replies [][]byte
	// then is called by Step after the end. It may be nil.
	then func(*call)
}

// send gives a request to the router. Its Owner is replaced.
func (c *Coordinator) send(r *request.Request, then func(*call)) *call {
	k := &call{coordinator: c, tablet: r.Tablet, request: r, sent: c.node.Now, then: then}
	r.Owner = (*owner)(k)
	c.host.Submit(r)
	return k
}

// owner is a call as the owner of its request.
type owner call

// Ended implements request.Owner.
func (o *owner) Ended(r *request.Request) {
	if r.Failure != nil {
		(*call)(o).Ended(r.Failure.Outcome, nil)
		return
	}
	(*call)(o).Ended(request.Done, r.Replies)
}

// Ended implements tablet.Waiter.
func (k *call) Ended(o request.Outcome, replies [][]byte) {
	k.outcome, k.replies = o, replies
	c := k.coordinator
	c.ended, c.work = append(c.ended, k), true
}

// number returns the number in the reply. ok is false if there is none.
func (k *call) number() (n uint64, ok bool) {
	if k.outcome != request.Done {
		return 0, false
	}
	return txn.Number(k.replies[0])
}

func (c *Coordinator) handleEnded() {
	for i := 0; i < len(c.ended); i++ { // handling one may end another
		k := c.ended[i]
		if k.outcome == request.Done {
			c.silence.heard(k, c.node.Now)
		}
		if k.then != nil {
			k.then(k)
		}
	}
	clear(c.ended)
	c.ended = c.ended[:0]
}

const (
	// A tablet is silent after ten times the usual delay, within these bounds, and more for a long request.
	leastSilence = 100 * time.Millisecond
	mostSilence  = 400 * time.Millisecond
	// callTrips is the number of round trips that are added. A call may first ask a former leader, and wait for the last batch's Finish.
	callTrips = 5
	// slowBytes is the least number of bytes per second at which a tablet is expected to take a request.
	slowBytes = 4 << 20
	// maxPatience is how often the limit doubles while no batch is committed.
	maxPatience = 3
	// maxExtension bounds the further wait for a tablet whose link is occupied, because all batches wait meanwhile. It doubles like the limit.
	maxExtension = 2 * time.Second
)

// silence knows the tablets that do not answer.
type silence struct {
	usual    time.Duration // moving average of the delays
	patience int
	tablets  []uint32
	probing  []uint32 // those of them to which a request is under way
	// doubtUntil is when batches may be full again although a tablet is still silent.
	doubtUntil time.Duration
}

// limit returns how long a tablet may take for a request of a size.
func (s *silence) limit(distances *links.Table, bytes int) time.Duration {
	return distances.Wait(min(max(10*s.usual, leastSilence), mostSilence), callTrips)<<s.patience + time.Duration(bytes)*time.Second/slowBytes
}

// mayExtend reports whether a call may wait for its limit once more.
func (s *silence) mayExtend(k *call) bool { return k.extended < maxExtension<<s.patience }

// extend begins the wait for a call anew.
func (k *call) extend(now time.Duration) { k.sent, k.extended = now, k.extended+now-k.sent }

// heard notes a tablet's answer.
func (s *silence) heard(k *call, now time.Duration) {
	if k.limit > 0 {
		s.usual += (min(now-k.sent, mostSilence) - s.usual) / 16
	}
	s.tablets = without(s.tablets, k.tablet)
}

// note notes that a tablet has not answered.
func (s *silence) note(t uint32, now time.Duration) {
	s.tablets, s.doubtUntil = append(without(s.tablets, t), t), now+doubtFor
}

func without(list []uint32, t uint32) []uint32 {
	return slices.DeleteFunc(list, func(other uint32) bool { return other == t })
}

// probe asks the silent tablets for any answer.
func (c *Coordinator) probe() {
	s := &c.silence
	for _, t := range slices.Clone(s.tablets) {
		if !slices.Contains(s.probing, t) {
			s.probing = append(s.probing, t)
			// Only a tablet that can commit an entry has recovered.
			c.send(txn.NewRequest(t, txn.FinishCommand, txn.Finish{}.Append(nil), nil), func(*call) { s.probing = without(s.probing, t) })
		}
	}
}
