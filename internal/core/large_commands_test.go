package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/sim"
)

// A write's reply may be longer than a frame, and than a stored result. Its client gets it at any node.
func TestALongReplyArrives(t *testing.T) {
	w := newRing(t, 360, 3)
	const text = "redis.call('incr', KEYS[1]) return ('1234567'):rep(9 * 2^20)"
	if got := w.plain(w.Follower(0), "EVAL", text, "1", key(0)); got != bulk(strings.Repeat("1234567", 9<<20)) {
		t.Fatalf("a reply of %d bytes: %.100q", len(got), got)
	}
	w.want("its effect", w.plain(w.nodes[0], "GET", key(0)), bulk("1"))
}

// A transaction that replaces or deletes long values does not send them to the coordinator. One that reads them gets them.
func TestTheCoordinatorFetchesOnlyNeededValues(t *testing.T) {
	w := newRing(t, 361, 3)
	n, value := w.Leader(0), strings.Repeat("x", 50_000)
	var lines []string
	for i := range 64 {
		w.plain(n, "SET", fmt.Sprint("page", i), value)
		lines = append(lines, fmt.Sprintf([]string{"MSET page%d short", "SET page%d short XX"}[i%2], i))
	}
	w.want("a read", w.reply(n.Coordinate(multi(nil, "APPEND page0 y", "GETRANGE page0 -2 -1", "STRLEN page1"))), "*3\r\n:50001\r\n"+bulk("xy")+":50000\r\n")
	w.run(time.Second)
	before := n.Received()
	w.want("the writes", w.reply(n.Coordinate(multi(nil, lines...))), "*64\r\n"+strings.Repeat("+OK\r\n", 64))
	if got := n.Received() - before; got > 2*uint64(len(value)) {
		t.Errorf("the coordinator has received %d bytes", got)
	}
	w.want("their effect", w.coordinated(n, "MGET", "page0", "page63"), "*2\r\n"+bulk("short")+bulk("short"))
}

// Every replica applies a script, so it may take only the memory that the smallest member survives. An operator can permit more.
func TestTheSmallestMemberLimitsCommands(t *testing.T) {
	w := newRing(t, 362, 3)
	small := w.nodes[2]
	small.Kill()
	small.CommandMemory = 9
	small.Start()
	w.settled(time.Minute)
	const text = "return #('x'):rep(10 * 2^20)"
	ask := func(want string) {
		t.Helper()
		w.run(2 * time.Second)
		n := w.nodes[0]
		for _, got := range []string{w.plain(n, "EVAL", text, "1", "a"), w.plain(n, "EVAL_RO", text, "1", "a"), w.coordinated(n, "EVAL", text, "0")} {
			if !strings.HasPrefix(got, want) {
				t.Fatalf("a script has another limit: %q, want %q", got, want)
			}
		}
	}
	set := func(bytes int) {
		w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{eval.MemoryLimit: fmt.Sprint(bytes)}}})
	}
	const refused, done = "-ERR the script needs too much memory: it allocates more than 9 MiB (CONFIG SET command-memory-limit)", ":10485760\r\n"
	ask(refused)
	set(11 << 20)
	ask(done)
	set(0)
	ask(refused)
	small.Kill()
	small.CommandMemory = 0
	small.Start()
	w.settled(time.Minute)
	ask(done)
}

// Until the raise the limits are fixed, so a node that would not survive them says so.
func TestASmallNodeWarnsUntilTheRaise(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 1, Tablets: 1, Format: 2})
	n := w.nodes[0]
	for mib, warns := range []bool{false, true} { // 0 stands for a large machine
		n.Kill()
		n.CommandMemory = uint32(32 * mib)
		n.Start()
		w.run(time.Second)
		if log := w.Recent(100); strings.Contains(log, "would kill it again at each start") != warns {
			t.Errorf("the node warns: want %t\n%s", warns, log)
		}
	}
}

