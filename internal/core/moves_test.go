package core_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/mover"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

var (
	jobs         = slot.Keyspace{Prefix: "job:"}
	jobsTogether = registry.BeginMove{Together: []slot.Keyspace{jobs}}
	jobsApart    = registry.BeginMove{Apart: []slot.Keyspace{jobs}}
	jobsTablet   = slots.Tablet(jobs.Slot())
)

// jobKeys returns keys of jobs whose old places are neither in the tablet of the new one nor in tablet 0.
func jobKeys(n int) (keys []string) {
	for i := 0; len(keys) < n; i++ {
		if key := fmt.Sprint("job:", i); oldTablet(key) != jobsTablet && oldTablet(key) != 0 {
			keys = append(keys, key)
		}
	}
	return keys
}

func oldTablet(key string) uint32 { return slots.TabletOf(0, []byte(key)) }

// session executes a pipeline like a session, and returns its replies.
func (w *world) session(n *sim.Machine, commands ...[]string) []string {
	w.t.Helper()
	q := n.Plan(commands)
	q.Send()
	w.until(30*time.Second, "the end of a pipeline", q.Over)
	return q.Replies
}

// client executes one command like a session.
func (w *world) client(n *sim.Machine, args ...string) string {
	w.t.Helper()
	return w.session(n, args)[0]
}

// storeOwnNames gives each key its name as its value.
func (w *world) storeOwnNames(n *sim.Machine, keys []string) {
	w.t.Helper()
	var commands [][]string
	for _, key := range keys {
		commands = append(commands, []string{"SET", key, key})
	}
	w.want("SET", strings.Join(slices.Compact(w.session(n, commands...)), ""), "+OK\r\n")
}

// mustHaveOnce checks that the keys with the prefix of jobs are exactly these, with their names as values.
func (w *world) mustHaveOnce(n *sim.Machine, keys []string) {
	w.t.Helper()
	var commands [][]string
	for _, key := range keys {
		commands = append(commands, []string{"GET", key})
	}
	for i, reply := range w.session(n, commands...) {
		if reply != bulk(keys[i]) {
			w.t.Fatalf("%s is lost: %q", keys[i], reply)
		}
	}
	var stored []string
	for tab := range n.Core().Slots().Tablets() {
		stored = append(stored, w.jobsIn(n, tab)...)
	}
	if slices.Sort(stored); !slices.Equal(stored, slices.Sorted(slices.Values(keys))) {
		w.t.Fatalf("%d keys are stored, want each of %d once", len(stored), len(keys))
	}
}

func (w *world) askTablet(n *sim.Machine, tab uint32, args [][]byte) []byte {
	w.t.Helper()
	return []byte(w.reply(n.Submit(&request.Request{
		Tablet: tab, TabletEnd: n.Core().Slots().Range(tab).End, Layout: n.Core().Slots().Layout().Number(), Commands: []request.Command{request.NewCommand(args...)},
	})))
}

// jobsIn returns the live keys of jobs that a tablet stores in database 0.
func (w *world) jobsIn(n *sim.Machine, tab uint32) (keys []string) {
	w.t.Helper()
	o := eval.ScanOptions{Count: eval.ScanBound, Match: []byte("job:*")}
	next, found, err := command.ParseScanReply(w.askTablet(n, tab, o.Command()))
	if err != nil || next != 0 {
		w.t.Fatalf("the keys of tablet %d: cursor %d, %v", tab, next, err)
	}
	for _, key := range found {
		keys = append(keys, string(key))
	}
	return keys
}

// mustBeIn checks that a key is in only one of its places.
func (w *world) mustBeIn(n *sim.Machine, key string, newPlace bool) {
	w.t.Helper()
	inOld, inNew := slices.Contains(w.jobsIn(n, oldTablet(key)), key), slices.Contains(w.jobsIn(n, jobsTablet), key)
	if inOld == newPlace || inNew != newPlace {
		w.t.Fatalf("%s is in its old place: %t, in its new place: %t", key, inOld, inNew)
	}
}

