package wire

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
)

// outboxOver returns an outbox whose links are all the given one.
func outboxOver(link *links.Link) *Outbox {
	o := NewOutbox()
	o.Links, o.IsAppend = &links.Table{Measure: func(ident.NodeID) links.Link { return *link }}, func([]byte) bool { return true }
	return o
}

// Short appends follow a long one, but long replies that never end do not keep them in that lane.
func TestShortAppendsLeaveABusyLane(t *testing.T) {
	var link links.Link
	o := outboxOver(&link)
	send := func(size int) (lane links.Lane) {
		o.Raft(nodeID(1), 7, false, make([]byte, size))
		o.BeforeSync(func(_ ident.NodeID, frame []byte) {
			if lane = LaneOf(frame); lane == links.Long {
				link.Queued += uint64(len(frame))
			}
		})
		return lane
	}
	send(links.LongMessage)
	end := link.Queued
	link.Queued += 30 << 20
	for _, c := range []struct {
		written uint64
		waits   bool
		lane    links.Lane
	}{{end - 1, true, links.Long}, {end, false, links.Long}, {end + followFor, false, links.Short}} {
		link.Written = c.written
		if waits, lane := o.LongAppendWaits(nodeID(1), 7), send(10); waits != c.waits || lane != c.lane {
			t.Errorf("after %d bytes, the long append waits: %t, and a short one takes lane %d", c.written, waits, lane)
		}
	}
	send(links.LongMessage)
	link = links.Link{Queued: 1 << 20}
	if o.LongAppendWaits(nodeID(1), 7) || send(10) != links.Short {
		t.Error("an append of the previous connection counts as waiting")
	}
}

func TestLongPreviewsTakeTheirLane(t *testing.T) {
	long := make([]byte, links.LongMessage)
	for _, m := range []Message{&PreviewRequest{Commands: long}, &PreviewReply{Reply: long}} {
		if lane := laneFor(m); lane != links.Long {
			t.Errorf("%T takes lane %d", m, lane)
		}
	}
}

// A transfer waits while its link is occupied, but one whose part is lost does not keep its memory for ever.
func TestLostPartOnAnOccupiedLink(t *testing.T) {
	l := &outboxOver(&links.Link{Occupied: true}).Long
	l.HandlePart(nodeID(1), &Part{Transfer: 1, Size: 2, Data: []byte("a")})
	now := time.Duration(0)
	for ; len(l.receiving) > 0 && now < time.Hour; now += time.Second {
		l.Tick(now)
	}
	if now < 2*abandonedAfter || now > time.Minute {
		t.Errorf("the transfer has lasted %v", now)
	}
}
