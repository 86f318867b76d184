package core_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/fencing"
	"github.com/quorddb/quord/internal/sim"
)

// execute runs a command on many tablets through a node, within an attempt. The command must succeed.
func (w *world) execute(n *sim.Machine, attempt uint32, command func(*fanout.Client) error) {
	w.t.Helper()
	c := n.Execute(attempt, command)
	w.answered(time.Minute, c)
	if c.Reply() != "+OK\r\n" {
		w.t.Fatalf("a command on many tablets answers %q", c.Reply())
	}
}

// raising returns the command that raises the role of all tablets.
func raising(to role.Role) func(*fanout.Client) error {
	return func(c *fanout.Client) error {
		_, _, err := fencing.RaiseRoles(c, to)
		return err
	}
}

// raiseRole executes QUORD.STANDBY with a role.
func (w *world) raiseRole(n *sim.Machine, to role.Role) {
	w.t.Helper()
	w.execute(n, 0, raising(to))
	w.change(n, registry.RecordAttempt(w.rng.Uint32(), to))
	w.run(time.Second)
}

// A hint is acknowledged without a tablet, so the tablets of a standby cannot refuse it in time. After the promotion, hints work again.
func TestOnlyAStandbyTakesNoHints(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 1}, 3)
	alone, other := w.nodes[0], w.nodes[1]
	w.raiseRole(other, 1)
	w.part(alone)
	w.script(alone, "SET cart:n stray -> -CLUSTERDOWN")
	w.merged()
	w.settled(time.Minute)
	w.raiseRole(other, 2)
	w.change(other, registry.RecordAttempt(1, 1)) // from a stalled node
	w.run(time.Second)
	w.part(alone)
	w.script(alone, "INCR cart:n -> :1")
	w.merged()
	w.script(other, "GET cart:n -> $1 1")
}

// An evicted key would be missing after the promotion. The tablets have the role before the registry does.
func TestAStandbyKeepsNoLimit(t *testing.T) {
	w := newRing(t, 1, 3)
	w.load("key", 100)
	wantKeys := func(when string, all bool) {
		t.Helper()
		if keys, _ := w.data(); (keys == 100) != all {
			t.Fatalf("%s, %d of 100 keys are left", when, keys)
		}
	}
	w.execute(w.nodes[0], 0, raising(1))
	w.limit(dataLimit/8, "allkeys-lru")
	wantKeys("before the registry has the role", true)
	w.raiseRole(w.nodes[0], 1)
	wantKeys("at the standby", true)
	w.raiseRole(w.nodes[0], 2)
	wantKeys("after the promotion", false)
}

// A node is cut off before the cluster becomes a standby. Its hints would overwrite the copies. Their times do not tell that they are old, if
// the node's clock is set while it is down.
func TestNoEarlierHintPassesAPromotion(t *testing.T) {
	for _, by := range short.First(2, []time.Duration{time.Hour, 0, -time.Hour}) {
		w := newCarts(t, sim.Config{Seed: 2}, 3)
		alone, other := w.nodes[0], w.nodes[1]
		w.part(alone)
		alone.Kill()
		alone.SetClock(by, false)
		alone.Start()
		w.run(5 * time.Second)
		w.script(alone, "SET cart:n stray -> +OK")
		alone.Kill()
		alone.SetClock(0, true)
		w.raiseRole(other, 1)
		w.raiseRole(other, 2)
		alone.Start()
		w.run(time.Second)
		w.merged()
		w.script(other, "EXISTS cart:n -> :0")
	}
}

// standbyWorld has a cluster that becomes a standby and is promoted, while tablets are split and nodes fail. Each write has a key of its own,
// so the keys at the end tell which writes were applied.
type standbyWorld struct {
	restlessWorld
	keys    int
	clients []*clientWrite
	rivals  []*rival
}

// clientWrite is the write of a client without an attempt.
type clientWrite struct {
	keys []string
	*sim.Pipeline
}

// rival is a follower that is not asked to promote the cluster. It ignores refusals and goes on writing, as a stalled node would do with its
// earlier writes.
type rival struct {
	job     string // empty if it cannot begin attempts
	attempt uint32
	begun   *sim.Call
}

// The prefixes of the keys that followers write, and of those that other clients write.
const copiedKeys, clientKeys = "copy:", "own:"

func (w *standbyWorld) newKey(prefix string) string {
	w.keys++
	return fmt.Sprint(prefix, w.keys)
}

// write may send a write of another client, or of a rival.
func (w *standbyWorld) write() {
	switch n := w.rng.IntN(10); {
	case n < 4:
		w.writeAsClient()
	case n < 7:
		w.writeAsRival(w.rivals[w.rng.IntN(len(w.rivals))])
	}
}

func (w *standbyWorld) writeAsClient() {
	a, b, cart := w.newKey(clientKeys), w.newKey(clientKeys), w.newKey(carts.Prefix)
	kind := w.rng.IntN(4)
	command := [][]string{{"SET", a, "1"}, {"MSET", a, "1", b, "1"}, {"SET", cart, "1"}, {"EVAL", "return redis.call('SET', KEYS[1], 1)", "1", a}}[kind]
	write := &clientWrite{[][]string{{a}, {a, b}, {cart}, {a}}[kind], w.anyNode().Plan([][]string{command})}
	write.Send()
	w.clients = append(w.clients, write)
}