func (w *world) surveyMove(n *sim.Machine, begin registry.BeginMove) (s mover.Survey, err error) {
	w.t.Helper()
	ended := false
	n.Do(func(c *core.Core) {
		begin.Version = c.Membership().Registry().Layout().Number()
		c.Layouts().Mover.Survey(begin, func(found mover.Survey, e error) { s, err, ended = found, e, true })
	})
	w.until(time.Minute, "the survey", func() bool { return ended })
	return s, err
}

func (w *world) beginMove(n *sim.Machine, begin registry.BeginMove) mover.Survey {
	w.t.Helper()
	s, err := w.surveyMove(n, begin)
	if err != nil {
		w.t.Fatal(err)
	}
	w.change(n, registry.Command{BeginMove: &s.Begin})
	w.until(10*time.Second, "the new layout", func() bool { return n.Core().Membership().Registry().Layout().Number() > s.Begin.Version })
	return s
}

// setMovers holds the movers of all nodes, or lets them go on.
func (w *world) setMovers(held bool) {
	for _, n := range w.Running() {
		n.Do(func(c *core.Core) { core.HoldMover(c, held) })
	}
}

func (w *world) holdMovers(held bool) {
	w.setMovers(held)
	w.run(50 * time.Millisecond)
}

// pausedMove begins to keep the jobs together. No key moves by itself until endOfMove.
func (w *world) pausedMove(n *sim.Machine) {
	w.t.Helper()
	w.holdMovers(true)
	w.beginMove(n, jobsTogether)
	w.run(time.Second)
}

// endOfMove lets the keys move, and waits until all nodes know of the end.
func (w *world) endOfMove() {
	w.t.Helper()
	w.holdMovers(false)
	w.until(2*time.Minute, "the end of the move", func() bool {
		return !slices.ContainsFunc(w.Running(), func(n *sim.Machine) bool {
			return n.Core().Slots() == nil || n.Core().Slots().Layout().IsMoving() || n.Core().Membership().Registry().Layout().IsMoving()
		})
	})
}

// Keys of all types and sizes keep their values and expiries, on their way together and apart, in one tablet and in many.
func TestKeysMoveWithAllTheyHave(t *testing.T) {
	const fill = `for i = 1, 3000 do
		redis.call('hset', 'job:hash', 'f' .. i, string.rep('v', 100) .. i) redis.call('zadd', 'job:zset', i, 'm' .. i) redis.call('sadd', 'job:set', 'm' .. i)
		redis.call('rpush', 'job:list', i) redis.call('xadd', 'job:stream', i .. '-1', 'f', i)
	end
	redis.call('xgroup', 'create', 'job:stream', 'g', 0) redis.call('xreadgroup', 'group', 'g', 'c', 'count', 5, 'streams', 'job:stream', '>')
	redis.call('set', 'job:long', string.rep('0123456789', 500000)) redis.call('set', 'job:{tag}', 1, 'ex', 1000)
	redis.call('hexpire', 'job:hash', 1000, 'fields', 1, 'f7')
	redis.call('select', 3) redis.call('hset', 'job:small', 'f', 'v')`
	const describe = `local all = {} for _, db in ipairs({0, 3}) do
		redis.call('select', db) local keys = redis.call('keys', '*') table.sort(keys)
		for _, k in ipairs(keys) do all[#all + 1] = k .. redis.sha1hex(redis.call('dump', k)) .. redis.call('pexpiretime', k) end
	end return table.concat(all, ' ')`
	for _, tablets := range []int{1, 16} {
		w := newCluster(t, sim.Config{Seed: 1, Tablets: tablets, Quiet: true}, 1)
		n := w.nodes[0]
		w.want("the data", w.client(n, "EVAL", fill, "0"), "_\r\n")
		before := w.client(n, "EVAL", describe, "0")
		for _, begin := range []registry.BeginMove{jobsTogether, jobsApart} {
			if s := w.beginMove(n, begin); s.Keys != 8 || !s.Begin.Large {
				t.Errorf("the survey: %+v", s)
			}
			w.endOfMove()
			w.want("the keys after the move", w.client(n, "EVAL", describe, "0"), before)
			w.want("an element in its tablet", w.plain(n, "LINDEX", "job:list", "2999"), bulk("3000"))
			if m := n.Core().Membership().Registry().Move(); m.Turned != "" {
				t.Fatalf("%+v", m)
			}
		}
		w.run(2 * time.Second)
		if got := n.Core().Metrics().Keys; got != 8 {
			t.Errorf("%d keys are counted", got)
		}
	}
}

