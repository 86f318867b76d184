package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/serving/cut"
	"github.com/quorddb/quord/internal/serving/sessiontoken"
	"github.com/quorddb/quord/internal/sim"
)

// backedUp makes a backup of a cluster of one node, and returns the parts of its keys.
func (w *world) backedUp(backup uint64) (all []string) {
	w.t.Helper()
	n := w.nodes[0]
	for _, t := range w.mustCut(n, backup).Tablets {
		var page *wire.BackupPage
		n.Do(func(c *core.Core) {
			q := wire.BackupRead{Backup: backup, Tablet: uint32(t.Slots[0]), Index: uint64(t.Index)}
			c.Backups().Read(n.Node(), q, func(p *wire.BackupPage) { page = p })
		})
		w.until(2*cut.ReadTimeout, "a page", func() bool { return page != nil })
		for items := page.Items; len(items) > 0; {
			item, rest, err := parts.Cut(items)
			if err != nil {
				w.t.Fatal(err)
			}
			items, all = rest, append(all, string(item.Body))
		}
	}
	w.run(2 * time.Minute) // the backup is forgotten
	slices.Sort(all)
	return all
}

// A backup walks stored keys, but each type opens its key by name.
func TestABackupHasKeysOfAllTypesInTheirNewPlaces(t *testing.T) {
	const fill = `for _, n in ipairs({2, 300}) do for i = 1, n do
		redis.call('hset', 'job:hash' .. n, 'f' .. i, i) redis.call('zadd', 'job:zset' .. n, i, 'm' .. i) redis.call('sadd', 'job:set' .. n, 'm' .. i)
		redis.call('rpush', 'job:list' .. n, i) redis.call('xadd', 'job:stream' .. n, i .. '-1', 'f', i)
		redis.call('append', 'job:string' .. n, string.rep('x', 300))
	end end`
	w := newCluster(t, sim.Config{Seed: 1, Quiet: true}, 1)
	n := w.nodes[0]
	w.pausedMove(n)
	w.want("the data", w.client(n, "EVAL", fill, "0"), "_\r\n")
	during := w.backedUp(1)
	w.endOfMove()
	if after := w.backedUp(2); len(after) < 12 || !slices.Equal(during, after) {
		t.Errorf("a backup during the move has %d parts, and differs from one with %d after it", len(during), len(after))
	}
}

// missMove cuts a node off whose clients have read a key from its own replica. Then the key moves. other has never held its old place.
func (w *world) missMove(k string) (late, other *sim.Machine) {
	holds := func(n *sim.Machine) bool { return n.Core().HasReplica(oldTablet(k)) }
	late = w.nodes[slices.IndexFunc(w.nodes, holds)]
	w.storeOwnNames(late, []string{k})
	w.answered(time.Second, late.AskAt(request.Level{Kind: request.Session}, "GET", k))
	w.run(time.Second)
	w.Split(late)
	other = w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return !holds(n) })]
	w.run(5 * time.Second)
	w.client(other, "EXISTS", k)
	w.beginMove(other, jobsTogether)
	w.until(time.Minute, "the end of the move", func() bool {
		l := other.Core().Slots().Layout()
		return l.Number() > 0 && !l.IsMoving()
	})
	return late, other
}

// mustNotGoBack checks that a session read of a key gives the value "new", or fails. Then it ends the partition.
func (w *world) mustNotGoBack(n *sim.Machine, k string) {
	w.t.Helper()
	w.run(time.Millisecond)
	c := n.AskAt(request.Level{Kind: request.Session}, "GET", k)
	if w.answered(20*time.Second, c); c.OK() && c.Reply() != bulk("new") {
		w.t.Errorf("a session read goes back to %q", c.Reply())
	}
	w.Heal()
}

// A node has missed a whole move. A client comes to it from one that has never read the tablet which the key has left.
func TestATokenTellsOfAMove(t *testing.T) {
	w := newRing(t, 3, 5)
	k := jobKeys(1)[0]
	late, other := w.missMove(k)
	w.want("SET", w.client(other, "SET", k, "new"), "+OK\r\n")
	// Only the position of the key's new tablet says something new.
	token := sessiontoken.Encode(other.Core().Membership().Cluster(), other.Core().Slots().Layout().Number(), nil)
	if real, err := sessiontoken.Decode(other.Core().Membership().Cluster(), []byte(other.Core().SessionToken())); err != nil || real.Layout == 0 {
		t.Fatalf("the token lacks the layout: %+v, %v", real, err)
	}
	late.Do(func(c *core.Core) {
		if err := c.AdoptSession([]byte(token)); err != nil {
			t.Error(err)
		}
	})
	w.mustNotGoBack(late, k)
}

// keptReplies is a tablet.Waiter.
type keptReplies struct{ replies [][]byte }

