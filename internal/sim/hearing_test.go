package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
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

// isolate cuts a node off from the others, and returns one of these. The node has led tablet 0 if led is set.
func isolate(w *World, led bool) (alone, other *Machine) {
	alone = w.Leader(0)
	if !led {
		alone = w.machines[(alone.index+1)%3]
	}
	w.Split(alone)
	w.Run(3 * sec)
	return alone, w.machines[(alone.index+1)%3]
}

// Celery's worker ends at an error, and a null would let a worker take an outage for an idle queue. So a command outlasts the outage.
func TestACommandWaitsForALeader(t *testing.T) {
	for i, row := range []struct {
		tablets int
		line    string
		write   []string
	}{
		{1, "BRPOP q 1", []string{"RPUSH", "q", "job"}},
		{1, "BRPOP q 1", nil},
		{4, "BRPOP q b d q2 q3 1", []string{"RPUSH", "q", "job"}},
		{4, "BRPOP q b d q2 q3 1", nil},
		{1, "XREAD BLOCK 1000 STREAMS s $", nil},
	} {
		for _, busy := range []bool{false, true} {
			w := threeNodes(t, uint64(i), row.tablets)
			alone, other := isolate(w, busy == (i%2 == 0))
			want := blocking.ErrTimeout
			if row.write != nil {
				want = nil
				w.after(5*sec, func() { other.Ask(row.write...) })
			}
			w.after(15*sec, w.Heal)
			if took, err := takeWith(&blocking.Taker{ServedAtOnce: busy}, alone, sec, row.line); !errors.Is(err, want) || took < 15*sec || took > 19*sec {
				t.Errorf("%s, tried first: %t, ends after %v with %v, want %v", row.line, busy, took, err, want)
			}
		}
	}
}

// leavingHost is the host of a client that goes away at a certain time.
type leavingHost struct {
	fanout.Host
	at time.Duration
}

func (h leavingHost) Gone() bool { return h.Now() >= h.at }

func (h leavingHost) Wait(until time.Duration) error {
	if err := h.Host.Wait(until); err != nil || !h.Gone() {
		return err
	}
	return fanout.ErrGone
}

// A worker with a socket timeout gives up in an outage. Its pop must not take a job when the leader is back.
func TestThePopOfAClientThatHasGoneTakesNothing(t *testing.T) {
	for i := range 4 {
		w := threeNodes(t, 1, 1)
		replyOf(w, w.machines[0].Ask("RPUSH", "q", "job"))
		alone, other := isolate(w, i < 2)
		w.after(400*ms, w.Heal)
		args := strings.Fields("BRPOP q 0")
		replyOf(w, alone.call(new(Call), args, func(client *fanout.Client) ([]byte, error) {
			client.Database, client.Host = DatabaseOf("q"), leavingHost{client.Host, client.Now() + 300*ms}
			return (&blocking.Taker{ServedAtOnce: i%2 == 0}).Take(client, plainSession{}, toBytes(args), 0)
		}))
		w.Run(10 * sec)
		if got := replyOf(w, other.Ask("LLEN", "q")); got != ":1\r\n" {
			t.Errorf("case %d: the length of the queue is %q", i, got)
		}
	}
}

