package core_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tabletime"
	"github.com/quorddb/quord/internal/sim"
)

// A cluster that was switched off corrects its time before it accepts the first write. A key with a TTL that is written
// between an election and the next check of the clocks lives for the full TTL.
func TestAWriteAtAnElectionLives(t *testing.T) {
	w := newRing(t, 254, 3)
	for _, n := range w.nodes {
		n.Kill()
	}
	w.run(time.Hour)
	calls := map[string]*sim.Call{}
	for _, n := range w.nodes {
		n.Start()
	}
	w.Until(time.Second, func() bool { // while leaders wait for the sync of their election
		for _, n := range w.nodes {
			for tab := range slots.Tablets() {
				if g := n.Core().Replica(tab); n.Syncing() && g != nil && g.Leading() && !g.Serving() {
					k := fmt.Sprintf("{%s}%d", key(tab), len(calls))
					calls[k] = n.Ask("SET", k, "v", "PX", "60000")
				}
			}
		}
		return false
	})
	w.settled(time.Minute)
	done := 0
	for _, k := range slices.Sorted(maps.Keys(calls)) { // in a fixed order, so that runs are reproducible
		c := calls[k]
		if !c.OK() {
			continue
		}
		done++
		if got := w.must(w.nodes[0], "GET", k); got != "$1\r\nv\r\n" {
			t.Errorf("%s has a TTL of a minute and expired within seconds: %q", k, got)
		}
	}
	if done == 0 {
		t.Error("no write fell into the tested interval")
	}
}

const year = 365 * 24 * time.Hour

// setClocks makes all wall clocks deviate.
func (w *world) setClocks(off time.Duration) {
	for _, n := range w.nodes {
		n.SetClock(off, off == 0)
	}
}

// expiresIn sets a key with an absolute expiry time that the client computed.
func (w *world) expiresIn(k string, d time.Duration) {
	at := w.Wall() + d.Milliseconds()
	w.must(w.nodes[0], "SET", k, "v", "PXAT", strconv.FormatInt(at, 10))
}

// If clocks are years ahead for a few seconds, even all of them, no key expires early and new keys live for their full
// TTL.
func TestClocksThatAreWrongForSeconds(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		w := newRing(t, 255, nodes)
		w.expiresIn("before", 2*time.Minute)
		w.setClocks(10 * year)
		w.run(5 * time.Second)
		w.must(w.nodes[0], "SET", "meanwhile", "v", "EX", "120")
		if s := w.nodes[0].Core().StatusInfo(); s.Healthy || s.Time.Tablets != worldTablets || s.Time.AheadMillis > -year.Milliseconds() {
			t.Errorf("%d nodes: the status does not report the time: %+v", nodes, s)
		}
		w.setClocks(0)
		w.run(5 * time.Second)
		w.expiresIn("after", 2*time.Minute)
		w.run(90 * time.Second)
		for _, k := range []string{"before", "meanwhile", "after"} {
			if got := w.must(w.nodes[0], "GET", k); got != "$1\r\nv\r\n" {
				t.Errorf("%d nodes: the key set %s expired too early: %q", nodes, k, got)
			}
		}
		if s := w.nodes[0].Core().StatusInfo(); !s.Healthy || s.Time.Tablets != 0 {
			t.Errorf("%d nodes: %+v", nodes, s)
		}
		w.run(time.Minute)
		for _, k := range []string{"before", "meanwhile", "after"} {
			if got := w.must(w.nodes[0], "GET", k); got != "_\r\n" {
				t.Errorf("%d nodes: the key set %s expired too late: %q", nodes, k, got)
			}
		}
	}
}

// If most clocks were wrong for so long that the tablets have followed them, an operator can set the time back. New
// keys then live for their full TTL, whichever node leads.
func TestTimeIsSetBack(t *testing.T) {
	for _, nodes := range short.First(1, []int{1, 3}) {
		w := newRing(t, 256, nodes)
		w.expiresIn("before", time.Hour)
		w.setClocks(10 * year)
		w.run(tabletime.SteadyFor + 15*time.Second) // quiescent tablets follow, too
		w.setClocks(0)
		w.run(5 * time.Second)
		if got := w.must(w.nodes[0], "GET", "before"); got != "_\r\n" {
			t.Fatalf("%d nodes: the tablets did not follow their clocks: the test proves nothing: %q", nodes, got)
		}
		if s := w.nodes[0].Core().StatusInfo(); s.Time.Tablets != worldTablets || s.Time.AheadMillis < year.Milliseconds() {
			t.Errorf("%d nodes: the status does not report the time: %+v", nodes, s)
		}
		for i := range slots.Tablets() {
			c := w.nodes[0].Ask("_settime", key(i))
			w.answered(time.Second, c)
			if got := c.Reply(); !strings.HasPrefix(got, ":3153") {
				t.Errorf("tablet %d of %d nodes answers %q", i, nodes, got)
			}
		}
		w.expiresIn("after", time.Minute)
		if nodes > 1 {
			l := w.Leader(slots.Tablet(slot.Of([]byte("after"))))
			l.Kill()
			w.run(5 * time.Second)
			l.Start()
		}
		w.run(20 * time.Second)
		if got := w.must(w.nodes[0], "GET", "after"); got != "$1\r\nv\r\n" {
			t.Errorf("%d nodes: a key set after the correction expired too early: %q", nodes, got)
		}
		w.run(time.Minute)
		if got := w.must(w.nodes[0], "GET", "after"); got != "_\r\n" {
			t.Errorf("%d nodes: a key expired too late: %q", nodes, got)
		}
		if s := w.nodes[0].Core().StatusInfo(); !s.Healthy {
			t.Errorf("%d nodes: %+v", nodes, s)
		}
	}
}

