package membership

import (
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// The frame with an acknowledgement counts the write that it acknowledges. Otherwise the leader would accept a disk that
// has forgotten this write.
func TestFramesCountEverySyncedWrite(t *testing.T) {
	n := newWorld(t, 1).nodes[0]
	for range 3 {
		n.Write(&kv.Write{}, true)
		n.Persisted()
		if got, want := n.out.SyncedWrites, n.state.sequence; got != want {
			t.Fatalf("frames count %d synced writes, but the disk has %d", got, want)
		}
	}
}
