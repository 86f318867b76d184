package tablet

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/storage/kv"
)

// A follower may store entries faster than it applies them, and keeps them in memory in between. So while it is far behind, the leader's
// appends wait before the library. The follower does not acknowledge them, and the leader sends no more than its window.

const (
	// maxUnapplied is the size of the entries in memory from which appends wait, if some of them are committed and will leave it.
	maxUnapplied = 4 * maxApplyPerTurn
	// The waiting appends have room for a leader's window and its retries. Further ones are lost, and sent again.
	maxWaitingAppends, maxWaitingBytes = 2 * maxInflight, 2 * maxInflightBytes
	// maxColdAppends is the size from which on a turn takes no further append while the store is cold. So a follower acknowledges little
	// that it has not fetched, and its leader does not take it for caught up too early.
	maxColdAppends = 128 << 10
)

// inflow holds the appends that wait, oldest first.
type inflow struct {
	appends []waitingAppend
	bytes   int
	// released is the size of the appends that the library has got since the last turn.
	released int
}

type waitingAppend struct {
	*message
	size int
}

// add queues an append, or drops it if the queue is full. size is its encoded length.
func (f *inflow) add(m *message, size int) {
	if len(f.appends) < maxWaitingAppends && f.bytes < maxWaitingBytes {
		f.appends, f.bytes = append(f.appends, waitingAppend{m, size}), f.bytes+size
	}
}

// release passes the appends to the library, unless the replica is far behind. Then it has work or gets some, and its turns call release again.
func (f *inflow) release(g *Group, now time.Duration) error {
	if g.log.bytes > maxUnapplied && g.log.hard.Commit > max(passed(g), g.log.tailStart()) || g.fetches.behind(g.log) {
		return nil
	}
	for len(f.appends) > 0 && (f.released < maxColdAppends || kv.ColdFetcher(g.cfg.Store) == nil) {
		next := f.appends[0]
		f.appends, f.bytes = slices.Delete(f.appends, 0, 1), f.bytes-next.size
		f.released += next.size
		if err := g.step(now, next.message); err != nil {
			return err
		}
	}
	return nil
}
