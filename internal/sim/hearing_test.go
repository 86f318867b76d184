package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/serving/blocking"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// threeNodes returns a settled cluster whose nodes exchange messages.
func threeNodes(t *testing.T, seed uint64, tablets int) *World {
	w := New(Config{Seed: seed, Tablets: tablets, Quiet: true, RequestTimeout: 4 * sec})
	t.Cleanup(w.Close)
	w.gather(0)
	first := w.Found()
	w.Add().Join(first)
	w.Add().Join(first)
	for w.Unsettled() != "" && w.now < time.Minute {
		w.Run(100 * ms)
	}
	return w
}

// replyOf waits for the reply to a call.
func replyOf(w *World, c *Call) string {
	w.Until(time.Minute, c.Over)
	return c.Reply()
}

// takeWith executes a command that waits, and returns its error and its duration.
func takeWith(taker *blocking.Taker, m *Machine, timeout time.Duration, line string) (took time.Duration, err error) {
	args, begun := strings.Fields(line), m.w.now
	replyOf(m.w, m.call(new(Call), args, func(client *fanout.Client) (reply []byte, _ error) {
		client.Database = Command(args...).Database
		reply, err = taker.Take(client, plainSession{}, toBytes(args), timeout)
		return reply, nil
	}))
	return m.w.now - begun, err
}

// A worker that polls must not take an outage for an idle queue, whether its node has led the tablet or not.
func TestAPopReportsAnOutage(t *testing.T) {
	for i := range 4 {
		w := threeNodes(t, 1, 1)
		survivor := w.machines[(w.Leader(0).index+i%2)%3]
		for _, m := range w.machines {
			if m != survivor {
				m.Kill()
			}
		}
		if i >= 2 {
			w.Run(time.Minute)
		}
		for nulls := 0; i < 2 && nulls < 2; nulls++ {
			if took, err := takeWith(new(blocking.Taker), survivor, 1500*ms, "BRPOP q 1.5"); !errors.Is(err, blocking.ErrTimeout) || took > 1600*ms {
				t.Errorf("case %d: early in the outage, a pop ends after %v with %v", i, took, err)
			}
		}
		if took, err := takeWith(new(blocking.Taker), survivor, 2*sec, "BRPOP q 2"); !strings.HasPrefix(fmt.Sprint(err), "CLUSTERDOWN") || took > 2*sec {
			t.Errorf("case %d: late in the outage, a pop ends after %v with %v", i, took, err)
		}
	}
}

// A leader that is cut off does not learn of new jobs, so its clients must not go on waiting there.
func TestAPopLeavesALeaderWithoutMajority(t *testing.T) {
	w := threeNodes(t, 1, 1)
	leader := w.Leader(0)
	w.after(sec, func() { w.Split(leader) })
	if took, err := takeWith(new(blocking.Taker), leader, 0, "BRPOP q 0"); !strings.HasPrefix(fmt.Sprint(err), "CLUSTERDOWN") || took < 5*sec || took > 7*sec {
		t.Errorf("the pop ends after %v with %v", took, err)
	}
}

// A worker gets its job at once, also if its node reaches the leader only through another one.
func TestAPopWaitsBehindABrokenLink(t *testing.T) {
	w := threeNodes(t, 1, 1)
	leader := w.Leader(0)
	cutOff := w.machines[(leader.index+1)%3]
	w.Sever(leader, cutOff)
	w.Run(3 * sec)
	w.after(6*sec, func() { leader.Ask("RPUSH", "q", "job") })
	if took, err := takeWith(new(blocking.Taker), cutOff, 0, "BRPOP q 0"); err != nil || took > 6200*ms {
		t.Errorf("the pop ends after %v with %v", took, err)
	}
}

// Programs delete consumers that are idle. One that polls is not, and costs few log entries.
func TestAConsumerThatPollsIsNotIdle(t *testing.T) {
	w := threeNodes(t, 1, 1)
	m, g := w.machines[1], w.Leader(0).Core().Replica(0)
	replyOf(w, m.Ask("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"))
	before, consumers := g.Applied(), new(blocking.Consumers)
	for range 100 {
		_, err := takeWith(&blocking.Taker{Consumers: consumers}, m, 100*ms, "XREADGROUP GROUP g c BLOCK 100 STREAMS s >")
		info, idle := replyOf(w, m.Ask("XINFO", "CONSUMERS", "s", "g")), 0
		_, rest, _ := strings.Cut(info, "idle\r\n:")
		if n, _ := fmt.Sscan(rest, &idle); !errors.Is(err, blocking.ErrTimeout) || n == 0 || idle > 2500 {
			t.Fatalf("after a poll that ends with %v, the consumers are %q", err, info)
		}
	}
	if entries := g.Applied() - before; entries > 6 {
		t.Errorf("100 polls in ten seconds take %d entries", entries)
	}
}

// A worker that waits for three elements holds up no other one. It is woken at once, even if its list gets shorter in bytes.
func TestAMoveWaitsForEnoughElements(t *testing.T) {
	w := threeNodes(t, 1, 4)
	m := w.machines[1]
	var pop *Call
	w.after(100*ms, func() { m.Ask("RPUSH", "{a}q", "first", strings.Repeat("long", 20)) })
	w.after(200*ms, func() {
		args := strings.Fields("BLPOP {a}q 1")
		pop = m.call(new(Call), args, func(client *fanout.Client) ([]byte, error) {
			client.Database = DatabaseOf(args[1])
			return (&blocking.Taker{ServedAtOnce: true}).Take(client, plainSession{}, toBytes(args), sec)
		})
	})
	w.after(300*ms, func() { m.Ask("RPUSH", "{a}new", "1", "2", "3") })
	w.after(2*sec, func() { m.Ask("RENAME", "{a}new", "{a}q") })
	took, err := takeWith(new(blocking.Taker), w.machines[2], 0, "BLMOVEM {a}q b LEFT RIGHT 0 EXACTLY 3 BULK")
	if err != nil || took < 2*sec || took > 2500*ms || !strings.HasSuffix(pop.Reply(), bulk("first")) {
		t.Errorf("the move ends after %v with %v, and the pop with %q", took, err, pop.Reply())
	}
}
