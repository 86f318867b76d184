package statemachine

import (
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
)

// A tablet that restarts during an outage still knows the time of its batch.
func TestTheTimeOfAPreparedBatchIsStored(t *testing.T) {
	for _, want := range []batchState{{finished: 3, parts: 2}, {finished: 3, parts: 2, prepared: 1_800_000_000_000}} {
		r := codec.NewReader(want.append(nil))
		if got := decodeBatchState(&r); got != want || !r.Done() {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
