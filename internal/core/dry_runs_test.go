package core_test

import (
	"crypto/ed25519"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// newPolled returns a cluster with one tablet, its leader and the other nodes.
func newPolled(t *testing.T, cfg sim.Config, nodes int) (w *world, leader *sim.Machine, others []*sim.Machine) {
	cfg.Tablets = 1
	w = newCluster(t, cfg, nodes)
	leader, others = w.nodesOf(0)
	w.must(leader, "SET", "lock", "me")
	return w, leader, others
}

// entriesOf returns how many entries the log of tablet 0 gets during a call.
func (w *world) entriesOf(call func()) uint64 {
	before := w.Leader(0).Core().Replica(0).LastIndex()
	call()
	return w.Leader(0).Core().Replica(0).LastIndex() - before
}

// Polls need no log entry at any node, whether they come often or the lease has long expired.
func TestPollsNeedNoEntry(t *testing.T) {
	const script = "return redis.call('zrangebyscore', KEYS[1], 0, 5)[1]"
	for _, nodes := range []int{1, 3} {
		w, leader, _ := newPolled(t, sim.Config{Seed: 1}, nodes)
		w.must(leader, "EVAL", script, "1", "due")
		for _, pause := range []time.Duration{0, 3 * time.Second} {
			for _, n := range w.nodes {
				for reply, poll := range map[string][][]string{
					"_\r\n":  {{"RPOP", "jobs"}, {"SET", "lock", "you", "NX"}, {"EVAL", script, "1", "due"}},
					":0\r\n": {{"DEL", "absent"}},
				} {
					for _, args := range poll {
						var got string
						if entries := w.entriesOf(func() { w.run(pause); got = w.must(n, args...) }); entries > 0 || got != reply {
							t.Errorf("%d nodes, after %v: %q at %s answers %q, and takes %d entries", nodes, pause, args, n.Name(), got, entries)
						}
					}
				}
			}
		}
	}
}

// A node of an earlier format would misread the request for a dry run. A write that asks for replicas has to count them.
func TestSomePollsNeedAnEntry(t *testing.T) {
	w, leader, others := newPolled(t, sim.Config{Seed: 1, Format: uint32(format.DryRuns.Since - 1)}, 3)
	if w.entriesOf(func() { w.must(others[0], "RPOP", "jobs"); w.must(leader, "RPOP", "jobs") }) != 2 {
		t.Error("a tablet of an earlier format has made a dry run")
	}
	w, leader, others = newPolled(t, sim.Config{Seed: 1}, 3)
	others[0].Kill()
	c := leader.AskCopies(3, []string{"DEL", "absent"})
	if w.answered(10*time.Second, c); !strings.HasPrefix(c.Reply(), "-NOQUORUM") {
		t.Errorf("a write for three replicas answers %q while one is dead", c.Reply())
	}
}

// A leader that was replaced without its knowledge must not tell a worker that there is no job.
func TestACutOffLeaderAnswersNoPoll(t *testing.T) {
	w, old, others := newPolled(t, sim.Config{Seed: 1}, 3)
	w.must(old, "RPOP", "jobs")
	resume := old.Pause()
	w.Split(old)
	w.until(20*time.Second, "another leader", func() bool {
		return others[0].Core().Replica(0).Serving() || others[1].Core().Replica(0).Serving()
	})
	w.must(others[0], "RPUSH", "jobs", "job")
	if !old.Core().Replica(0).Serving() {
		t.Fatal("the old leader knows of its successor: the test proves nothing")
	}
	w.Heal()
	poll := old.Ask("RPOP", "jobs")
	resume()
	if w.answered(10*time.Second, poll); poll.Reply() != "$3\r\njob\r\n" {
		t.Errorf("the poll at the old leader answers %q", poll.Reply())
	}
}

// An RPOP takes the last job, and its reply is lost. The retry gets the job, at the same leader and if its own node has become the leader.
func TestARepeatedPopHasNoDryRun(t *testing.T) {
	for _, dies := range []bool{false, true} {
		w, leader, others := newPolled(t, sim.Config{Seed: 1}, 3)
		w.must(leader, "RPUSH", "a", "job")
		w.must(leader, "RPUSH", "b", "job")
		g := leader.Core().Replica(0)
		before := g.LastIndex()
		resume := leader.Pause() // so that one append has both pops; a second one may wait for the answer to the first
		pops := []*sim.Call{others[0].Ask("RPOP", "a"), others[1].Ask("RPOP", "b")}
		w.run(20 * time.Millisecond)
		resume()
		w.until(time.Second, "the entries of the pops", func() bool { return g.LastIndex() == before+2 })
		resume = leader.Pause()
		w.until(time.Second, "their replication", func() bool {
			return others[0].Core().Replica(0).LastIndex() == before+2 && others[1].Core().Replica(0).LastIndex() == before+2
		})
		if dies {
			leader.Kill()
		} else {
			w.run(20 * time.Millisecond)
			w.Disconnect(leader, others[0])
			resume()
		}
		w.answered(10*time.Second, pops...)
		for _, pop := range pops {
			if pop.Reply() != "$3\r\njob\r\n" {
				t.Errorf("the repeated pop answers %q; the leader has died: %t", pop.Reply(), dies)
			}
		}
	}
}

// A client that does not know whether it has got a lock deletes it. The lock must not appear afterwards.
func TestAPollWaitsForAnUncertainWrite(t *testing.T) {
	w, leader, others := newPolled(t, sim.Config{Seed: 1}, 3)
	release := []func(){others[0].HoldSyncs(), others[1].HoldSyncs()}
	set := leader.Submit(&request.Request{
		TabletEnd: leader.Core().Slots().Range(0).End, Write: true, Deadline: leader.Now().Mono + 50*time.Millisecond,
		Commands: []request.Command{sim.Command("SET", "k", "me", "NX")},
	})
	if w.answered(time.Second, set); !set.Outcome().Uncertain() {
		t.Fatalf("SET answers %q: the test proves nothing", set.Reply())
	}
	del := leader.Ask("DEL", "k")
	w.run(20 * time.Millisecond)
	release[0]()
	release[1]()
	if w.answered(time.Second, del); del.Reply() != ":1\r\n" {
		t.Errorf("DEL has overtaken the SET of its client, and answers %q", del.Reply())
	}
}

// A lock that is taken and a full cluster both refuse SET NX. The client hears of the memory, as from Redis.
func TestAPollAtAFullCluster(t *testing.T) {
	w, leader, _ := newPolled(t, sim.Config{Seed: 1}, 1)
	w.limit(1, "noeviction")
	c := leader.Ask("SET", "lock", "you", "NX")
	if w.answered(10*time.Second, c); c.Outcome() != request.OutOfMemory {
		t.Errorf("SET NX at a full cluster answers %q", c.Reply())
	}
}

// A script that writes by chance does so as often as it asks for. The entry must not draw again after its dry run.
func TestAnEntryHasTheLuckOfItsDryRun(t *testing.T) {
	const script = "if math.random(2) == 1 then return redis.call('incr', KEYS[1]) end return 0"
	for _, nodes := range []int{1, 3} {
		w, leader, _ := newPolled(t, sim.Config{Seed: 1}, nodes)
		w.must(leader, "EVAL", script, "1", "n")
		seen := map[bool]int{}
		for range 40 {
			var reply string
			w.run(100 * time.Millisecond)
			entries := w.entriesOf(func() { reply = w.must(leader, "EVAL", script, "1", "n") })
			if seen[entries > 0]++; entries > 0 && reply == ":0\r\n" {
				t.Fatal("the dry run has written, and its entry has not")
			}
		}
		if len(seen) != 2 {
			t.Errorf("all dry runs make the same choice: %v", seen)
		}
	}
}

// The worker does not wait for the disk in a dry run.
func TestColdKeysHaveNoDryRun(t *testing.T) {
	w := newColdWorld(t, 1)
	w.must(w.nodes[0], "SET", "lock", "me")
	w.forget()
	w.must(w.nodes[0], "SET", "lock", "you", "NX")
	w.mustNotHaveWaited("SET NX")
}

// A writer that has lost its reply sends the version again, and gets the number of its leaf. That needs no entry, and neither do refusals.
func TestALedgerAnswersInADryRun(t *testing.T) {
	w, leader, _ := newPolled(t, sim.Config{Seed: 1}, 3)
	w.addLedger()
	w.plain(leader, "QUORD.WRITER", invoices.Prefix, "ALLOW", string(bob[ed25519.SeedSize:]))
	w.want("the first version", w.sign(leader, "invoice:7", "bill"), ":1\r\n")
	w.want("another key", w.sign(leader, "invoice:8", "bill"), ":2\r\n")
	for _, n := range w.nodes {
		entries := w.entriesOf(func() {
			w.want("the repeated version", w.sign(n, "invoice:7", "bill"), ":1\r\n")
			if got := w.sign(n, "invoice:7", "forged"); !strings.HasPrefix(got, "-CONFLICT") {
				t.Errorf("another first version answers %q", got)
			}
		})
		if entries > 0 {
			t.Errorf("a repeated and a refused version at %s take %d entries", n.Name(), entries)
		}
	}
	w.want("the next version", w.sign(leader, "invoice:9", "bill"), ":3\r\n")
}

// A poll of a key in a ledger has the same answer with and without a dry run.
func TestPollsOfALedger(t *testing.T) {
	w, leader, _ := newPolled(t, sim.Config{Seed: 1}, 1)
	w.addLedger()
	w.plain(leader, "QUORD.WRITER", invoices.Prefix, "ALLOW", string(bob[ed25519.SeedSize:]))
	w.sign(leader, "invoice:7", "bill")
	for _, poll := range [][]string{{"DEL", "invoice:7"}, {"DEL", "invoice:8"}, {"RPOP", "invoice:8"}, {"SET", "invoice:7", "x", "NX"}} {
		var got string
		if w.entriesOf(func() { got = w.plain(leader, poll...) }) > 0 {
			t.Errorf("%q takes an entry", poll)
		}
		var logged *sim.Call
		if w.entriesOf(func() { logged = leader.AskCopies(1, poll); w.answered(time.Second, logged) }) == 0 {
			t.Fatal("a write that asks for replicas takes no entry: the test proves nothing")
		}
		if got != logged.Reply() {
			t.Errorf("%q answers %q in a dry run, and %q through the log", poll, got, logged.Reply())
		}
	}
}

// A poll that needs no turn still renews the lease, so that the next ones need not wait for a majority.
func TestPollsRenewTheLease(t *testing.T) {
	w, leader, _ := newPolled(t, sim.Config{Seed: 1}, 3)
	w.must(leader, "RPOP", "jobs")
	for range 200 {
		w.run(20 * time.Millisecond)
		if poll := leader.Ask("RPOP", "jobs"); poll.Reply() != "_\r\n" {
			t.Fatalf("a poll has to wait, or answers %q", poll.Reply())
		}
	}
}
