package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/serving/census"
	"github.com/quorddb/quord/internal/sim"
)

// tightCluster is a cluster of three nodes, each with memory for a few hundred large documents.
type tightCluster struct {
	*world
	large []string // the keys of the large documents
	next  int
}

// newTightCluster returns a cluster with the index "small" on a few short documents, and further ones on the large documents.
func newTightCluster(t *testing.T, seed uint64, large ...string) *tightCluster {
	c := &tightCluster{world: newCluster(t, sim.Config{Seed: seed, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.Indexing.Bytes = 768 << 10 }}, 3)}
	t.Cleanup(c.Close)
	c.define("FT.CREATE", "small", "PREFIX", "1", "small", "SCHEMA", "n", "NUMERIC")
	for _, name := range large {
		c.define("FT.CREATE", name, "PREFIX", "1", "large", "SCHEMA", "t", "TAG")
	}
	for range 20 {
		c.must(c.nodes[0], "HSET", c.newKey("small"), "n", "1")
	}
	c.must(c.nodes[0], "HSET", c.newKey("small"), "n", "no number")
	return c
}

func (c *tightCluster) define(args ...string) {
	c.t.Helper()
	call := c.nodes[0].ChangeIndexes(args...)
	if c.answered(5*time.Second, call); call.Reply() != "+OK\r\n" {
		c.t.Fatalf("%q: %s", args, call.Reply())
	}
}

// newKey returns a key in database 0.
func (c *tightCluster) newKey(prefix string) string {
	for {
		c.next++
		if key := fmt.Sprint(prefix, c.next); sim.DatabaseOf(key) == 0 {
			return key
		}
	}
}

// grow writes large documents, which must all succeed.
func (c *tightCluster) grow(documents int) {
	c.t.Helper()
	for range documents {
		key := c.newKey("large")
		c.must(c.nodes[0], "HSET", key, "t", key+strings.Repeat("x", 2000))
		c.large = append(c.large, key)
	}
}

// growUntil writes documents until the status of a node meets a condition, and returns that status.
func (c *tightCluster) growUntil(what string, holds func(admin.Status) bool) admin.Status {
	c.t.Helper()
	for len(c.large) < 3000 {
		c.grow(8)
		c.run(100 * time.Millisecond)
		if s := c.nodes[0].Core().StatusInfo(); holds(s) {
			return s
		}
	}
	c.t.Fatalf("no status has %s", what)
	return admin.Status{}
}

// census returns the result of a census taken by a node.
func (c *tightCluster) census(n *sim.Machine) census.Result {
	c.t.Helper()
	var result *census.Result
	n.Do(func(node *core.Core) { node.Census().Take(func(r census.Result) { result = &r }) })
	c.until(2*census.Patience, "the end of the census", func() bool { return result != nil })
	return *result
}

func (c *tightCluster) index(n *sim.Machine, name string) admin.Index {
	c.t.Helper()
	indexes := c.census(n).Indexes
	return indexes[slices.IndexFunc(indexes, func(x admin.Index) bool { return x.Name == name })]
}

// answers checks the reply to a search.
func (c *tightCluster) answers(want string, args ...string) {
	c.t.Helper()
	s := c.nodes[1].Search(args...)
	if c.until(20*time.Second, "the end of the search", s.Over); !strings.Contains(s.Reply, want) {
		c.t.Fatalf("%q answers %.1000q, want %q", args, s.Reply, want)
	}
}

func (c *tightCluster) findsAll(index string, documents int) {
	c.t.Helper()
	c.answers(fmt.Sprintf("*1\r\n:%d\r\n", documents), "FT.SEARCH", index, "*", "LIMIT", "0", "0")
}

