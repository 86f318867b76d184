package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/watching"
)

// watcher is a client that watches keys which nobody else uses. So it knows the right reply to each EXEC: null if it has changed the key
// itself, and otherwise success, whatever the cluster has done meanwhile.
type watcher struct {
	t      *Transactions
	name   int
	chance *rand.Rand
	rounds int
}

// watchRound is the use of one key, from its creation to its deletion.
type watchRound struct {
	key             string
	before, between [][]string // the commands before WATCH, and those between WATCH and EXEC
	queued          [][]string // from MULTI to EXEC
	changes         bool       // a command in between changes the key
	moves           uint64     // that had begun before WATCH
}

// Neighbour returns another key that begins with key. If both are absent and in one slot, they share their version.
func Neighbour(key string) string {
	for i := 0; ; i++ {
		if other := fmt.Sprint(key, "-", i); record.HashOf([]byte(other))>>56 == record.HashOf([]byte(key))>>56 {
			return other
		}
	}
}

// draw returns the next round. Its keys have the prefix of the other transactions, so they move with those.
func (c *watcher) draw() *watchRound {
	c.rounds++
	key := fmt.Sprintf([]string{"tw%d:%d", "tw{%d:%d}"}[c.chance.IntN(2)], c.name, c.rounds)
	near := Neighbour(key)
	r := &watchRound{key: key, between: [][]string{{"SET", near, "1"}, {"DEL", near}}}
	r.before = [][]string{{"GET", key}, {"SET", key, "1"}, {"DEL", key}}[:1+c.chance.IntN(3)]
	if r.changes = c.chance.IntN(3) == 0; r.changes {
		r.between = append([][]string{{"SET", key, "1"}, {"DEL", key}}[:1+c.chance.IntN(2)], r.between...)
	}
	inner := [][]string{{"SET", key, "2"}, {"GET", key}, {"DEL", key, fmt.Sprint("elsewhere", c.rounds)}}[c.chance.IntN(3)]
	r.queued = [][]string{{"MULTI"}, inner, {"EXEC"}}
	return r
}

// begin begins the next round, once all tablets remember their deletions.
func (c *watcher) begin() {
	w := c.t.w
	if c.t.stopped {
		return
	}
	m := w.serving(c.chance)
	if m == nil || !w.remembersDeletions() {
		w.after(sec, c.begin)
		return
	}
	r := c.draw()
	r.moves = m.proc.core.Slots().Layout().MovesBegun()
	c.t.watchedKeys += 2
	c.step(r, c.sending(r.before), func(string) { c.watch(r) })
}

// watch goes on with WATCH. As in a session, the earlier commands have their replies.
func (c *watcher) watch(r *watchRound) {
	var watched *watching.Keys
	watch := func(m *Machine, then func([]string)) {
		m.watch([]string{r.key}, func(keys *watching.Keys, failure []string) {
			if watched = keys; keys == nil {
				then(failure)
			} else {
				then([]string{"+OK\r\n"})
			}
		})
	}
	exec := func(m *Machine, then func([]string)) {
		c.t.w.awaitReplies(m.planExec(r.queued, watched), r.queued, then)
	}
	c.step(r, watch, func(string) {
		c.step(r, c.sending(r.between), func(string) {
			c.step(r, exec, func(reply string) { c.judge(r, reply) })
		})
	})
}

// sender sends commands to a machine, and calls then with their replies, or with nil if its process has ended.
type sender func(m *Machine, then func(replies []string))

func (c *watcher) sending(commands [][]string) sender {
	return func(m *Machine, then func([]string)) { c.t.w.sendPipeline(m, commands, then) }
}

// judge checks the reply to EXEC, and ends the round.
func (c *watcher) judge(r *watchRound, reply string) {
	c.t.Watches++
	if resp.IsNullArray([]byte(reply)) != r.changes {
		c.t.w.violate("EXEC of %v answers %q after %v and %v", r.queued[1], reply, r.before, r.between)
	}
	c.step(r, c.sending([][]string{{"DEL", r.key}}), func(string) {
		c.t.watchedKeys -= 2
		c.begin()
	})
}

// step sends commands to any node after a pause, and calls then with the last reply. A failure ends the round instead.
func (c *watcher) step(r *watchRound, send sender, then func(reply string)) {
	w := c.t.w
	w.after(between(c.chance, 0, between(c.chance, 0, sec)), func() {
		m := w.serving(c.chance)
		if m == nil || c.t.stopped {
			c.begin()
			return
		}
		c.t.busy++
		send(m, func(replies []string) {
			c.t.busy--
			if replies != nil && !slices.ContainsFunc(replies, func(reply string) bool { return reply[0] == '-' }) {
				then(replies[len(replies)-1])
				return
			}
			if strings.Contains(strings.Join(replies, ""), command.ErrWatchUnknown) && w.movesBegun() < r.moves+2 {
				w.violate("EXEC cannot tell whether %s has changed after %v and %v", r.key, r.before, r.between)
			}
			c.begin()
		})
	})
}

// remembersDeletions reports whether each tablet has a running replica with format.RememberedDeletions.
func (w *World) remembersDeletions() bool {
	for tab := range w.slots.Tablets() {
		raised := func(m *Machine) bool {
			g := m.proc.core.Replica(tab)
			return g != nil && g.Initialized() && g.Format().Has(format.RememberedDeletions)
		}
		if !slices.ContainsFunc(w.Running(), raised) {
			return false
		}
	}
	return true
}

// movesBegun returns the highest number of moves of keys that a running node knows.
func (w *World) movesBegun() (n uint64) {
	for _, m := range w.Running() {
		if known := m.proc.core.Slots(); known != nil {
			n = max(n, known.Layout().MovesBegun())
		}
	}
	return n
}