// A key that was created in its old place could be behind the mover, and would be lost at the end.
func TestAMovingKeyIsCreatedInItsNewPlace(t *testing.T) {
	w := newRing(t, 2, 3)
	n, k := w.nodes[1], jobKeys(5)
	w.storeOwnNames(n, k[:3])
	w.pausedMove(n)
	w.want("a change", w.client(n, "APPEND", k[0], ""), fmt.Sprintf(":%d\r\n", len(k[0])))
	w.mustBeIn(n, k[0], false)
	w.storeOwnNames(n, k[3:4])
	w.mustBeIn(n, k[3], true)
	w.client(n, "DEL", k[1])
	w.storeOwnNames(n, k[1:2])
	w.mustBeIn(n, k[1], true)
	w.want("a script without keys", w.client(n, "EVAL", "return redis.call('set', ARGV[1], ARGV[1])", "0", k[4]), "+OK\r\n")
	w.mustBeIn(n, k[4], true)
	w.want("a blind write", w.client(n, "SET", k[3], k[3], "NX"), "_\r\n")
	w.want("all keys in a script", w.client(n, "EVAL", "redis.call('set', ARGV[1], ARGV[1]) return #redis.call('keys', '*') + redis.call('dbsize')", "0", k[3]), ":10\r\n")
	w.mustHaveOnce(n, k)
	w.endOfMove()
	w.mustHaveOnce(n, k)
}

// Its tablet deletes an expired record at any moment. A key that took its place would appear behind the mover.
func TestAnExpiredRecordDoesNotChooseThePlace(t *testing.T) {
	w := newRing(t, 3, 1)
	n, k := w.nodes[0], jobKeys(20)
	w.storeOwnNames(n, k)
	w.pausedMove(n)
	for _, key := range k { // the sweep comes first for some
		w.client(n, "PEXPIRE", key, "10")
		w.run(11 * time.Millisecond)
		w.storeOwnNames(n, []string{key})
		w.mustBeIn(n, key, true)
	}
	w.endOfMove()
	w.mustHaveOnce(n, k)
}

// Keys expire and are evicted in both places, however long a move takes.
func TestMovingKeysExpireAndAreEvicted(t *testing.T) {
	w := newRing(t, 4, 1)
	n, k := w.nodes[0], jobKeys(400)
	count := func() int { keys, _ := w.data(); return keys }
	w.storeOwnNames(n, k[:200])
	w.pausedMove(n)
	w.storeOwnNames(n, k[200:])
	w.client(n, "PEXPIRE", k[0], "50")
	w.client(n, "PEXPIRE", k[399], "50")
	if got := count(); got != 398 {
		t.Fatalf("%d keys after the expiry of two", got)
	}
	w.limit(1000, "allkeys-random")
	if all, inNew := count(), len(w.jobsIn(n, jobsTablet)); inNew >= 199 || all-inNew >= 199 {
		t.Errorf("of 199 keys in each place, %d stay in the old one and %d in the new one", all-inNew, inNew)
	}
}

