package cut

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

const (
	maxAttempts = 5
	// restPerAttempt is the pause after a failed attempt, for each attempt so far. The writes that were held go on meanwhile.
	restPerAttempt = 200 * time.Millisecond
	// awaitBatch bounds the wait for the end of a batch of transactions.
	awaitBatch = 3 * time.Second
)

// maker makes the cut of one backup, as long as its node leads tablet 0.
type maker struct {
	node   *serving.Host
	host   Host
	leader *tablet.Group
	term   uint64
	backup uint64
	caller uint64 // of Mark

	attempt  uint64
	slots    *slot.Map // the tablets of this attempt
	sent     step      // the step of the latest requests; 0 between two attempts
	requests []*request.Request
	waiting  int // requests that have not ended
	// at is when the next attempt begins. While draining is set, it is when the holds begin although a batch is still under way.
	at       time.Duration
	draining bool

	result []byte // the reply of Begin; nil while the cut is under way
}

func (m *maker) running() bool { return m != nil && m.result == nil }

// due reports whether the maker can take its next step.
func (m *maker) due(now time.Duration) bool {
	return m.running() && m.waiting == 0 && (now >= m.at || m.draining && m.host.BetweenBatches())
}

// Ended implements request.Owner.
func (m *maker) Ended(*request.Request) { m.waiting-- }

// step looks at the answers of all tablets, and sends the next requests.
func (m *maker) step(now time.Duration) {
	failure := m.firstFailure()
	switch {
	case m.sent == 0 && (!m.leader.Leading() || m.leader.Term() != m.term):
		m.result = resp.AppendError(nil, "TRYAGAIN tablet 0 has another leader")
	case m.sent == 0:
		m.attempt++
		m.slots = m.node.Slots()
		m.send(probe)
	case m.sent == hold: // after a failure, too, because it releases the others
		m.send(confirm)
	case failure != nil && m.sent == probe && failure.Outcome != request.Moved:
		m.result = resp.AppendError(nil, "ERR no backup is possible: "+failure.Message)
	case failure != nil:
		m.host.PauseBatches(0)
		m.repeat(now, failure.Message)
	case m.sent == probe && !m.draining:
		m.draining, m.at = true, now+m.node.Links.Wait(awaitBatch, 8)
		m.host.PauseBatches(m.at)
	case m.sent == probe:
		m.draining, m.at = false, now
		m.host.PauseBatches(now + holdFor(m.node, m.attempt))
		m.send(hold)
	default:
		m.host.PauseBatches(0)
		m.finish(now)
	}
}

func (m *maker) firstFailure() *request.Failure {
	for _, r := range m.requests {
		if r.Failure != nil {
			return r.Failure
		}
	}
	return nil
}

// send sends a request to the leader of each tablet.
func (m *maker) send(s step) {
	before := m.requests
	m.sent, m.requests, m.waiting = s, make([]*request.Request, m.slots.Len()), m.slots.Len()
	for i := range m.requests {
		o, slots := order{step: s, backup: m.backup, attempt: m.attempt}, m.slots.At(i)
		if s == confirm {
			o.index = indexOf(before[i])
		}
		m.requests[i] = &request.Request{
			Tablet: slots.Tablet(), TabletEnd: slots.End, Layout: request.AnyLayout, Commands: []request.Command{o.command()}, Owner: m,
		}
		m.node.Submit(m.requests[i])
	}
}

// indexOf returns the index of the Cut in the answer to hold. After a failure it returns 0, which no tablet confirms.
func indexOf(r *request.Request) uint64 {
	if r.Failure != nil || len(r.Replies[0]) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(r.Replies[0])
}

// finish ends the cut if all tablets have confirmed it.
func (m *maker) finish(now time.Duration) {
	cut := admin.Cut{Attempts: int(m.attempt)}
	var layout uint64
	var cursor history.Cursor
	for i, r := range m.requests {
		var c confirmed
		err := json.Unmarshal(r.Replies[0], &c)
		if i == 0 {
			layout, cursor.History = c.Layout, c.History
		}
		if c.History != cursor.History {
			cursor.History = 0
		}
		cursor.Tablets = append(cursor.Tablets, history.Position{Tablet: r.Tablet, Index: uint64(c.Tablet.Index)})
		switch slots := m.slots.At(i); {
		case err != nil:
			m.repeat(now, fmt.Sprintf("tablet %d has changed before all others were ready", r.Tablet))
			return
		case c.Tablet.Slots != [2]int{int(slots.First), int(slots.Last())} || c.Layout != layout:
			m.repeat(now, fmt.Sprintf("tablet %d was split, or a keyspace has changed", r.Tablet))
			return
		}
		cut.Tablets = append(cut.Tablets, c.Tablet)
	}
	if cursor.History != 0 {
		cut.Cursor = cursor.String()
	}
	m.requests, m.result = nil, resp.AppendBulk(nil, mustMarshal(cut))
}

// repeat ends an attempt that has failed.
func (m *maker) repeat(now time.Duration, why string) {
	m.sent, m.requests, m.at = 0, nil, now+time.Duration(m.attempt)*restPerAttempt
	if m.attempt == maxAttempts {
		m.result = resp.AppendError(nil, fmt.Sprintf("ERR %d attempts have found no common moment of all tablets; in the last one, %s", maxAttempts, why))
	}
}