// recovers checks that the cluster becomes healthy without any search, and that an index has all large documents again.
func (c *tightCluster) recovers(index string) {
	c.t.Helper()
	c.run(30 * time.Second)
	if s := c.nodes[2].Core().StatusInfo(); !s.Healthy {
		c.t.Fatalf("not healthy: %q", s.Why)
	}
	if x := c.index(c.nodes[2], index); x.Documents != int64(len(c.large)) || x.Counted != 100 {
		c.t.Errorf("%d documents exist, and the status has %+v", len(c.large), x)
	}
	c.findsAll(index, len(c.large))
}

func warnsOf(text string) func(admin.Status) bool {
	return func(s admin.Status) bool { return strings.Contains(strings.Join(s.Warnings, "\n"), text) }
}

func notHealthy(s admin.Status) bool { return !s.Healthy }

// As indexes outgrow their memory, the operator is warned, then followers give way, and only then do the searches of the largest index fail.
// Writes, counts and other indexes go on.
func TestIndexesOutgrowTheirMemory(t *testing.T) {
	c := newTightCluster(t, 1, "large")
	if s := c.growUntil("a warning", warnsOf("--search-memory")); !s.Healthy || !warnsOf("before searches fail")(s) {
		t.Fatalf("the first warning is %q, with %q", s.Warnings, s.Why)
	}
	c.growUntil("an unfit follower", warnsOf(`no memory for the index "large" in tablets that it follows`))
	c.grow(len(c.large) / 2)
	c.run(2 * time.Second)
	if x := c.index(c.nodes[0], "large"); x.UnfitFollowers == 0 || x.UnfitLeaders > 0 || !c.nodes[0].Core().StatusInfo().Healthy {
		t.Fatalf("while the leaders' shards would fit, the index is %+v", x)
	}
	c.findsAll("large", len(c.large))

	c.growUntil("an unfit leader", notHealthy)
	c.grow(len(c.large) / 2)
	c.run(2 * time.Second)
	for _, n := range c.nodes {
		s := n.Core().StatusInfo()
		if s.Healthy || !strings.Contains(s.Why[0], `no memory for the index "large" in tablets that it leads`) {
			t.Errorf("the status at %s says %q", n.Name(), s.Why)
		}
		if m := s.Search.Fullest; m.Bytes > m.LimitBytes {
			t.Errorf("a node exceeds its limit: %+v", m)
		}
	}
	if x := c.index(c.nodes[0], "large"); x.UnfitLeaders == 0 || x.Counted == 100 || x.NeededBytes == 0 {
		t.Errorf("the status has %+v", x)
	}
	c.answers("-OOM the index 'large' needs about ", "FT.SEARCH", "large", "*")
	c.answers(fmt.Sprintf("num_docs\r\n:%d\r\n", len(c.large)), "FT.INFO", "large")
	c.findsAll("small", 20)

	for keep := len(c.large) / 4; len(c.large) > keep; c.large = c.large[1:] {
		c.must(c.nodes[0], "DEL", c.large[0])
	}
	c.recovers("large")
}

// A cache renews or rewrites all its documents again and again. Their old versions must not cost an index its memory.
func TestChangesOfDocumentsThatFitDropNoShard(t *testing.T) {
	c := newTightCluster(t, 4, "large")
	c.growUntil("two thirds of the memory", func(s admin.Status) bool { return 3*s.Search.Fullest.Bytes > 2*s.Search.Fullest.LimitBytes })
	for pass := range 4 {
		for i, key := range c.large {
			if pass%2 == 0 {
				c.must(c.nodes[0], "EXPIRE", key, fmt.Sprint(1000+pass))
			} else {
				c.must(c.nodes[0], "HSET", key, "t", key+strings.Repeat(fmt.Sprint(pass), 2000))
			}
			if i%16 > 0 {
				continue
			}
			c.findsAll("large", len(c.large))
			if x := c.index(c.nodes[0], "large"); x.UnfitLeaders+x.UnfitFollowers > 0 || x.BuiltPercent < 100 {
				t.Fatalf("in pass %d the index is %+v", pass, x)
			}
		}
	}
	c.run(time.Second)
	for _, n := range c.nodes {
		if r := n.Core().Shards(); r.Bytes > r.Limit {
			t.Errorf("%s keeps %d bytes, with a limit of %d", n.Name(), r.Bytes, r.Limit)
		}
	}
}

