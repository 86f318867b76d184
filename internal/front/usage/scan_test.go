package usage

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// twoTablets has a million keys in database 0 of its first tablet. The second one fails. It answers only the question for the counts.
type twoTablets struct {
	fanout.Host
	asked [2]int
}

func (*twoTablets) Submit([]*request.Request)                    { panic("TryRead answers everything") }
func (*twoTablets) Now() time.Duration                           { return 0 }
func (*twoTablets) Slots() *slot.Map                             { return slot.Uniform(2) }
func (*twoTablets) Status(context.Context) (admin.Status, error) { return admin.Status{}, nil }
func (*twoTablets) Ring(context.Context) (admin.Ring, error)     { return admin.Ring{}, nil }

func (n *twoTablets) TryRead(_ time.Duration, r *request.Request) bool {
	n.asked[min(r.Tablet, 1)]++
	reply := []byte("-CLUSTERDOWN no majority\r\n")
	if r.Tablet == 0 {
		reply = append(resp.AppendInt(resp.AppendArray(nil, 2*record.Databases), 1_000_000), strings.Repeat(":0\r\n", 2*record.Databases-1)...)
	}
	r.Replies = [][]byte{reply}
	return true
}

// The second pass must neither wait for a failed tablet again, nor hide its reason, nor begin after the first one has run out of time.
func TestTheSecondPassKeepsToTheDeadline(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for firstIsComplete, why := range map[bool]string{true: "keys were moving", false: "too late"} {
		node, want := new(twoTablets), [2]int{1, 1}
		s := newScan(node, Options{Sample: 1})
		s.plan([]uint8{0})
		if firstIsComplete {
			s.lanes, want = nil, [2]int{2, 1}
		}
		s.run(ended, "too late")
		s.runAgain(ended, []uint8{0})
		if m := s.missing(); node.asked != want || len(m) != 2 || m[0].Why != "CLUSTERDOWN no majority" || !strings.HasPrefix(m[1].Why, why) {
			t.Errorf("the tablets were asked %v times, want %v; missing are %+v", node.asked, want, m)
		}
	}
}

// endsAtThePlan ends a measurement when it has chosen its sample.
type endsAtThePlan struct {
	twoTablets
	cancel func()
}

func (n *endsAtThePlan) TryRead(at time.Duration, r *request.Request) bool {
	n.cancel()
	return n.twoTablets.TryRead(at, r)
}

func TestMemoryBoundsTheSample(t *testing.T) {
	for memory, share := range map[int64]float64{0: 0.05, 100_000 * bytesPerKey: 0.1, 1 << 40: 1} {
		ctx, cancel := context.WithCancel(t.Context())
		node := &endsAtThePlan{cancel: cancel}
		u, err := New(node, memory).Measure(ctx, node, Options{Sample: MaxSample, Lists: func(uint8) error { return nil }})
		if err != nil || u.Share != share || u.MostKeys != int(share*MaxSample)%MaxSample {
			t.Errorf("with %d bytes the usage is %+v, want the share %v: %v", memory, u, share, err)
		}
	}
}

// splitsOnce has one tablet until the first request, which it refuses.
type splitsOnce struct {
	twoTablets
	split bool
}

func (n *splitsOnce) Slots() *slot.Map { return slot.Uniform(map[bool]int{false: 1, true: 2}[n.split]) }

func (n *splitsOnce) TryRead(_ time.Duration, r *request.Request) bool {
	if !n.split {
		n.split, r.Failure = true, &request.Failure{Outcome: request.Moved}
		return true
	}
	for range r.Commands {
		r.Replies = append(r.Replies, resp.AppendInt(nil, int64(r.Tablet)))
	}
	return true
}

// The cluster splits tablets by itself. A measurement would then report the tablet as missing, or leave out its upper half.
func TestAMeasurementFollowsASplit(t *testing.T) {
	s := newScan(new(splitsOnce), Options{})
	s.wanted = []*wanted{{name: []byte("a")}, {name: []byte("b")}}
	s.run(t.Context(), "")
	if m := s.measured[0]; len(m) != 2 || m[0].bytes != slot.Count/2 || m[1].bytes != 0 || len(s.missing()) > 0 {
		t.Errorf("measured are %+v, and missing are %+v", m, s.missing())
	}
}

// hasNoPrefix has a million keys in its first tablet, and none of them has the prefix. It ends the measurement after some passes.
type hasNoPrefix struct {
	twoTablets
	passes int
	cancel func()
}

func (*hasNoPrefix) Slots() *slot.Map { return slot.Uniform(1) }

func (n *hasNoPrefix) TryRead(at time.Duration, r *request.Request) bool {
	if string(r.Commands[0].Args[0]) == "_scan" {
		r.Replies = slices.Repeat([][]byte{[]byte("*2\r\n$1\r\n0\r\n*0\r\n")}, len(r.Commands))
		return true
	}
	if n.passes--; n.passes < 0 {
		n.cancel()
	}
	return n.twoTablets.TryRead(at, r)
}

// Neither the node's memory nor the other keys cut the search for a rare prefix short. If the time is over, the first estimate holds.
func TestTheSearchForAPrefixWidens(t *testing.T) {
	for passes, share := range map[int]float64{1: 0.05, 2: 1} {
		ctx, cancel := context.WithCancel(t.Context())
		node := &hasNoPrefix{passes: passes, cancel: cancel}
		u, err := New(node, 0).Measure(ctx, node, Options{Prefix: "jobs:", Sample: MaxSample, Lists: func(uint8) error { return nil }})
		if err != nil || u.Share != share || len(u.MissingTablets) > 0 {
			t.Errorf("with time for %d passes the usage is %+v, want the share %v: %v", passes, u, share, err)
		}
	}
}