func (w *standbyWorld) writeAsRival(r *rival) {
	if r.attempt != 0 {
		w.anyNode().PlanAttempt(r.attempt, [][]string{{"SET", w.newKey(copiedKeys), "rival"}}).Send()
	}
	if r.job != "" && (r.begun == nil || r.begun.Over()) && w.rng.IntN(12) == 0 {
		r.begun = w.anyNode().Execute(0, beginning(r.job, &r.attempt))
	}
}

// present returns the keys that the cluster has.
func (w *standbyWorld) present() map[string]bool {
	found := map[string]bool{}
	for _, key := range w.keysOf(0) {
		found[key] = true
	}
	return found
}

func (w *standbyWorld) roles() (lowest, highest role.Role) {
	w.repeat(func(c *fanout.Client) (err error) {
		lowest, highest, err = fencing.RaiseRoles(c, 0)
		return err
	})
	return lowest, highest
}

// record tells the registry the role of the tablets.
func (w *standbyWorld) record(r role.Role) {
	recorded := false
	for ; !recorded; w.steps(20) {
		change := registry.RecordAttempt(w.rng.Uint32(), r)
		w.anyNode().Do(func(c *core.Core) { c.Change(change, func(err error) { recorded = recorded || err == nil }) })
	}
}

// copyKeys is the last copy of the follower that promotes. It reports whether all writes were acknowledged.
func (w *standbyWorld) copyKeys(attempt uint32) bool {
	p := w.anyNode().PlanAttempt(attempt, [][]string{{"SET", w.newKey(copiedKeys), "1"}, {"SET", w.newKey(copiedKeys), "2"}})
	p.Send()
	w.await(p.Over)
	return slices.Equal(p.Replies, []string{"+OK\r\n", "+OK\r\n"})
}

// interruptPromotion sends the promotion while a tablet has no leader, and soon kills or stalls its node.
func (w *standbyWorld) interruptPromotion(attempt uint32) {
	w.failLeader()
	n := w.anyNode()
	n.Execute(attempt, raising(2))
	w.run(time.Duration(w.rng.IntN(30)) * time.Millisecond)
	w.fail(n, w.rng.IntN(stalled+1))
}

// When this test fails, a stray write at a standby survives into production, or a follower undoes the writes after the promotion.
func TestAStandbyUnderFaults(t *testing.T) {
	mixed, refused := 0, 0
	for seed := uint64(0); seed < uint64(*worlds*short.Choose(8, 1)) || mixed == 0 && seed < 20; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			standby := role.Standby(1)
			w := &standbyWorld{}
			w.world, w.others = newCarts(t, sim.Config{Seed: seed, Tablets: 2}, 4), w.write
			w.rivals = []*rival{{job: standby.Job("keys")}, {job: "import archive:1 into -1"}, {attempt: role.Role(0).Mark()}}
			w.steps(100)
			w.repeat(raising(standby))
			before := w.present()
			w.record(standby)
			w.steps(200)

			var whole map[string]bool // the keys with which the promotion was sent
			var acknowledged []string // before that
			lowest, highest := standby, standby
			for tries := 0; highest == standby; tries++ {
				if tries == 5 { // the rival may supersede each attempt
					w.rivals[0].job = ""
				}
				var attempt uint32
				if !w.try(0, beginning(standby.Job("keys"), &attempt)) || !w.copyKeys(attempt) {
					if tries > 50 { // no attempt begins any more if a stalled node has sent the last promotion
						lowest, highest = w.roles()
					}
					continue
				}
				keys := w.present()
				if lowest, highest = w.roles(); highest != standby { // a stalled node has sent the last promotion
					break
				}
				for key := range keys {
					if !strings.HasPrefix(key, copiedKeys) && !before[key] {
						t.Fatalf("the standby has taken %s from a client", key)
					}
				}
				whole, acknowledged = keys, w.answeredWith("+OK")
				w.interruptPromotion(attempt)
				lowest, highest = w.roles()
			}
			if lowest != highest {
				mixed++
			}
			w.steps(100) // until the operator repeats the command
			w.repeat(raising(standby.Promoted()))
			w.record(standby.Promoted())
			w.steps(100)

			w.calm = true
			w.outlastRequests()
			w.merged()
			w.settled(2 * time.Minute)
			taken, denied := w.answeredWith("+OK"), w.answeredWith("-READONLY")
			refused += len(denied)
			final := w.present()
			for _, key := range slices.Sorted(maps.Keys(final)) {
				switch {
				case strings.HasPrefix(key, copiedKeys) && !whole[key]:
					t.Errorf("a follower has written %s after the last copy", key)
				case slices.Contains(denied, key), slices.Contains(acknowledged, key) && !before[key]:
					t.Errorf("a client has written %s to the standby", key)
				}
			}
			for _, key := range slices.Concat(taken, slices.Sorted(maps.Keys(whole))) {
				if !final[key] && (whole[key] || !strings.HasPrefix(key, carts.Prefix)) { // a hint may be rejected
					t.Errorf("the key %s is lost", key)
				}
			}
			if len(taken) <= len(acknowledged) {
				t.Error("no write has succeeded after the promotion")
			}
		})
	}
	if mixed == 0 || refused == 0 {
		t.Errorf("no useful run: %d promotions have reached only some tablets, and %d writes were refused", mixed, refused)
	}
}

// answeredWith returns the keys of the clients' writes whose reply begins with a word.
func (w *standbyWorld) answeredWith(word string) (keys []string) {
	for _, c := range w.clients {
		if c.Replies != nil && strings.HasPrefix(c.Replies[0], word) {
			keys = append(keys, c.keys...)
		}
	}
	return keys
}