// A former leader of the new place may answer that a key is absent there, when it has moved. Then the batch must not commit.
func TestBothPlacesAreValidated(t *testing.T) {
	w := newRing(t, 5, 1)
	n, k := w.nodes[0], jobKeys(2)
	w.storeOwnNames(n, k[:1])
	w.pausedMove(n)
	for _, key := range k {
		before := [2]uint64{n.Core().Replica(oldTablet(key)).Applied(), n.Core().Replica(jobsTablet).Applied()}
		w.client(n, "EXISTS", key)
		if n.Core().Replica(oldTablet(key)).Applied() == before[0] || n.Core().Replica(jobsTablet).Applied() == before[1] {
			t.Errorf("a read of %s is not validated in the logs of both places", key)
		}
	}
	w.client(n, "SET", k[1], "newer")
	b := w.fetchByHand(n, jobsTablet)
	b.prepare.Checks[0].Key.Name, b.prepare.Checks[0].Key.New = k[1], true
	if b.prepared() {
		t.Error("the new place is validated as absent, and has the key")
	}
}

// The keys that have moved, or were created meanwhile, come back.
func TestACancelledMoveBringsKeysBack(t *testing.T) {
	w := newRing(t, 6, 3)
	n, k := w.nodes[2], jobKeys(600)
	w.storeOwnNames(n, k[:400])
	w.pausedMove(n)
	w.want("_move", w.coordinated(n, append([]string{"_move"}, k[:200]...)...), ":200\r\n")
	w.want("_move again", w.coordinated(n, append([]string{"_move"}, k[:200]...)...), ":0\r\n")
	w.storeOwnNames(n, k[400:])
	w.change(n, registry.Command{TurnMove: &registry.TurnMove{Version: 1, Reason: "a test"}})
	w.mustHaveOnce(n, k)
	w.endOfMove()
	w.mustHaveOnce(n, k)
	w.mustBeIn(n, k[0], false)
}

// A move does not begin with a key that is too large, and turns if one becomes so.
func TestALargeKeyCancelsAMove(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 7, Quiet: true}, 1)
	n, k := w.nodes[0], jobKeys(3)
	w.storeOwnNames(n, k[1:])
	w.client(n, "HSET", k[0], "f", "v")
	w.pausedMove(n)
	for i := range mover.MaxKey>>19 + 1 {
		w.want("HSET", w.client(n, "HSET", k[0], strconv.Itoa(i), strings.Repeat("v", 1<<19)), ":1\r\n")
	}
	w.endOfMove()
	if r := n.Core().Membership().Registry(); len(r.Layout().Kept) > 0 || !strings.Contains(r.Move().Turned, k[0]) {
		t.Errorf("%+v, %+v", r.Layout(), r.Move())
	}
	w.want("the key", w.plain(n, "HLEN", k[0]), ":66\r\n")
	if _, err := w.surveyMove(n, jobsTogether); err == nil || !strings.Contains(err.Error(), "32 MiB") {
		t.Errorf("the next survey: %v", err)
	}
	w.client(n, "DEL", k[0])
	w.mustHaveOnce(n, k[1:])
}

// With the WATCH of format 3, EXEC notices each change of a key, before, during and after its move.
// Other keys keep their WATCH and their lease reads.
func TestWatchAcrossAMove(t *testing.T) {
	w := newRing(t, 8, 1)
	n, k := w.nodes[0], jobKeys(2)
	watch := func(key string) eval.WatchedKey {
		version, _ := strconv.ParseInt(strings.Trim(w.client(n, "_versions", key), "\r\n")[len("*1\r\n:"):], 10, 64)
		return eval.WatchedKey{Key: []byte(key), Version: uint64(version), Mark: n.Core().Slots().Layout().Mark(0, []byte(key))}
	}
	exec := func(what string, watched eval.WatchedKey, want bool) {
		t.Helper()
		var args []string
		for _, arg := range multi([]eval.WatchedKey{watched}, "STRLEN "+string(watched.Key)).Args {
			args = append(args, string(arg))
		}
		if got := w.client(n, args...); strings.HasPrefix(got, "*1\r\n") != want || got[0] == '-' {
			t.Errorf("EXEC %s: %q", what, got)
		}
	}
	w.storeOwnNames(n, []string{k[0], "other"})
	before, other := watch(k[0]), watch("other")
	w.pausedMove(n)
	exec("in the move, after WATCH before it", before, false)
	exec("of another key in the move", other, true)
	if c := direct(n, request.Level{}, line("GET", "other")); w.reply(c) != bulk("other") || !c.Direct() {
		t.Error("another key is not read under the lease")
	}
	for _, key := range k {
		for _, change := range [][]string{{"SET", key, "1"}, {"DEL", key}, {"EVAL", "redis.call('set', KEYS[1], 1) redis.call('del', KEYS[1])", "1", key}, {"SET", key, "1"}} {
			during := watch(key)
			exec("without a change", during, true)
			w.client(n, change...)
			exec(fmt.Sprint("after ", change), during, false)
		}
	}
	during := watch(k[0])
	w.endOfMove()
	after := watch(k[0])
	exec("after the move, after WATCH in it", during, false)
	exec("after the move", after, true)
	exec("of another key after the move", other, true)
	before.Version = after.Version // the positions in two logs happen to be equal
	exec("after the move, after WATCH before it", before, false)
	before.Mark = 0
	exec("that was sent before the move", before, false)
}