// A leader that is cut off does not learn of new jobs. A client of Redis Cluster can go to another node, if it gets an error.
func TestAClusterAwarePopLeavesALeaderWithoutMajority(t *testing.T) {
	w := threeNodes(t, 1, 1)
	leader, args := w.Leader(0), strings.Fields("BRPOP q 0")
	w.after(sec, func() { w.Split(leader) })
	var err error
	pop := leader.call(new(Call), args, func(client *fanout.Client) (reply []byte, _ error) {
		client.Shard = func() []slot.Range { return nil }
		reply, err = new(blocking.Taker).Take(client, plainSession{}, toBytes(args), 0)
		return reply, nil
	})
	begun := w.now
	replyOf(w, pop)
	if took := w.now - begun; !strings.HasPrefix(fmt.Sprint(err), "CLUSTERDOWN") || took < 5*sec || took > 7*sec {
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

// A client of the Load gives up its pop in a long outage. That is no violation, and ends the command.
func TestTheLoadLeavesAPopInAnOutage(t *testing.T) {
	w := threeNodes(t, 1, 1)
	l := w.newLoad(0, sec, 0, 0)
	c := l.newClient(0)
	c.at, _ = isolate(w, false)
	c.askAll([]pendingOp{{k: &keyHistory{name: "{q}a", kind: listed}, o: op{verb: blpop}, waits: true}}, func() {})
	w.Run(20 * sec)
	if commands := len(c.at.proc.hosts); len(w.violations) > 0 || c.busy || commands > 0 || l.Uncertain != 1 {
		t.Errorf("%d commands are left, %d are uncertain, and the violations are %v", commands, l.Uncertain, w.violations)
	}
}

// partialOutage returns a node that reaches the coordinator and the list "up", which has a job. It reaches no leader of the key "down".
func partialOutage(t *testing.T) (m *Machine, keys *strings.Replacer) {
	w := threeNodes(t, 1, 8)
	w.Add().Join(w.machines[0])
	w.Add().Join(w.machines[0])
	w.Run(5 * sec)
	for w.Unsettled() != "" && w.now < 5*time.Minute {
		w.Run(100 * ms)
	}
	keyIn := func(tablet uint32) string {
		for i := 0; ; i++ {
			if key := fmt.Sprint("q", i); DatabaseOf(key) == 0 && w.Leader(0).Core().Slots().TabletOf(0, []byte(key)) == tablet {
				return key
			}
		}
	}
	m = w.Leader(0)
	for tablet := range m.Core().Slots().Tablets() {
		for _, a := range w.machines {
			for _, b := range w.machines[:a.index] {
				both := func(t uint32) bool { return a.Core().Replica(t) != nil && b.Core().Replica(t) != nil }
				if a != m && b != m && both(tablet) && !both(0) {
					keys = strings.NewReplacer("up", keyIn(0), "down", keyIn(tablet))
					replyOf(w, m.Ask("RPUSH", keyIn(0), "job"))
					w.Split(a, b)
					w.Run(5 * sec)
					return m, keys
				}
			}
		}
	}
	t.Fatal("no tablet can fail alone")
	return nil, nil
}

// The second key has a job, but the first one has priority and no leader. Many such workers must not fill the node with requests.
func TestAPopRestsInAPartialOutage(t *testing.T) {
	m, keys := partialOutage(t)
	w, before, most := m.w, m.Core().Metrics().Pending, 0
	for at := sec; at < 15*sec; at += 70 * ms {
		w.after(at, func() { most = max(most, m.Core().Metrics().Pending-before) })
	}
	w.after(15*sec, w.Heal)
	if took, err := takeWith(new(blocking.Taker), m, 0, keys.Replace("BRPOP down up 0")); err != nil || took < 15*sec || took > 19*sec || most > 10 {
		t.Errorf("the pop ends after %v with %v, and had %d requests under way", took, err, most)
	}
}

// A client of Redis Cluster gets its error after one request timeout, whichever tablet has no leader.
func TestAClusterAwarePopFailsInAPartialOutage(t *testing.T) {
	m, keys := partialOutage(t)
	for _, line := range []string{"BRPOP {up}empty down 0", "BRPOP down up 0", "BLMOVE up down LEFT LEFT 0", "XREAD BLOCK 0 STREAMS down $"} {
		args := strings.Fields(keys.Replace(line))
		pop := m.call(new(Call), args, func(client *fanout.Client) ([]byte, error) {
			client.Shard = func() []slot.Range { return nil }
			return new(blocking.Taker).Take(client, plainSession{}, toBytes(args), 0)
		})
		if !m.w.Until(time.Minute, pop.Over) {
			t.Fatalf("%s has no end", line)
		}
		m.w.Run(ms)
		if got := pop.Reply(); !strings.Contains(got, "CLUSTERDOWN") || pop.Took < 4*sec || pop.Took > 6*sec {
			t.Errorf("%s ends after %v with %q", line, pop.Took, got)
		}
	}
}

// Short outages do not add up to the request timeout.
func TestAClusterAwarePopOutlastsShortOutages(t *testing.T) {
	w := threeNodes(t, 1, 1)
	m, args := w.Follower(0), strings.Fields("BRPOP q 0")
	for at := sec; at < 30*sec; at += 7 * sec {
		w.after(at, func() { w.Split(m) })
		w.after(at+3*sec, w.Heal)
	}
	w.after(36*sec, func() { m.Ask("RPUSH", "q", "job") })
	got := replyOf(w, m.call(new(Call), args, func(client *fanout.Client) ([]byte, error) {
		client.Database, client.Shard = DatabaseOf("q"), func() []slot.Range { return nil }
		return new(blocking.Taker).Take(client, plainSession{}, toBytes(args), 0)
	}))
	if !strings.HasSuffix(got, bulk("job")) {
		t.Errorf("the pop ends with %q", got)
	}
}

// A pop with keys in two tablets is promised an element of each. It takes one, and must not hide the rest from the next clients.
func TestAPopOfSeveralKeysHidesNoElement(t *testing.T) {
	w := threeNodes(t, 1, 16)
	for i := range 54 {
		first, second := fmt.Sprint("first", i), fmt.Sprint("second", i)
		replyOf(w, w.machines[0].Ask("RPUSH", first, "a", "b"))
		replyOf(w, w.machines[0].Ask("RPUSH", second, "c"))
		for j, keys := range []string{first + " " + second, []string{second, first}[i%2], []string{first, second}[i%2]} {
			if took, err := takeWith(new(blocking.Taker), w.machines[(i+j*(i/3))%3], ms, "BLPOP "+keys+" 0.001"); err != nil || took > 50*ms {
				t.Fatalf("BLPOP %s ends after %v with %v", keys, took, err)
			}
		}
	}
}
