package fanout

import (
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

const timeout = 4 * time.Second

// fakeHost ends each request within Submit.
type fakeHost struct {
	Host
	now    time.Duration
	slots  *slot.Map
	answer func(r *request.Request) *request.Failure
}

func (h *fakeHost) Now() time.Duration                           { return h.now }
func (h *fakeHost) TryRead(time.Duration, *request.Request) bool { return false }
func (h *fakeHost) Slots() *slot.Map                             { return h.slots }
func (h *fakeHost) Wake()                                        {}

func (h *fakeHost) Submit(reqs []*request.Request) {
	begun := h.now
	for _, r := range reqs {
		if r.Deadline == 0 {
			r.Deadline = begun + timeout
		}
		r.End([][]byte{[]byte("+OK\r\n")}, h.answer(r))
	}
}

var flush = request.NewCommand(command.ClearAll()...)

// go-redis would repeat a SWAPDB after 5 s, and so undo it in the healthy tablets.
func TestGroupsShareOneTimeout(t *testing.T) {
	h := &fakeHost{slots: slot.Uniform(4 * InFlight)}
	h.answer = func(r *request.Request) *request.Failure {
		h.now = max(h.now, r.Deadline)
		return &request.Failure{Outcome: request.NotLeader}
	}
	Each(h, Tablets(h.slots), flush, func([]*request.Request) bool { return true })
	if want := timeout + pipeline.Grace; h.now != want {
		t.Errorf("four groups of silent tablets take %v, want %v", h.now, want)
	}
}

// splitting returns a host whose tablet 0 is split three times, each time a second after it was asked.
func splitting(t *testing.T) *fakeHost {
	h := &fakeHost{slots: slot.Uniform(2)}
	h.answer = func(r *request.Request) *request.Failure {
		if r.Tablet == 0 && r.Deadline != timeout {
			t.Errorf("a request after a split has the deadline %v, want that of the first one, %v", r.Deadline, timeout)
		}
		if r.Tablet > 0 || h.slots.Len() == 5 {
			return nil
		}
		h.now, h.slots = h.now+time.Second, h.slots.Split(0)
		return &request.Failure{Outcome: request.Moved}
	}
	return h
}

// A flush that missed a half of a split tablet would leave keys, and a count that met it twice would be too high.
func TestEachCoversEachSlotOnce(t *testing.T) {
	h := splitting(t)
	var asked []slot.Range
	n := Each(h, Tablets(h.slots), flush, func(ended []*request.Request) bool {
		for _, r := range ended {
			asked = append(asked, slot.Range{First: uint16(r.Tablet), End: r.TabletEnd})
		}
		return true
	})
	slices.SortFunc(asked, func(a, b slot.Range) int { return int(a.First) - int(b.First) })
	if want := Tablets(h.slots); n != 5 || !slices.Equal(asked, want) {
		t.Errorf("of %d tablets, these have answered: %v, want %v", n, asked, want)
	}
}

// A client must not wait longer because its tablet is split.
func TestAimKeepsTheFirstDeadline(t *testing.T) {
	h := splitting(t)
	if _, err := Reply(AskSlot(h, 0, flush)); err != nil || h.slots.Len() != 5 {
		t.Errorf("the request ends with %v, in one of %d tablets", err, h.slots.Len())
	}
}

// Two tablets are split, so the second one has to wait until KEYS has read the halves of the first one. That must not use up its time.
func TestATabletThatWaitsGetsANewDeadline(t *testing.T) {
	h := &fakeHost{slots: slot.Uniform(2)}
	w := NewWalk(Tablets(h.slots), struct{}{})
	h.slots = slot.Uniform(4)
	h.answer = func(r *request.Request) *request.Failure {
		if r.Deadline <= h.now {
			t.Errorf("at %v, tablet %d is asked with the deadline %v", h.now, r.Tablet, r.Deadline)
		}
		if r.TabletEnd != h.slots.Range(r.Tablet).End {
			return &request.Failure{Outcome: request.Moved}
		}
		return nil
	}
	passed := 0
	for w.Left() > 0 {
		for _, p := range w.Step(h, Ask, 2, func(p *Part[struct{}]) *request.Request { return p.Request(request.AnyLayout, flush) }) {
			h.now += timeout
			w.Pass(p)
			passed++
		}
	}
	if passed != 4 {
		t.Errorf("%d of 4 tablets have answered", passed)
	}
}
