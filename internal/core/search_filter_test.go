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

// A client takes a key out of the index's FILTER while FT.DROPINDEX with DD runs. Whichever comes first, that write must stay.
func TestDDSparesAKeyThatLeavesTheFilter(t *testing.T) {
	w := newSearchWorld(t, sim.Config{Seed: 1, Tablets: 2, Background: 2 * time.Millisecond}, 1)
	n, outcomes := w.nodes[0], map[string]bool{}
	for delay := time.Duration(0); !outcomes[":1\r\n"]; delay += time.Millisecond { // until the deletion comes first
		w.define(n, "FT.CREATE bin FILTER @old==1 SCHEMA old NUMERIC")
		w.storeHashes(n, []string{"saved", "a", "b"}, "old", "1")
		w.mustRest()
		drop := n.Execute(0, func(c *fanout.Client) error {
			return errorOf(definitions.DropWithDocuments(c, wordsOf("FT.DROPINDEX bin DD"), func(*schema.Index) error { return nil }))
		})
		w.run(delay)
		outcomes[w.client(n, "HSET", "saved", "old", "0")] = true
		w.Until(time.Minute, drop.Over)
		got := drop.Reply() + w.client(n, "EXISTS", "saved") + w.client(n, "EXISTS", "a") + w.client(n, "EXISTS", "b")
		if got != "+OK\r\n:1\r\n:0\r\n:0\r\n" || delay > time.Second {
			t.Fatalf("with a write after %v: %q", delay, got)
		}
	}
	w.want("the replies to HSET", fmt.Sprint(len(outcomes)), "2")
}
