package core_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/sim"
)

const countedTrip = 40 * time.Millisecond

// roundTrips returns how many round trips between nodes a pipeline takes at a node, while the leader has its lease.
func (w *world) roundTrips(n *sim.Machine, commands ...[]string) (trips int, replies string) {
	w.t.Helper()
	w.client(w.Leader(0), "GET", "lease")
	q, begun := n.Plan(commands), w.Now()
	q.Send()
	if !w.Until(10*time.Second, q.Over) {
		w.t.Fatalf("%q has no replies", commands)
	}
	return int((w.Now() - begun + countedTrip/2) / countedTrip), strings.Join(strings.Fields(strings.Join(q.Replies, "")), " ")
}

// A meter tells round trips from syncs by their lengths: five syncs take less than one round trip, and a lease outlasts one and a half.
const meteredTrip, meteredSync = 100 * time.Millisecond, 16 * time.Millisecond

// turnaround is the time from a reply to the client's next request. It exceeds the random delays of syncs.
const turnaround = meteredSync / 4

// meter is a cluster of three nodes in which each round trip and each sync takes the same time.
type meter struct {
	*world
	// far has a key of a tablet of each node but the coordinator's.
	far []string
}

func newMeter(t *testing.T, f format.Number, history bool) *meter {
	t.Helper()
	cfg := over(37, 4, sim.Path{RoundTrip: meteredTrip})
	cfg.Quiet, cfg.Format, cfg.Meanwhile = true, uint32(f), []driver.Meanwhile{driver.Turns}
	m := &meter{world: farCluster(t, cfg, 3)}
	if history {
		m.keepHistory()
	}
	_, others := m.nodesOf(0)
	for _, n := range others {
		for tab := range n.Core().Slots().Tablets() {
			if m.Leader(tab) == n {
				m.far = append(m.far, key(tab))
				break
			}
		}
	}
	if len(m.far) < 2 {
		t.Fatalf("a node leads no tablet\n%s", m.Standing())
	}
	for _, n := range m.nodes {
		n.SteadyDisk(meteredSync)
	}
	return m
}

// sending sends something to a node, and returns when it has the replies.
type sending func(m *meter, n *sim.Machine)

// pipelineOf sends commands with a comma and a space between them. The key @0 lies in tablet 0, and @1 and @2 in tablets that the other nodes lead.
func pipelineOf(text string) sending {
	return func(m *meter, n *sim.Machine) {
		var commands [][]string
		for line := range strings.SplitSeq(m.withKeys(text), ", ") {
			commands = append(commands, strings.Fields(line))
		}
		if replies := strings.Join(m.session(n, commands...), ""); strings.HasPrefix(replies, "-") || strings.Contains(replies, "\n-") {
			m.t.Fatalf("%s: %q", text, replies)
		}
	}
}

// multiOf is like pipelineOf for a MULTI across tablets.
func multiOf(text string) sending {
	return func(m *meter, n *sim.Machine) {
		if reply := m.reply(n.Coordinate(multi(nil, strings.Split(m.withKeys(text), ",")...))); reply[0] != '*' {
			m.t.Fatalf("%s: %q", text, reply)
		}
	}
}

func readAt(level request.Level) sending {
	return func(m *meter, n *sim.Machine) {
		if reply := m.reply(direct(n, level, line("GET", key(0)))); reply[0] == '-' {
			m.t.Fatalf("a read at the level %s: %q", level, reply)
		}
	}
}

// withLease waits until the leader of tablet 0 has a lease that outlasts the way of a request.
func withLease(m *meter, _ *sim.Machine) {
	leader := m.Leader(0)
	direct(leader, request.Level{}, line("GET", key(0)))
	m.until(time.Second, "a lease", func() bool {
		end, _ := leader.Core().Replica(0).Lease(leader.Now().Mono)
		return end > leader.Now().Mono+meteredTrip*2/3
	})
}

// withoutLease waits until the leader of tablet 0 has no lease, and sends no heartbeats that would bring one.
func withoutLease(m *meter, _ *sim.Machine) {
	leader := m.Leader(0)
	m.until(time.Minute, "the end of the lease", func() bool {
		g := leader.Core().Replica(0)
		end, _ := g.Lease(leader.Now().Mono)
		return g.Quiescent() && end <= leader.Now().Mono
	})
}