// Dead documents in a tablet without further writes must give way to the new documents of another index.
func TestIdleShardsGiveUpTheirDeadDocuments(t *testing.T) {
	c := newTightCluster(t, 5, "large")
	c.define("FT.CREATE", "other", "PREFIX", "1", "{other}", "SCHEMA", "t", "TAG")
	c.growUntil("two fifths of the memory", func(s admin.Status) bool { return 5*s.Search.Fullest.Bytes > 2*s.Search.Fullest.LimitBytes })
	full := len(c.large)
	for ; len(c.large) > full*7/10; c.large = c.large[1:] {
		c.must(c.nodes[0], "DEL", c.large[0])
	}
	c.run(time.Second) // deletions take memory, too, once they are indexed
	for before := c.index(c.nodes[0], "large").Bytes; c.index(c.nodes[0], "large").Bytes > before*9/10; c.run(30 * time.Millisecond) {
		c.must(c.nodes[0], "HSET", c.newKey("{other}"), "t", fmt.Sprint(c.next, strings.Repeat("x", 2000)))
		if c.next > 5000 {
			t.Fatal("the dead documents stay")
		}
	}
	if s := c.nodes[0].Core().StatusInfo(); !s.Healthy || c.index(c.nodes[0], "large").UnfitFollowers+c.index(c.nodes[0], "other").UnfitFollowers > 0 {
		t.Fatalf("shards were dropped instead of compacted: %q", s.Warnings)
	}
}

// An operator who drops one index gets another one back.
func TestDroppingAnIndexMakesRoom(t *testing.T) {
	c := newTightCluster(t, 2, "kept", "dropped")
	c.growUntil("an unfit leader of the index that stays", func(s admin.Status) bool { return strings.Contains(strings.Join(s.Why, "\n"), `"kept"`) })
	c.define("FT.DROPINDEX", "dropped")
	c.recovers("kept")
}

// Every node gives the same figures, also while leaders change or a node is silent. They cost no message until somebody asks.
func TestTheStatusCountsEachDocumentOnce(t *testing.T) {
	c := newTightCluster(t, 3)
	c.run(5 * time.Second)
	if n := c.Traffic().Messages[wire.KindIndexSurvey]; n > 0 {
		t.Errorf("%d questions about indexes, although nobody has asked", n)
	}
	exact := func(shards int, nodes ...*sim.Machine) {
		t.Helper()
		for _, n := range nodes {
			x := c.index(n, "small")
			if want := (admin.Index{Name: "small", Documents: 20, Failures: 1, Counted: 100, Bytes: x.Bytes, Shards: shards, BuiltPercent: 100}); x != want || x.Bytes == 0 {
				t.Errorf("%s reports %+v", n.Name(), x)
			}
		}
	}
	exact(3*worldTablets, c.nodes...)

	c.Split(c.nodes[2])
	if r := c.census(c.nodes[0]); !slices.Equal(r.Missing, []string{c.nodes[2].Node().String()}) || r.Indexes[0].Counted == 100 {
		t.Errorf("without the answer of a node, the census has %+v", r)
	}
	c.run(10 * time.Second)
	exact(2*worldTablets, c.nodes[:2]...)

	c.Heal()
	doubled := 0
	for range 500 {
		if c.run(10 * time.Millisecond); c.index(c.nodes[0], "small").Documents > 20 {
			doubled++
		}
	}
	if doubled > 5 {
		t.Errorf("%d of 500 censuses have counted documents twice while the leaders returned", doubled)
	}
	c.settled(time.Minute)
	exact(3*worldTablets, c.nodes...)
}
