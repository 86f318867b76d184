package core_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// searchWorld is a cluster for the tests of search. Its index "all" has all hashes.
type searchWorld struct {
	*world
	// indexed counts the keys that the nodes have read from snapshots. A search without fields reads none.
	indexed int
	// The next background work of each node in holding is kept in held.
	holding map[*sim.Machine]bool
	held    map[*sim.Machine]func()
}

// newSearchWorld returns a settled cluster without an index.
func newSearchWorld(t *testing.T, cfg sim.Config, nodes int) *searchWorld {
	t.Helper()
	w := &searchWorld{holding: map[*sim.Machine]bool{}, held: map[*sim.Machine]func(){}}
	adjust := cfg.Adjust
	cfg.Adjust = func(m *sim.Machine, c *core.Config) {
		background := c.Background
		c.Store = snapshotCounter{c.Store, &w.indexed}
		c.Background = func(read func(time.Duration), done func()) {
			if w.holding[m] {
				w.holding[m], w.held[m] = false, func() { background(read, done) }
				return
			}
			background(read, done)
		}
		if adjust != nil {
			adjust(m, c)
		}
	}
	w.world = newCluster(t, cfg, nodes)
	t.Cleanup(w.Close)
	return w
}

// newIndexed returns a settled cluster with the index "all", which every replica has built.
func newIndexed(t *testing.T, cfg sim.Config, nodes int) *searchWorld {
	t.Helper()
	w := newSearchWorld(t, cfg, nodes)
	w.define(w.nodes[0], createAll)
	w.mustRest()
	return w
}

const createAll = "FT.CREATE all SCHEMA n NUMERIC text TEXT"

// snapshotCounter counts the keys that are read from the snapshots of a store.
type snapshotCounter struct {
	kv.Store
	keys *int
}

func (s snapshotCounter) Snapshot() (kv.Snapshot, error) {
	taken, err := s.Store.Snapshot()
	return countedSnapshot{taken, s.keys}, err
}

type countedSnapshot struct {
	kv.Snapshot
	keys *int
}

func (s countedSnapshot) Get(key []byte) ([]byte, error) {
	if area, _, ok := record.AreaOf(key); ok && area == record.Head {
		*s.keys++
	}
	return s.Snapshot.Get(key)
}

// define executes a command that changes the definitions.
func (w *world) define(n *sim.Machine, command string) {
	w.t.Helper()
	w.want(command, w.reply(n.ChangeIndexes(strings.Fields(command)...)), "+OK\r\n")
}

// result waits for the reply to a search.
func (w *world) result(s *sim.Search) string {
	w.t.Helper()
	w.until(30*time.Second, "the end of a search", s.Over)
	return s.Reply
}

// searchKeys begins a search for the keys in the index "all" that match a query.
func searchKeys(n *sim.Machine, query string) *sim.Search {
	return n.Search("FT.SEARCH", "all", query, "NOCONTENT", "LIMIT", "0", "10000")
}

// mustFind checks that a search of searchKeys finds exactly some keys.
func (w *world) mustFind(when string, s *sim.Search, keys ...string) {
	w.t.Helper()
	v, _, err := resp.Parse([]byte(w.result(s)))
	if err != nil || len(v.Elems) == 0 {
		w.t.Fatalf("%s: the search answers %.300q", when, s.Reply)
	}
	var found []string
	for _, e := range v.Elems[1:] {
		found = append(found, string(e.Text))
	}
	slices.Sort(found)
	if keys = slices.Sorted(slices.Values(keys)); !slices.Equal(found, keys) || string(v.Elems[0].Text) != fmt.Sprint(len(keys)) {
		w.t.Fatalf("%s: the search has other keys than were acknowledged: it counts %s of %d, lacks %.200s, and adds %.200s",
			when, v.Elems[0].Text, len(keys), without(keys, found), without(found, keys))
	}
}

func without(all, some []string) string {
	return fmt.Sprint(slices.DeleteFunc(slices.Clone(all), func(key string) bool { return slices.Contains(some, key) }))
}

// mustCount checks the number of documents that FT.INFO reports.
func (w *world) mustCount(n *sim.Machine, documents int) {
	w.t.Helper()
	v, _, _ := resp.Parse([]byte(w.result(n.Search("FT.INFO", "all"))))
	i := slices.IndexFunc(v.Elems, func(e resp.Value) bool { return bytes.Equal(e.Text, []byte("num_docs")) })
	if i < 0 || string(v.Elems[i+1].Text) != fmt.Sprint(documents) {
		w.t.Fatalf("FT.INFO does not count %d documents: %s", documents, v)
	}
}

// mustFail checks that a search ends with an error that has some words.
func (w *world) mustFail(when string, s *sim.Search, words string) {
	w.t.Helper()
	if reply := w.result(s); !strings.HasPrefix(reply, "-") || !strings.Contains(strings.ToLower(reply), strings.ToLower(words)) {
		w.t.Fatalf("%s: the search answers %.300q, want an error with %q", when, reply, words)
	}
}

// storeHashes gives each key a hash with some fields and values.
func (w *world) storeHashes(n *sim.Machine, keys []string, fields ...string) {
	w.t.Helper()
	var commands [][]string
	for _, key := range keys {
		commands = append(commands, append([]string{"HSET", key}, fields...))
	}
	for _, reply := range w.session(n, commands...) {
		if reply[0] != ':' {
			w.t.Fatalf("HSET: %q", reply)
		}
	}
}

// numbered returns n keys with a prefix.
func numbered(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprint(prefix, i))
	}
	return keys
}

// holdRound writes a key, and keeps the round that indexes it at a node from beginning its work until release is called. So searches of its
// tablet wait there.
func (w *searchWorld) holdRound(n *sim.Machine, key string) (release func()) {
	w.t.Helper()
	w.mustRest()
	delete(w.held, n)
	w.storeHashes(n, []string{key}, "n", "0")
	w.holding[n] = true
	w.until(time.Second, "a round", func() bool { return w.held[n] != nil })
	return w.held[n]
}

// mustRest waits until no node has a snapshot open, or a timer for its indexes. A snapshot would keep old data in memory and on disk, and a
// timer would keep an idle node awake.
func (w *world) mustRest() {
	w.t.Helper()
	w.run(50 * time.Millisecond) // all transactions are finished
	w.eventually(10*time.Second, w.Disagreement)
	w.eventually(10*time.Second, func() string {
		for _, n := range w.Running() {
			if open, next := n.Memory().Snapshots(), core.IndexingNext(n.Core()); open > 0 || next != tablet.Never {
				return fmt.Sprintf("%s has %d open snapshots, and its indexes want a tick at %v", n.Name(), open, next)
			}
		}
		return ""
	})
}
