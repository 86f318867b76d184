package core_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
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

// Most programs send one request after the other, so they feel each round trip. These are the numbers of doc/distance.md.
func TestRoundTripsInOneTablet(t *testing.T) {
	cfg := over(37, 1, sim.Path{RoundTrip: countedTrip})
	cfg.Quiet = true
	w := farCluster(t, cfg, 3)
	for pipeline, atLeader := range map[string]int{
		"GET a": 0, "SET a 1": 1, "GET a, EXPIRE a 100": 1, "INCR a, TTL a": 1, "GET a, SET a 2, GET a": 1, "GET a, SET a 2, GET a, DEL b, TTL a": 1,
	} {
		var commands [][]string
		for line := range strings.SplitSeq(pipeline, ",") {
			commands = append(commands, strings.Fields(line))
		}
		here, _ := w.roundTrips(w.Leader(0), commands...)
		if there, replies := w.roundTrips(w.Follower(0), commands...); here != atLeader || there != atLeader+1 || strings.Contains(replies, "ERR") {
			t.Errorf("%s takes %d round trips at the leader and %d at another node, want %d and %d: %s", pipeline, here, there, atLeader, atLeader+1, replies)
		}
	}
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