// Keys move from ahead of the cursor to behind it, and SCAN returns them all the same.
func TestScanFindsKeysThatMove(t *testing.T) {
	w := newRing(t, 9, 1)
	n, k := w.nodes[0], jobKeys(300)
	w.storeOwnNames(n, k)
	w.beginMove(n, jobsTogether)
	w.endOfMove()
	for i := range 300 {
		w.client(n, "SET", fmt.Sprint("other", i), "1")
	}
	found, moved := map[string]bool{}, false
	for cursor, calls := uint64(0), 0; cursor != 0 || calls == 0; calls++ {
		next, keys, err := command.ParseScanReply([]byte(w.coordinated(n, "SCAN", fmt.Sprint(cursor), "COUNT", "10", "MATCH", "job:*")))
		if err != nil || calls > 200 || next >= 1<<53 {
			t.Fatalf("call %d: cursor %d, %v", calls, next, err)
		}
		for _, key := range keys {
			found[string(key)] = true
		}
		cursor = next
		if at, _ := command.ParseCursor(cursor); at > jobs.Slot()/2 && !moved {
			if moved = true; len(found) > 0 {
				t.Fatal("the keys are not ahead of the cursor: the test proves nothing")
			}
			w.beginMove(n, jobsApart)
			w.endOfMove()
		}
	}
	if len(found) != len(k) || !moved {
		t.Errorf("SCAN has found %d of %d keys", len(found), len(k))
	}
}

// SWAPDB does not take a key behind the mover.
func TestSwapsDoNotHideKeysFromTheMover(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 10, Tablets: 1}, 1)
	n, k := w.nodes[0], jobKeys(2)
	w.storeOwnNames(n, k)
	w.want("MOVE", w.client(n, "MOVE", k[1], "1"), ":1\r\n")
	w.pausedMove(n)
	q := command.UnmovedQuery{Count: 10}
	for _, key := range k {
		u, err := command.ParseUnmoved(w.askTablet(n, 0, q.Command()))
		if err != nil || len(u.Keys) != 1 || string(u.Keys[0].Name) != key || u.Database != 0 {
			t.Fatalf("%+v, %v; want %s", u, err, key)
		}
		q.Cursor = u.Next
		w.want("SWAPDB", w.plain(n, "_swap", "0", "1"), "+OK\r\n")
	}
	w.endOfMove()
	w.want("MOVE", w.client(n, "EVAL", "redis.call('select', 1) return redis.call('move', ARGV[1], 0)", "0", k[1]), ":1\r\n")
	w.mustHaveOnce(n, k)
}

