package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/sim"
)

// sendLines executes a pipeline.
func (w *world) sendLines(n *sim.Machine, lines ...string) *sim.Pipeline {
	w.t.Helper()
	var commands [][]string
	for _, line := range lines {
		commands = append(commands, strings.Fields(line))
	}
	q := n.Plan(commands)
	q.Send()
	w.until(10*time.Second, "the end of a pipeline", q.Over)
	return q
}

// A pipeline of reads and writes takes one commit from format 4 on, and works while the format rises. Its hits and misses count at the
// client's node alone.
func TestEnclosedReadsAcrossFormats(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1, Format: 3, Quiet: true}, 3)
	count := func() (counts [3][2]uint64) {
		for i, n := range w.nodes {
			m := n.Core().Metrics()
			counts[i] = [2]uint64{m.Found, m.Missed}
		}
		return counts
	}
	everywhere := func() (rounds []int) {
		for i, n := range w.nodes {
			want := count()
			want[i][0] += 2
			want[i][1]++
			q := w.sendLines(n, "SET a 1", "GET a", "GET b", "INCR a", "GET a", "DEL a")
			if got := fmt.Sprint(strings.Fields(strings.Join(q.Replies, ""))); got != "[+OK $1 1 _ :2 $1 2 :1]" || count() != want {
				t.Errorf("at %s: %s; hits and misses %v, want %v", n.Name(), got, count(), want)
			}
			rounds = append(rounds, q.Rounds)
		}
		return rounds
	}
	before := everywhere()
	w.raiseFormat(w.nodes[0], 4)
	everywhere()
	w.run(2 * time.Second)
	if after := everywhere(); slices.Min(before) != 5 || slices.Max(after) != 1 {
		t.Errorf("the pipelines take %v rounds in format 3, and %v in format 4", before, after)
	}
	w.mustNotHaveDiverged()
}

// A full cluster answers the reads between refused writes.
func TestEnclosedReadsWithoutRoom(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1, Quiet: true}, 3)
	w.sendLines(w.nodes[0], "SET a 1", "SET b "+strings.Repeat("x", 2*dataLimit))
	w.limit(dataLimit, "noeviction")
	q := w.sendLines(w.Follower(0), "SET c 1", "GET a", "DEL a", "GET a", "SET c 1")
	if !slices.EqualFunc(q.Replies, []string{"-OOM", "$1\r\n1", ":1", "_", "-OOM"}, strings.HasPrefix) {
		t.Errorf("the replies are %q", q.Replies)
	}
}

// A pipeline on always-writable keys reads its own writes without a leader.
func TestMixedPipelinesWithoutALeader(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 1, Tablets: 1}, 3)
	w.part(w.nodes[0])
	q := w.sendLines(w.nodes[0], "SET cart:a 1", "GET cart:a", "SET cart:a 2", "GET cart:a", "SET cart:b 3")
	if !slices.EqualFunc(q.Replies, []string{"+OK", "$1\r\n1", "+OK", "$1\r\n2", "+OK"}, strings.HasPrefix) {
		t.Errorf("the replies are %q", q.Replies)
	}
}
