package node

import (
	"runtime/debug"
	"sync/atomic"

	"github.com/quorddb/quord/internal/front/process"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/storage/store"
)

// laterCopies is the number of the copies of a write's arguments that a leader makes from the proposal to the end of the next checkpoint.
const laterCopies = 7

// headroom tells whether the machine has memory for long writes. The store holds copies of a write well beyond its reply, so on a small
// machine the next one has to wait.
type headroom struct {
	limit      int64 // of Go's runtime; 0 if the size of the machine is unknown
	store      *store.Store
	collecting atomic.Bool
}

func newHeadroom(cfg *config.Serve, s *store.Store) *headroom {
	h := &headroom{limit: int64(cfg.Machine) / 8 * 7, store: s}
	if cfg.Machine > 0 && !store.CacheInHeap {
		h.limit -= sharesOf(cacheMemory(cfg)).blocks
	}
	return h
}

// fits implements core.Config.Fits. A checkpoint or a compaction may be about to copy an earlier write as often. The memory in use includes
// garbage, so a refusal starts a collection for the next attempt.
func (h *headroom) fits(bytes int) bool {
	free, need := h.limit-int64(process.HeapMapped()), laterCopies*int64(bytes)
	if h.limit == 0 || 2*need <= free || need <= free && h.storeRests() {
		return true
	}
	if !h.collecting.Swap(true) {
		go func() {
			defer h.collecting.Store(false)
			debug.FreeOSMemory()
		}()
	}
	return false
}

func (h *headroom) storeRests() bool {
	if h.store.Behind() {
		return false
	}
	m, err := h.store.Metrics()
	return err == nil && m.CompactionsRunning == 0
}