func (k *keptReplies) Ended(_ request.Outcome, replies [][]byte) { k.replies = slices.Clone(replies) }

// A node has missed a whole move, and hears nothing but the coordinator's reply to a write of its client. That names only the new tablet.
func TestTheCoordinatorTellsOfAMove(t *testing.T) {
	w := newRing(t, 3, 5)
	k := jobKeys(1)[0]
	late, _ := w.missMove(k)
	w.run(time.Second)
	var answer keptReplies
	others := slices.DeleteFunc(w.Running(), func(n *sim.Machine) bool { return n == late })
	others[slices.IndexFunc(others, func(n *sim.Machine) bool { return n.Core().Replica(0) != nil && n.Core().Replica(0).Serving() })].Do(func(c *core.Core) {
		core.Coordinate(c, statemachine.RequestID{Node: ident.NodeID{1}, Boot: 1, Number: 1, Low: 1}, []request.Command{multi(nil, "SET "+k+" new")}, &answer)
	})
	w.until(10*time.Second, "the reply", func() bool { return len(answer.replies) == 2 })
	positions, err := txn.DecodePositions(answer.replies[1])
	if err != nil || len(positions) != 1 || positions[0].Tablet != jobsTablet {
		t.Fatalf("the positions: %+v, %v", positions, err)
	}
	late.Do(func(c *core.Core) { core.TakePosition(c, positions[0]) })
	w.mustNotGoBack(late, k)
}

// A listener that cleans up after `expired` must not destroy the next key of that name. That may be in another tablet, or be created by
// the coordinator in the same one.
func TestExpiredPrecedesTheNextCreation(t *testing.T) {
	for _, moving := range []bool{true, false} {
		w := newRing(t, 3, 1)
		n, k := w.nodes[0], jobKeys(20)
		w.change(n, registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{"notify-keyspace-events": "Kx$"}}})
		w.storeOwnNames(n, k)
		if moving {
			w.pausedMove(n)
		}
		w.run(time.Second)
		events := map[string]string{}
		w.OnPublish = func(m pubsub.Message) { events[string(m.Channel)] += string(m.Payload) + " " }
		for _, key := range k { // the sweep comes first for some
			w.client(n, "PEXPIRE", key, "10")
			w.run(11 * time.Millisecond)
			w.want("SET", w.coordinated(n, "SET", key, key), "+OK\r\n")
		}
		w.run(time.Second)
		for _, key := range k {
			if got := events["__keyspace@0__:"+key]; got != "expired set " {
				t.Errorf("the events of %s, which is moving (%t): %s", key, moving, got)
			}
		}
		if got := n.Core().Metrics().Expired; got != uint64(len(k)) {
			t.Errorf("%d keys are counted as expired", got)
		}
	}
}

// Clients get no more space on a full disk, and neither does a move.
func TestAMoveStopsAtAFullDisk(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.MinFree = testMinFree }}, 1)
	n, k := w.nodes[0], jobKeys(3)
	w.storeOwnNames(n, k)
	w.pausedMove(n)
	setDiskFree(n, testMinFree/2)
	w.run(3 * time.Second)
	w.endOfMove()
	if m := n.Core().Membership().Registry().Move(); m.Moved > 0 || !strings.Contains(m.Turned, "disk") {
		t.Errorf("the move has ended with %+v", m)
	}
	w.mustHaveOnce(n, k)
}

// The writes of an import belong to an attempt. They are served during a move, also if it begins under them, unless they are superseded.
func TestAnImportIsServedDuringAMove(t *testing.T) {
	w := newRing(t, 3, 1)
	n, k := w.nodes[0], jobKeys(40)
	for tab := range slots.Tablets() {
		w.want("the attempt", w.reply(n.Submit(&request.Request{
			Tablet: tab, TabletEnd: slots.Range(tab).End, Write: true, Commands: []request.Command{line("_attempt", "import", "7")},
		})), "+OK\r\n")
	}
	plan := func(attempt uint32, keys []string, suffix string) *sim.Pipeline {
		var commands [][]string
		for _, key := range keys {
			commands = append(commands, []string{"DEL", key}, []string{"SET", "other" + key, "1"}, []string{"SET", key, key + suffix})
		}
		return n.PlanAttempt(attempt, commands)
	}
	early := plan(7, k[:20], "")
	w.pausedMove(n)
	for i, q := range []*sim.Pipeline{early, plan(7, k[20:], ""), plan(6, k, "late")} {
		q.Send()
		w.until(30*time.Second, "the pipeline", q.Over)
		for _, reply := range q.Replies {
			if superseded := i == 2; (reply[0] == '-') != superseded || superseded && !strings.HasPrefix(reply, "-SUPERSEDED") {
				t.Fatalf("pipeline %d has the reply %q", i, reply)
			}
		}
	}
	w.endOfMove()
	w.mustHaveOnce(n, k)
}