func (m *meter) withKeys(text string) string {
	return strings.NewReplacer("@0", "{"+key(0)+"}", "@1", "{"+m.far[0]+"}", "@2", "{"+m.far[1]+"}").Replace(text)
}

// cost returns the round trips and syncs of a request, which follows another one unless before is nil. The node has sent it before.
func (m *meter) cost(n *sim.Machine, before, s sending) string {
	s(m, n)
	s(m, n)
	m.run(5 * meteredTrip) // the locks end
	if before != nil {
		before(m, n)
		m.run(turnaround)
	}
	begun := m.Now()
	s(m, n)
	took := m.Now() - begun + meteredSync/2
	trips, syncs := took/meteredTrip, took%meteredTrip/meteredSync
	switch {
	case syncs > 0:
		return fmt.Sprintf("%dR + %dS", trips, syncs)
	case trips > 0:
		return fmt.Sprintf("%dR", trips)
	}
	return "0"
}

var updatePage = flag.Bool("update", false, "write the table in doc/distance.md instead of comparing it")

// Most programs send one request after the other, so they feel each round trip. All requests of a row take the same, with and without history.
func TestRoundTripsAreThoseOfTheManual(t *testing.T) {
	across := multiOf("INCR @1a, INCR @2a")
	rows := []struct {
		what     string
		before   sending
		requests []sending
	}{
		{"a write, a pipeline, a script or a transaction in one tablet", nil, []sending{
			pipelineOf("SET @0a 1"), pipelineOf("GET @0a, EXPIRE @0a 100"), pipelineOf("INCR @0a, TTL @0a"),
			pipelineOf("GET @0a, SET @0a 2, GET @0a, DEL @0b, TTL @0a"), pipelineOf("EVAL return(redis.call('time')) 1 @0a"),
		}},
		{"a read with a [lease](consistency.md#read-leases); so is a script or function with `no-writes`, after its first calls", withLease, []sending{pipelineOf("GET @0a")}},
		{"a read without a lease: after 0.2 s without requests, and always if a round trip takes 190 ms or more", withoutLease, []sending{pipelineOf("GET @0a")}},
		{"a read at the level `session` or `stale`, on a node with a recent replica", nil, []sending{
			readAt(request.Level{Kind: request.Session}), readAt(request.Level{Kind: request.Stale, Age: time.Minute}),
		}},
		{"MULTI, MSET or DEL across tablets; their leader is the coordinator, which leads tablet 0", nil, []sending{
			across, pipelineOf("MSET @0a 1 @1a 1 @2a 1"), pipelineOf("DEL @1a @2a"),
		}},
		{"the same right after another one, on other keys", across, []sending{multiOf("INCR @1b, INCR @2b")}},
		{"the same right after another one, on the same keys", across, []sending{across}},
		{"a script or a command such as RENAME across tablets", nil, []sending{
			pipelineOf("COPY @1a @2a REPLACE"), pipelineOf("EVAL return(redis.call('mset',KEYS[1],1,KEYS[2],1)) 2 @1a @2a"),
		}},
	}
	meters := []*meter{newMeter(t, format.Newest, true)}
	if !testing.Short() {
		meters = append(meters, newMeter(t, format.Newest, false))
	}
	table := "\n| | at the leader's node | at another node |\n|---|--:|--:|\n"
	for _, row := range rows {
		var costs []string
		for _, m := range meters {
			for _, s := range row.requests {
				costs = append(costs, m.cost(m.Leader(0), row.before, s)+" | "+m.cost(m.Follower(0), row.before, s))
			}
		}
		if len(slices.Compact(slices.Clone(costs))) > 1 {
			t.Errorf("%s: the requests differ, with and without history: %q", row.what, costs)
		}
		table += "| " + row.what + " | " + costs[0] + " |\n"
	}
	checkTable(t, "../../doc/distance.md", table+"\n")
}