// switchOff stops all nodes for a time. Their clocks stay right, and synced tells whether the kernels know that.
func (w *world) switchOff(d time.Duration, synced bool) {
	for _, n := range w.nodes {
		n.Kill()
		n.SetClock(0, synced)
	}
	w.run(d)
	for _, n := range w.nodes {
		n.Start()
	}
	w.run(5 * time.Second)
}

// After a night, tokens have expired at once, and a new lock lasts for its whole TTL, although no clock is synchronised.
func TestOffForANight(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		w := newRing(t, 257, nodes)
		w.must(w.nodes[0], "SET", "token", "v", "EX", "60")
		w.switchOff(10*time.Hour, false)
		if got := w.must(w.nodes[0], "GET", "token"); got != "_\r\n" {
			t.Errorf("%d nodes: a token of the evening is still valid: %q", nodes, got)
		}
		w.must(w.nodes[0], "SET", "lock", "first", "NX", "EX", "3600")
		w.setClocks(0) // now they are synchronised
		w.run(10 * time.Second)
		if got := w.must(w.nodes[0], "SET", "lock", "second", "NX", "EX", "3600"); got != "_\r\n" {
			t.Errorf("%d nodes: the lock has a second owner: %q", nodes, got)
		}
	}
}

// Clocks that are months ahead at a start may be wrong. No command sees the old time or the new one until that is confirmed.
func TestOffForMonths(t *testing.T) {
	for name, confirm := range map[string]func(w *world){
		"a synchronised clock": func(w *world) { w.nodes[1].SetClock(0, true) },
		"steady clocks":        func(w *world) { w.run(tabletime.SteadyFor) },
		"the operator": func(w *world) {
			for i := range slots.Tablets() {
				w.must(w.nodes[0], "_settime", key(i))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newRing(t, 258, 3)
			w.must(w.nodes[0], "SET", key(0), "v", "EX", "60")
			w.switchOff(tabletime.DowntimeLimit+time.Hour, false)
			for _, words := range []string{"GET " + key(0), "SET " + key(0) + " v EX 3600"} {
				w.mustRefuse(w.nodes, 0, request.NewCommand(bytes.Fields([]byte(words))...), "time_unconfirmed", "quord set time now")
			}
			for _, kind := range []request.Kind{request.Quorum, request.Session, request.Stale} {
				var calls []*sim.Call
				for _, n := range w.nodes {
					calls = append(calls, n.AskAt(request.Level{Kind: kind, Age: time.Hour}, "GET", key(0)))
				}
				for _, c := range calls {
					w.until(10*time.Second, "the refusal", c.Over)
					if got := c.Reply(); !strings.Contains(got, "quord set time now") {
						t.Errorf("a read at the level %s gets %q", request.Level{Kind: kind, Age: time.Hour}, got)
					}
				}
			}
			confirm(w)
			w.run(10 * time.Second)
			if got := w.must(w.nodes[0], "GET", key(0)); got != "_\r\n" {
				t.Errorf("the key has outlived its TTL by a month: %q", got)
			}
			if s := w.nodes[0].Core().StatusInfo(); !s.Healthy {
				t.Errorf("%+v", s)
			}
		})
	}
}

// The days without a write do not count as downtime.
func TestARebootAfterAnIdleMonth(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		w := newRing(t, 260, nodes)
		w.must(w.nodes[0], "SET", key(0), "v")
		for range 2 { // running for so long would take the simulation hours
			w.switchOff(tabletime.DowntimeLimit/2+24*time.Hour, true)
		}
		w.switchOff(time.Minute, false)
		if got := w.must(w.nodes[0], "GET", key(0)); got != "$1\r\nv\r\n" {
			t.Errorf("%d nodes: %q", nodes, got)
		}
	}
}

// A follower has not compared the clocks yet when it takes over. It must not mistake their jump for a night.
func TestClocksThatJumpBeforeAFailover(t *testing.T) {
	w := newRing(t, 259, 3)
	w.must(w.nodes[0], "SET", key(0), "v", "EX", "600")
	w.setClocks(10 * time.Hour)
	w.run(2 * time.Second)
	w.Leader(0).Kill()
	w.run(5 * time.Second)
	if got := w.must(w.Running()[0], "GET", key(0)); got != "$1\r\nv\r\n" {
		t.Errorf("the key has expired ten minutes early: %q", got)
	}
}
