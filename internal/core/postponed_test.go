package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// A full cluster answers OOM at once, also while sessions are renewed. Their early entries in the index of expiries promise no room.
func TestEarlyEntriesDoNotPostponeOOM(t *testing.T) {
	const sessions = 2000
	w := newRing(t, 1, 3)
	for i := range sessions { // from the second second on, an entry falls due in each millisecond
		name := fmt.Sprint("s", i)
		w.nodes[0].AskAll(nil, [][]string{{"SET", name, strings.Repeat("v", 200), "PX", fmt.Sprint(2000 + i)}, {"EXPIRE", name, "1000"}})
	}
	w.limit(dataLimit, "noeviction")
	w.run(1500 * time.Millisecond)
	c := w.nodes[0].Ask("SET", "k", "v")
	if w.run(300 * time.Millisecond); !c.Over() || c.Outcome() != request.OutOfMemory {
		t.Errorf("a write is not refused while entries fall due; it has ended: %v", c.Over())
	}
	if keys, _ := w.data(); keys != sessions {
		t.Errorf("%d sessions are left, want %d", keys, sessions)
	}
}

// volatile-ttl evicts the keys that expire first, and not the sessions with the oldest entries in the index.
func TestRenewedKeysAreNotEvictedForTheirEntries(t *testing.T) {
	const sessions = 1000
	w := newRing(t, 1, 3)
	w.load("session", sessions, "EX", "100")
	w.load("session", sessions, "EX", "100000")
	w.load("page", 1000, "EX", "1000")
	w.limit(1800<<10, "volatile-ttl")
	if keys, _ := w.data(); keys > 1800 || w.existing("session", sessions) != sessions {
		t.Errorf("%d of %d sessions are left, among %d keys", w.existing("session", sessions), sessions, keys)
	}
}

// Low disks refuse the writes of clients, but not the moves of early entries. Otherwise the sessions would never free their space.
func TestRenewedKeysExpireOnLowDisks(t *testing.T) {
	const sessions = 300
	w := newLowRing(t, 1)
	w.load("session", sessions, "EX", "5")
	w.load("session", sessions, "EX", "20")
	for _, n := range w.nodes {
		setDiskFree(n, testMinFree-1)
	}
	w.run(10 * time.Second)
	if keys, _ := w.data(); keys != sessions {
		t.Errorf("%d sessions are left when their entries have fallen due, want %d", keys, sessions)
	}
	w.until(20*time.Second, "the removal of all sessions", func() bool {
		keys, _ := w.data()
		return keys == 0
	})
}
