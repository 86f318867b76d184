package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/serving/definitions"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/sim"
)

// A client takes a key out of the index while FT.DROPINDEX with DD runs. Whichever comes first, that write must stay.
func TestDDSparesAKeyThatLeavesTheIndex(t *testing.T) {
	t.Run("by the filter", func(t *testing.T) { testDDSpares(t, "FT.CREATE bin FILTER @old==1 SCHEMA old NUMERIC", "0") })
	t.Run("by its value", func(t *testing.T) { testDDSpares(t, "FT.CREATE bin SCHEMA old NUMERIC", "no number") })
}

func testDDSpares(t *testing.T, create, value string) {
	w := newSearchWorld(t, sim.Config{Seed: 1, Tablets: 2, Background: 2 * time.Millisecond}, 1)
	n, outcomes := w.nodes[0], map[string]bool{}
	for delay := time.Duration(0); !outcomes[":1\r\n"]; delay += time.Millisecond { // until the deletion comes first
		w.define(n, create)
		w.storeHashes(n, []string{"saved", "a", "b"}, "old", "1")
		w.mustRest()
		drop := n.Execute(0, func(c *fanout.Client) error {
			return errorOf(definitions.DropWithDocuments(c, wordsOf("FT.DROPINDEX bin DD"), func(*schema.Index) error { return nil }))
		})
		w.run(delay)
		outcomes[w.client(n, "HSET", "saved", "old", value)] = true
		w.Until(time.Minute, drop.Over)
		got := drop.Reply() + w.client(n, "EXISTS", "saved") + w.client(n, "EXISTS", "a") + w.client(n, "EXISTS", "b")
		if got != "+OK\r\n:1\r\n:0\r\n:0\r\n" || delay > time.Second {
			t.Fatalf("with a write after %v: %q", delay, got)
		}
	}
	w.want("the replies to HSET", fmt.Sprint(len(outcomes)), "2")
}

// DD goes on until no document is left, also if there are more than one of its searches finds.
func TestDDDeletesAllDocuments(t *testing.T) {
	w := newSearchWorld(t, sim.Config{Seed: 1, Tablets: 1}, 1)
	n := w.nodes[0]
	w.define(n, "FT.CREATE bin SCHEMA n NUMERIC")
	w.client(n, "EVAL", "for i = 1, 4200 do redis.call('hset', i, 'n', i) end redis.call('hset', 'unfit', 'n', 'many')", "0")
	w.mustRest()
	drop := n.Execute(0, func(c *fanout.Client) error {
		return errorOf(definitions.DropWithDocuments(c, wordsOf("FT.DROPINDEX bin DD"), func(*schema.Index) error { return nil }))
	})
	w.Until(time.Minute, drop.Over)
	if keys := n.Core().Metrics().Keys; drop.Reply() != "+OK\r\n" || keys != 1 || w.client(n, "EXISTS", "unfit") != ":1\r\n" {
		t.Errorf("with the reply %q, DD leaves %d keys, want only the one that is no document", drop.Reply(), keys)
	}
}
