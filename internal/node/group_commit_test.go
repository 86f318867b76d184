package node

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/redis/request"
)

// On a slow disk, the worker waits until the clients of the last sync have sent their next writes. If they do not, it waits less often.
func TestWorkerWaitsForClientsThatReturn(t *testing.T) {
	w := newWorker(nil, nil, nil, 1<<20, nil)
	const pause = 10 * time.Millisecond
	sync := func(clients int) { w.commits.synced = clients }
	for range 20 { // each client returns, though not at once
		sync(4)
		go func() {
			for range 4 {
				w.inbox.requests([]*request.Request{{Write: true}})
			}
		}()
		w.awaitWrites(pause)
		for taken := 0; taken < 4; {
			reqs, _ := w.inbox.take(nil, nil)
			taken += len(reqs)
		}
	}
	pauses := 0
	for range 100 { // no client returns
		sync(4)
		before := w.commits.forClients.failures + w.commits.forClients.skip
		w.awaitWrites(pause)
		if w.commits.forClients.skip >= max(before, 1) {
			pauses++
		}
	}
	if pauses == 0 || pauses > 10 {
		t.Errorf("%d pauses in 100 syncs without clients that return, want a few", pauses)
	}
	w.commits.forClients.failures, w.commits.forClients.skip = 0, 0
	w.commits.synced = 4
	w.awaitWrites(0)
	if w.commits.forClients.failures > 0 {
		t.Error("the worker waits for clients without a pause in its schedule")
	}
}

// Writes that come at a steady rate, whatever the replies, fill a pause only by half. Pauses would double their latency for nothing.
func TestASteadyRateIsNoReasonToPause(t *testing.T) {
	const sync, work, apart = time.Millisecond, time.Millisecond / 2, 10 * time.Microsecond
	inSync, afterSync := int(sync/apart), int((work+sync)/apart) // the pause is as long as the sync
	if returned(afterSync, inSync+afterSync) {
		t.Errorf("a pause that brings %d of %d writes is worth it", afterSync, inSync+afterSync)
	}
	if !returned(45, 50) {
		t.Error("a pause is in vain because a few clients are late")
	}
}

// During a sync, a write does not wake the worker only to be held. It is not forgotten either.
func TestWritesDuringASyncWakeNobody(t *testing.T) {
	var in inbox
	in.init((*loop.Loop)(nil).NewTask(loop.Worker), 1<<20)
	woken := func() bool { return in.signalled.Swap(false) }
	in.setQuiet(true)
	if in.requests([]*request.Request{{Write: true}}); woken() {
		t.Error("a write wakes the worker")
	}
	if in.requests([]*request.Request{{Write: true}, {}}); !woken() {
		t.Error("a read does not wake the worker")
	}
	if in.setQuiet(false); !woken() {
		t.Error("the worker does not learn of the writes")
	}
	var d driver.Driver
	in.holdWrites(&d)
	if held := d.TakeHeld(); len(held) != 2 || len(in.reqs) != 1 {
		t.Errorf("%d requests are held, and %d are left", len(held), len(in.reqs))
	}
}