// Whatever happens at whichever moment of a move, it ends, and each key is there once.
func TestFailuresDuringAMove(t *testing.T) {
	kill := func(tab uint32) func(w *world) {
		return func(w *world) {
			n := w.Leader(tab)
			n.Cut()
			w.run(3 * time.Second)
			n.Start()
		}
	}
	k := jobKeys(1500)
	for _, c := range short.First(1, []struct {
		name    string
		failure func(w *world)
	}{
		{"the coordinator dies", kill(0)},
		{"the mover dies", kill(core.System)},
		{"the new place dies", kill(jobsTablet)},
		{"tablets split", func(w *world) {
			for _, tab := range []uint32{oldTablet(k[0]), jobsTablet} {
				w.split(w.nodes[0], tab)
			}
		}},
		{"a backup", func(w *world) {
			n, backup := w.nodes[0], uint64(w.Now())
			var saved []string
			c := w.mustCut(n, backup)
			w.run(time.Second) // followers learn of the cut
			for _, tab := range c.Tablets {
				values, _ := w.stringsAt(n, tab.Nodes[0], backup, tab)
				saved = slices.AppendSeq(saved, maps.Keys(values))
			}
			if slices.Sort(saved); !slices.Equal(saved, slices.Sorted(slices.Values(k))) {
				w.t.Errorf("the backup has %d keys, want each of %d once", len(saved), len(k))
			}
		}},
	}) {
		t.Run(c.name, func(t *testing.T) {
			w := newCluster(t, sim.Config{Seed: 11, Quiet: true}, 3)
			w.storeOwnNames(w.nodes[0], k)
			for i := range 4 {
				w.beginMove(w.nodes[0], []registry.BeginMove{jobsTogether, jobsApart}[i%2])
				moving := func() bool { return w.nodes[0].Core().Slots().Layout().IsMoving() }
				w.until(time.Second, "the beginning of the move", moving)
				w.run(time.Duration(i*12+w.rng.IntN(10)) * time.Millisecond)
				if !moving() {
					t.Fatal("the move has ended: the test proves nothing")
				}
				c.failure(w)
				w.endOfMove()
				w.settled(time.Minute)
				w.mustHaveOnce(w.nodes[0], k)
				w.run(2 * time.Minute) // a backup is forgotten
			}
		})
	}
}

// No timeout ends a move while a tablet has no majority. Moving keys that do not need it are served.
func TestAMoveWaitsForAMajority(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 12, Replicas: 1, Quiet: true}, 4)
	k := jobKeys(100)
	n := w.Leader(core.System)
	needed := []*sim.Machine{n, w.Leader(0), w.Leader(jobsTablet)}
	lost := slices.IndexFunc(k, func(key string) bool { return !slices.Contains(needed, w.Leader(oldTablet(key))) })
	absent := w.Leader(oldTablet(k[lost]))
	served := slices.IndexFunc(k, func(key string) bool { return w.Leader(oldTablet(key)) != absent })
	w.storeOwnNames(n, k)
	w.pausedMove(n)
	absent.Kill()
	w.holdMovers(false)
	w.run(12 * time.Second)
	if got := w.client(n, "GET", k[lost]); !strings.HasPrefix(got, "-TRYAGAIN") {
		t.Errorf("a key whose old place is lost: %q", got)
	}
	w.want("another key", w.client(n, "GET", k[served]), bulk(k[served]))
	if r := n.Core().Membership().Registry(); !r.Layout().IsMoving() || r.Move().Moved == 0 || r.Move().Keys != 100 {
		t.Errorf("%+v, %+v", r.Layout(), r.Move())
	}
	absent.Start()
	w.endOfMove()
	w.mustHaveOnce(n, k)
}

// A write is answered from the stored results of its tablet, or executed by the coordinator, but never both.
func TestAWriteIsRetriedIntoAMove(t *testing.T) {
	w := newRing(t, 13, 3)
	key := jobKeys(1)[0]
	leader, others := w.nodesOf(oldTablet(key))
	w.client(others[0], "SET", key, "0")
	var pipelines []*sim.Pipeline
	others[1].Do(func(c *core.Core) { c.Change(registry.Command{BeginMove: &jobsTogether}, func(error) {}) })
	for i := range 40 {
		q := others[0].Plan([][]string{{"INCR", key}})
		q.Send()
		pipelines = append(pipelines, q)
		w.run(200 * time.Microsecond)
		if i%8 == 7 {
			w.Disconnect(leader, others[0]) // replies are lost
		}
	}
	for _, q := range pipelines {
		if w.until(10*time.Second, "INCR", q.Over); q.Replies[0][0] != ':' {
			t.Fatalf("INCR: %q", q.Replies[0])
		}
	}
	w.endOfMove()
	w.want("the counter", w.client(others[0], "GET", key), bulk("40"))
}

