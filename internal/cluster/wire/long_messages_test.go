package wire

import (
	"bytes"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/request"
)

// longLink connects the outboxes of two nodes.
type longLink struct {
	t        *testing.T
	ends     [2]*Outbox
	received []*Response
}

func newLongLink(t *testing.T) *longLink {
	l := &longLink{t: t, ends: [2]*Outbox{NewOutbox(), NewOutbox()}}
	l.ends[0].Long.Allowed = true
	return l
}

// deliver passes the frames of one end to the other.
func (l *longLink) deliver(from int) {
	to := &l.ends[1-from].Long
	var handle func(m any) error
	handle = func(m any) error {
		switch m := m.(type) {
		case *Part:
			return Each(to.HandlePart(nodeID(0), m), handle)
		case *PartRequest:
			to.HandleRequest(nodeID(1), m)
		case *Response:
			l.received = append(l.received, m)
		}
		return nil
	}
	l.ends[from].BeforeSync(func(_ ident.NodeID, frame []byte) {
		if err := Each(bytes.Clone(frame), handle); err != nil || len(frame) > 2*FrameSize+100 {
			l.t.Fatalf("a frame of %d bytes: %v", len(frame), err)
		}
	})
}

func (l *longLink) exchange() {
	for range 20 {
		l.deliver(0)
		l.deliver(1)
	}
}

// A reply that is longer than a frame arrives once and whole, and other messages do not wait for it. If a part is lost, the answer to the
// repeated request arrives.
func TestALongMessageArrivesInParts(t *testing.T) {
	replies := bytes.Repeat([]byte("1234567"), 9<<20)
	long, l := &Response{ID: 7, Outcome: request.Done, Replies: replies}, newLongLink(t)
	sender := l.ends[0]
	sender.Add(nodeID(1), false, long)
	l.deliver(0)
	l.deliver(1)
	sender.BeforeSync(func(ident.NodeID, []byte) {}) // the second part is lost
	sender.Long.Tick(0)
	sender.Long.Tick(stalledAfter)

	sender.Add(nodeID(1), false, &Response{ID: 6, Outcome: request.Busy})
	sender.Add(nodeID(1), false, long)
	sender.Add(nodeID(1), false, long)
	sender.Add(nodeID(1), false, &Response{ID: 8, Outcome: request.Busy})
	l.exchange()
	if got := l.received; len(got) != 3 || got[0].ID != 6 || got[1].ID != 8 || got[2].ID != 7 || !bytes.Equal(got[2].Replies, replies) {
		t.Fatalf("%d responses have arrived, want two short ones and then the long one", len(got))
	}
	receiver := &l.ends[1].Long
	receiver.Tick(time.Hour)
	receiver.Tick(time.Hour + abandonedAfter)
	if n := len(sender.Long.sending) + len(receiver.receiving); n != 0 {
		t.Errorf("%d transfers keep their memory", n)
	}
}

// Parts that do not fit together give no message, and take bounded memory.
func TestPartsThatDoNotFitAreIgnored(t *testing.T) {
	l := &NewOutbox().Long
	for _, p := range []Part{
		{1, maxLong + 1, 0, []byte("ab")},
		{2, 4, 2, []byte("cd")},
		{3, 4, 0, []byte("ab")},
		{3, 4, 3, []byte("cd")},
		{3, 5, 2, []byte("cd")},
		{3, 4, 2, []byte("cde")},
	} {
		if got := l.HandlePart(nodeID(0), &p); got != nil {
			t.Errorf("%v gives the message %q", p, got)
		}
	}
	for i := range uint64(2 * maxTransfers) {
		l.HandlePart(nodeID(1), &Part{Transfer: i, Size: 2, Data: []byte("a")})
	}
	if got := l.HandlePart(nodeID(0), &Part{3, 4, 2, []byte("cd")}); string(got) != "abcd" || len(l.receiving) >= maxTransfers {
		t.Errorf("the message is %q, beside %d others", got, len(l.receiving))
	}
}
