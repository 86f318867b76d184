package quota

import (
	"math"
	"testing"
	"time"
)

const ms = time.Millisecond

// client sends pipelines of one kind, one after the other, and gives each up after a while.
type client struct {
	turn       Turn
	kind       Kind
	work, took time.Duration
	varies     bool // each pipeline is of a new kind

	asked, running, woken bool
	since, next           time.Duration
	refused               int
}

// run lets the clients use a limiter for some time. A client polls only when it is woken, or at the time that it was told. run returns
// the work of all, and the most that was under way at once.
func run(l *Limiter, from, until time.Duration, clients ...*client) (work, peak time.Duration) {
	const step, patience = 100 * time.Microsecond, 800 * ms
	var underWay time.Duration
	for _, c := range clients {
		c.turn.Wake = func() { c.woken = true }
	}
	for now := from; now < until; now += step {
		for _, c := range clients {
			granted := false
			switch {
			case c.running && now >= c.next:
				l.End(&c.turn, c.work, now)
				c.asked, c.running, work, underWay = false, false, work+c.work, underWay-c.work
			case c.running:
			case !c.asked:
				c.asked, c.since = true, now
				if c.varies {
					c.kind += 1 << 32
				}
				granted, c.next = l.Ask(&c.turn, c.kind, now)
			case c.woken || now >= c.next:
				c.woken = false
				granted, c.next = l.Poll(&c.turn, now)
			case now-c.since > patience:
				if granted = l.Overdraw(&c.turn, now); !granted {
					l.Withdraw(&c.turn, now)
					c.asked, c.refused = false, c.refused+1
				}
			}
			if granted {
				c.running, c.next, underWay = true, now+c.took, underWay+c.work
				peak = max(peak, underWay)
			}
		}
	}
	return work, peak
}

func clientsOf(n int, kind Kind, work, took time.Duration) (all []*client) {
	for range n {
		all = append(all, &client{kind: kind, work: work, took: took})
	}
	return all
}

func varying(clients []*client) []*client {
	for i, c := range clients {
		c.kind, c.varies = Kind(i), true
	}
	return clients
}

func limiterOf(share float64) *Limiter {
	l := &Limiter{}
	l.SetShare(share)
	return l
}

// A user gets its share and no more, and its costly pipelines do not begin together, however many connections it has.
func TestWorkStaysWithinTheShare(t *testing.T) {
	const minute = time.Minute
	for name, clients := range map[string][]*client{
		"one connection":      clientsOf(1, 1, 300*ms, 300*ms),
		"forty connections":   clientsOf(40, 1, 300*ms, 300*ms),
		"short scripts":       clientsOf(40, 1, 2*ms, 3*ms),
		"among middling ones": append(clientsOf(2, 2, 2*time.Microsecond, ms), clientsOf(40, 1, 20*ms, 20*ms)...),
		"among cheap ones":    append(clientsOf(20, 2, 2*time.Microsecond, ms), clientsOf(20, 1, 300*ms, 300*ms)...),
	} {
		l := limiterOf(0.1)
		first, firstPeak := run(l, 0, 10*time.Second, clients...)
		rest, peak := run(l, 10*time.Second, minute, clients...)
		if share := float64(first+rest) / float64(minute); math.Abs(share-0.1) > 0.011 {
			t.Errorf("%s: the user has got %.3f of the time", name, share)
		}
		if firstPeak > 900*ms || peak > 301*ms {
			t.Errorf("%s: %v of work was under way at first, and %v later", name, firstPeak, peak)
		}
		for _, c := range clients {
			if c.work < ms && c.refused > 0 {
				t.Fatalf("%s: %d cheap pipelines of a connection were refused", name, c.refused)
			}
		}
	}
}

// A program that puts its arguments into the text of its scripts gets no more work than others.
func TestNewKindsStayWithinTheShare(t *testing.T) {
	l, clients := limiterOf(0.1), varying(clientsOf(40, 1, 300*ms, 300*ms))
	if work, _ := run(l, 0, time.Minute, clients...); work > 7800*ms {
		t.Errorf("the user has got %v of a minute", work)
	}
}

// The workers of a user in debt all get their first plain command through. Three may try another command of unknown cost.
func TestFirstPipelinesOverdraw(t *testing.T) {
	for kind, want := range map[Kind]int{1 | Plain: 40, 1: 3} {
		l, granted := limiterOf(0.1), 0
		l.Charge(time.Second, 0)
		for range 40 {
			turn := &Turn{Wake: func() {}}
			if l.Ask(turn, kind, 0); l.Overdraw(turn, 800*ms) {
				granted++
			}
		}
		if granted != want {
			t.Errorf("%d pipelines of kind %x overdraw, want %d", granted, kind, want)
		}
	}
}

// Within its share, a user with many connections is as fast as one without a limit.
func TestCheapPipelinesRunSideBySide(t *testing.T) {
	const work, took = 5 * time.Microsecond, 10 * ms
	free, _ := run(&Limiter{}, 0, time.Second, clientsOf(50, 1, work, took)...)
	limited, _ := run(limiterOf(0.1), 0, time.Second, clientsOf(50, 1, work, took)...)
	if limited < free*98/100 {
		t.Errorf("%v of work with a limit, and %v without", limited, free)
	}
}

// A debt has a bound, an operator can end it, and a pipeline that does not run costs nothing.
func TestDebts(t *testing.T) {
	l, woken := limiterOf(0.01), 0
	a, b := Turn{Wake: func() {}}, Turn{Wake: func() { woken++ }}
	for range 10 {
		if granted, _ := l.Ask(&a, 1, 0); !granted {
			t.Fatal("withdrawn turns have used up the budget")
		}
		l.Withdraw(&a, 0)
	}
	l.Charge(time.Hour, 0)
	if granted, next := l.Ask(&a, 1, 0); granted || next > maxDebt {
		t.Fatalf("granted: %v, next poll at %v", granted, next)
	}
	l.Ask(&b, 1, 0)
	l.Withdraw(&a, 0)
	l.SetShare(0.01)
	if granted, _ := l.Poll(&b, 0); granted || woken != 1 {
		t.Fatalf("with the same share: granted: %v, woken %d times", granted, woken)
	}
	l.SetShare(0)
	if granted, _ := l.Poll(&b, 0); !granted || woken < 2 {
		t.Errorf("without a limit: granted: %v, woken %d times", granted, woken)
	}
}