// checkTable compares the generated table of a page with a text, or writes it.
func checkTable(t *testing.T, path, table string) {
	t.Helper()
	const begin, end = "-update writes this table -->\n", "<!-- end of the table -->"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(text), begin)
	switch got, after, ok := strings.Cut(rest, end); {
	case !ok:
		t.Fatalf("%s lacks the marks around its table", path)
	case *updatePage:
		if err := os.WriteFile(path, []byte(before+begin+table+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != table:
		t.Errorf("the manual has other counts than these; go test ./internal/core -run ThoseOfTheManual -update writes them:%s", table)
	}
}

// Before its record can travel with the Commit, a MULTI with history is faster in a central batch.
func TestRoundTripsWithHistoryInFormat6(t *testing.T) {
	m := newMeter(t, format.RecordsWithCommits.Since-1, true)
	m.want("a MULTI across tablets", m.cost(m.Leader(0), nil, multiOf("INCR @1a, INCR @2a")), "4R + 2S")
}

// A script with the flag no-writes is a read, once its node knows that. EVAL still stores it for all nodes, also after a flush.
func TestRoundTripsOfScriptsWithoutWrites(t *testing.T) {
	cfg := over(38, 1, sim.Path{RoundTrip: countedTrip})
	cfg.Quiet = true
	w := farCluster(t, cfg, 3)
	const text = "#!lua flags=no-writes\nreturn redis.call('get', KEYS[1])"
	n, sha := w.Follower(0), script.DigestOf([]byte(text)).String()
	send := func(n *sim.Machine, trips int, want string, commands ...[]string) {
		t.Helper()
		if took, got := w.roundTrips(n, commands...); got != want || trips >= 0 && took != trips {
			t.Errorf("%q: %q after %d round trips, want %q after %d", commands, got, took, want, trips)
		}
	}
	soon := func(n *sim.Machine, trips int, command ...string) {
		t.Helper()
		for range 3 {
			send(n, -1, "$1 1", command)
		}
		applied := w.Leader(0).Core().Replica(0).Applied()
		send(n, trips, "$1 1", command)
		if entries := w.Leader(0).Core().Replica(0).Applied() - applied; entries > 0 {
			t.Errorf("%q takes %d log entries", command, entries)
		}
	}
	load := func(flags, body string) {
		t.Helper()
		library := "#!lua name=l\nredis.register_function{function_name='f', flags={" + flags + "}, callback=function(keys) return " + body + " end}"
		w.want("FUNCTION LOAD", w.coordinated(n, "_function", "load", "replace", library), bulk("l"))
	}
	send(n, 2, "+OK", []string{"SET", "a", "1"})
	soon(n, 1, "EVAL", text, "1", "a")
	soon(w.Leader(0), 0, "EVALSHA", sha, "1", "a")
	send(n, 2, "$1 1 :1", []string{"EVALSHA", sha, "1", "a"}, []string{"INCR", "b"})
	w.reply(n.Submit(&request.Request{TabletEnd: slot.Count, Layout: request.AnyLayout, Write: true, Commands: []request.Command{line("_flushscripts")}}))
	send(w.Leader(0), -1, "-NOSCRIPT No matching script. Please use EVAL.", []string{"EVALSHA", sha, "1", "a"})
	send(n, -1, "$1 1", []string{"EVAL", text, "1", "a"})
	send(w.Leader(0), 0, "$1 1", []string{"EVALSHA", sha, "1", "a"})

	load("'no-writes'", "redis.call('get', keys[1])")
	soon(n, 1, "FCALL", "f", "1", "a")
	load("", "redis.call('incr', keys[1])")
	call, get := []string{"FCALL", "f", "1", "a"}, []string{"GET", "a"}
	send(n, -1, "$1 1 :2 $1 2 $1 2 :3 $1 3", get, call, []string{"EVALSHA", sha, "1", "a"}, get, call, get)
	send(n, 2, ":4", call)
}

// Scripts wait for each other. As reads, they would take a round trip for each change of the tablet.
func TestRoundTripsOfManyScriptsWithoutWrites(t *testing.T) {
	cfg := over(39, 4, sim.Path{RoundTrip: countedTrip})
	cfg.Quiet = true
	w := farCluster(t, cfg, 3)
	n := w.Follower(0)
	const library = "#!lua name=l\nredis.register_function{function_name='f', flags={'no-writes'}, callback=function(keys) return tonumber(keys[1]) end}"
	w.want("FUNCTION LOAD", w.coordinated(n, "_function", "load", library), bulk("l"))
	var calls [][]string
	var want []string
	for i := range 100 {
		calls, want = append(calls, []string{"FCALL", "f", "1", strconv.Itoa(i)}), append(want, ":"+strconv.Itoa(i))
	}
	for range 3 {
		w.roundTrips(n, calls[0]) // the node learns the flag
	}
	if trips, got := w.roundTrips(n, calls...); trips > 10 || got != strings.Join(want, " ") {
		t.Errorf("after %d round trips, the replies are %q", trips, got)
	}
}
