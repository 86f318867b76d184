package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// A write across tablets that finds a key expired records that once, with the value, although the coordinator never gets it.
func TestABatchRecordsTheExpiriesThatItFinds(t *testing.T) {
	long := strings.Repeat("v", history.MaxValue)
	for name, write := range map[string]func(key string) request.Command{
		"MSET":     func(key string) request.Command { return line("MSET", key, "new", "other", "new") },
		"DEL":      func(key string) request.Command { return line("DEL", key, "other") },
		"a MULTI":  func(key string) request.Command { return multi(nil, "INCR "+key, "SET other new") },
		"a script": func(key string) request.Command { return line("EVAL", "redis.call('set', ARGV[1], 1)", "0", key) },
		"COPY":     func(key string) request.Command { return line("COPY", "source", key) },
	} {
		for _, moving := range []bool{false, true} {
			keys := jobKeys(12)
			w, from := newRecordingRing(t, keys, moving)
			n := w.nodes[0]
			w.client(n, "SET", "source", "new")
			var want []string
			for _, key := range keys { // the sweep comes first for some
				w.client(n, "SET", key, long, "PX", "10")
				w.run(11 * time.Millisecond)
				w.reply(n.Coordinate(write(key)))
				want = append(want, fmt.Sprint(key, " expired ", len(long)))
			}
			w.run(time.Second)
			if got := w.causes(from); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
				t.Errorf("%s, while keys move (%t): the causes are %q", name, moving, got)
			}
		}
	}
}

// newRecordingRing returns one node with history and some keys, which may be about to move, and the next index of each tablet.
func newRecordingRing(t *testing.T, keys []string, moving bool) (w *world, from map[uint32]uint64) {
	w, from = newRing(t, 3, 1), map[uint32]uint64{}
	n := w.nodes[0]
	w.changeParameter(registry.HistoryParameter, "3600000")
	w.storeOwnNames(n, keys)
	if moving {
		w.pausedMove(n)
	}
	w.run(2 * time.Second)
	for tab := range n.Core().Slots().Tablets() {
		from[tab] = n.Core().Replica(tab).Applied() + 1
	}
	return w, from
}

// causes returns the keys with a cause in the records of the only node from some indexes on, with the lengths of their values.
func (w *world) causes(from map[uint32]uint64) (all []string) {
	n := w.nodes[0]
	for tab, index := range from { // in any order
		q := backlog.Query{Tablet: tab, History: tablet.HistoryOf(n.Core().Replica(tab)).ID, Index: index, Bytes: backlog.MaxPage}
		answer, _ := backlog.Answer(n.Memory(), uint16(tab), 0, q.Command().Args[1], nil)
		page, err := backlog.ParsePage(answer)
		if err != nil {
			w.t.Fatalf("%q: %v", answer, err)
		}
		for _, record := range page.Records {
			for r := codec.NewReader(record.Commands); len(r.Rest()) > 0; {
				if c, _ := history.ReadCommand(&r, nil); c.Cause != history.NoCause {
					all = append(all, fmt.Sprintf("%s %v %d", c.Args[1], c.Cause, len(c.Value)))
				}
			}
		}
	}
	slices.Sort(all)
	return all
}
