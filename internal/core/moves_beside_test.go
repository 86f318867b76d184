package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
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

// A node has missed a whole move. A client comes to it from one that has never read the tablet which the key has left.
func TestATokenTellsOfAMove(t *testing.T) {
	w := newRing(t, 3, 5)
	k := jobKeys(1)[0]
	holds := func(n *sim.Machine) bool { return n.Core().HasReplica(oldTablet(k)) }
	late := w.nodes[slices.IndexFunc(w.nodes, holds)]
	w.storeOwnNames(late, []string{k})
	session := request.Level{Kind: request.Session}
	w.answered(time.Second, late.AskAt(session, "GET", k))
	w.run(time.Second)
	w.Split(late)
	other := w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return !holds(n) })]
	w.run(5 * time.Second)
	w.client(other, "EXISTS", k)
	w.beginMove(other, jobsTogether)
	w.until(time.Minute, "the end of the move", func() bool {
		l := other.Core().Slots().Layout()
		return l.Number() > 0 && !l.IsMoving()
	})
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
	w.run(time.Millisecond)
	c := late.AskAt(session, "GET", k)
	if w.answered(20*time.Second, c); c.OK() && c.Reply() != bulk("new") {
		t.Errorf("a session read goes back to %q", c.Reply())
	}
	w.Heal()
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