// A recovery sets one tablet back, so that a key is in both places. The newer one wins, and the other never comes to light.
func TestAKeyInBothPlaces(t *testing.T) {
	w := newRing(t, 14, 1)
	n, k := w.nodes[0], jobKeys(3)
	w.storeOwnNames(n, k)
	w.pausedMove(n)
	for _, key := range k {
		stored := record.AppendKey(nil, 0, jobs.Slot(), []byte(key))
		newer := record.Record{Kind: record.String, Value: []byte("newer"), Version: 1}
		w.client(n, "SET", key+"x", "newer") // so that the sizes count it
		w.run(100 * time.Millisecond)
		w.write(n, &kv.Write{State: []kv.Op{
			{Kind: kv.Delete, Key: record.AppendKey(nil, 0, jobs.Slot(), []byte(key+"x"))}, {Kind: kv.Set, Key: stored, Value: newer.Append(nil, stored)},
		}})
		w.want("the key", w.client(n, "GET", key), bulk("newer"))
	}
	w.want("DEL", w.client(n, "DEL", k[0]), ":1\r\n")
	w.want("RENAME", w.client(n, "RENAME", k[1], "other"), "+OK\r\n")
	w.want("the deleted keys", w.client(n, "EXISTS", k[0], k[1]), ":0\r\n")
	w.endOfMove()
	w.want("the third key", w.client(n, "GETSET", k[2], k[2]), bulk("newer"))
	w.mustHaveOnce(n, k[2:])
}

// A recovery sets the registry back to before a move that tablets have begun. The move ends all the same.
func TestTheRegistryLearnsOfAMove(t *testing.T) {
	w := newRing(t, 15, 1)
	n, k := w.nodes[0], jobKeys(50)
	w.storeOwnNames(n, k)
	w.run(time.Second) // until the keys are unlocked
	l, _ := n.Core().Membership().Registry().Plan(&jobsTogether)
	n.Do(func(c *core.Core) { c.Replica(oldTablet(k[0])).SetLayout(n.Now().Mono, l) })
	w.client(n, "SET", key(oldTablet(k[0])), "1")
	w.until(time.Minute, "the end of the move", func() bool { return n.Core().Membership().Registry().Layout().Number() == 2 })
	w.mustHaveOnce(n, k)
}

// Families are outside the head of a tablet, and restarts, splits and snapshots bring them along.
func TestFamiliesOutlastRestartsSplitsAndSnapshots(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 16, Tablets: 1, Quiet: true}, 1)
	n, k := w.nodes[0], append(jobKeys(50), "job:{tag}")
	learn := registry.BeginMove{Learn: []string{"job:"}}
	for i := 1; i < slot.MaxFamilies; i++ {
		learn.Learn = append(learn.Learn, fmt.Sprint("bull:", i, ":"))
	}
	w.storeOwnNames(n, k)
	if s := w.beginMove(n, learn); s.Keys != 50 || len(s.Families) != 1 || s.Families["job:"] != s.Size {
		t.Errorf("the survey: %d keys, %v", s.Keys, s.Families)
	}
	w.endOfMove()
	w.split(n, 0)
	w.join()
	w.join()
	w.settled(time.Minute)
	for _, m := range w.nodes {
		m.Kill()
		m.Start()
		w.settled(time.Minute)
		for tab := range m.Core().Slots().Tablets() {
			head, err := m.Memory().Get([]byte{'m', 0, 0, byte(tab >> 8), byte(tab)})
			if got := len(m.Core().Replica(tab).Layout().Learned().Prefixes()); got != slot.MaxFamilies || err != nil || strings.Contains(string(head), "bull:") {
				t.Errorf("tablet %d at %s has %d families, and a head of %d bytes: %v", tab, m.Name(), got, len(head), err)
			}
		}
	}
	w.mustHaveOnce(n, k)
}