// A value that would kill the smallest member does not enter the log, at whichever node it arrives.
func TestTheSmallestMemberLimitsValues(t *testing.T) {
	w := newRing(t, 365, 3)
	small := w.nodes[2]
	small.Kill()
	small.CommandMemory = 48
	small.Start()
	w.settled(time.Minute)
	value := strings.Repeat("x", 9<<20)
	got := w.plain(w.nodes[0], "SET", "k", value)
	if !strings.HasPrefix(got, "-ERR ") || !strings.Contains(got, "the bound is 9437184 bytes (CONFIG SET command-memory-limit)") {
		t.Fatalf("a long value: %.200q", got)
	}
	w.want("its effect", w.plain(w.nodes[0], "EXISTS", "k"), ":0\r\n")
	w.want("a shorter value", w.plain(w.nodes[0], "SET", "k", value[4:]), "+OK\r\n")
}

// moveDueJobs moves all due jobs of a sorted set to a list and returns them, as the queues of Laravel do.
const moveDueJobs = `local due = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1])
redis.call('zremrangebyrank', KEYS[1], 0, #due - 1)
for first = 1, #due, 100 do
	local last = math.min(first + 99, #due)
	redis.call('rpush', KEYS[2], unpack(due, first, last))
	for _ = first, last do redis.call('rpush', KEYS[3], 1) end
end
return due`

// moveBacklog moves so many jobs of 2 KB, and leaves 200 others.
func moveBacklog(w *world, jobs int) {
	n, keys := w.nodes[len(w.nodes)-1], []string{"queue:delayed", "queue", "queue:notify"}
	job := func(i int) string { return strings.Repeat(fmt.Sprintf("%08x", uint32(i)*2654435761), 256) }
	for first := 0; first < jobs+200; first += 200 {
		args := []string{"ZADD", keys[0]}
		for i := first; i < first+200; i++ {
			args = append(args, fmt.Sprint(i), job(i))
		}
		w.plain(n, args...)
	}
	ask := w.coordinated
	if n.Core().Slots().Len() == 1 {
		ask = w.plain
	}
	got := ask(n, "EVAL", moveDueJobs, "3", keys[0], keys[1], keys[2], fmt.Sprint(jobs-1))
	if !strings.HasPrefix(got, fmt.Sprintf("*%d\r\n", jobs)) || !strings.HasSuffix(got, bulk(job(jobs-1))) {
		w.t.Fatalf("the backlog stays: %.200q", got)
	}
	w.want("the jobs that are not due", w.plain(n, "ZCARD", keys[0]), ":200\r\n")
	w.want("the last job", w.plain(n, "LINDEX", keys[1], fmt.Sprint(jobs-1)), bulk(job(jobs-1)))
	w.want("the notifications", w.plain(n, "LLEN", keys[2]), fmt.Sprintf(":%d\r\n", jobs))
}

// A script that walks through a collection in another tablet needs few round trips.
func TestABacklogMovesInFewPasses(t *testing.T) {
	w := newRing(t, 363, 1)
	moveBacklog(w, 8000)
	if passes := w.nodes[0].Core().Metrics().Coordinator.Passes; passes > 12 {
		t.Errorf("%d passes", passes)
	}
}

// The coordinator refuses a command with more keys than it has memory for before it asks any tablet, and goes on with the next one.
func TestTheCoordinatorRefusesTooManyKeysAtOnce(t *testing.T) {
	w := newRing(t, 366, 3)
	w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{eval.MemoryLimit: fmt.Sprint(eval.MinMemory)}}})
	w.run(2 * time.Second)
	n, args := w.Leader(0), []string{"DEL"}
	for i := range 33_000 {
		args = append(args, fmt.Sprint(i))
	}
	w.plain(n, "SET", "0", "x")
	before := n.Received()
	w.want("too many keys", w.coordinated(n, args...),
		"-ERR the command has no effect, because its keys are in several tablets and it would read more than 8 MiB (CONFIG SET command-memory-limit)\r\n")
	if got := n.Received() - before; got > 20_000 {
		t.Errorf("the coordinator has received %d bytes", got)
	}
	w.want("fewer keys", w.coordinated(n, args[:1000]...), ":1\r\n")
}
