package core

import (
	"testing"

	"github.com/quorddb/quord/internal/serving/coordinator"
	"github.com/quorddb/quord/internal/serving/hints"
	"github.com/quorddb/quord/internal/serving/indexing"
	"github.com/quorddb/quord/internal/serving/participant"
	"github.com/quorddb/quord/internal/serving/router"
	"github.com/quorddb/quord/internal/serving/spread"
)

// Footprint counts the bytes that snapshots really occupy, without the counters.
func TestFootprintCountsWhatIsThere(t *testing.T) {
	for want, c := range map[string]*Core{
		"": {},
		"bytes of one snapshot on their way": {transfers: transfers{out: map[uint64]*outgoing{
			1: {unacked: []chunkEnd{{size: maxWindow}, {size: 1}, {size: 1}}},
		}}},
		"bytes of snapshots that wait to be written": {transfers: transfers{in: map[incomingKey]*incoming{
			{transfer: 1}: {queue: [][]byte{make([]byte, maxQueued), {1}}},
		}}},
		"bytes of snapshots that count as waiting": {transfers: transfers{queuedBytes: maxQueued + 1}},
	} {
		c.router, c.txn, c.hints = &router.Router{}, transactions{coordinator.New(nil, nil, 0), participant.New(nil, nil)}, &hints.Hints{}
		c.indexes, c.spread = indexing.New(indexing.Config{}, nil), &spread.Reads{}
		var got []string
		for _, h := range c.Footprint() {
			if h.Size > h.Limit {
				got = append(got, h.Name)
			}
		}
		if len(got) > 1 || len(got) == 1 != (want != "") || want != "" && got[0] != want {
			t.Errorf("want %q beyond its limit, got %q", want, got)
		}
	}
}
