package core_test

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/notices"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// writers keeps a fixed number of writes under way at one node without connections. It is the host of its driver.
type writers struct {
	core  *core.Core
	store *store.Store
	now   core.Now
	ended []*request.Request
	bad   *request.Failure
}

// Ended implements request.Owner.
func (w *writers) Ended(r *request.Request) {
	if r.Failure != nil {
		w.bad = r.Failure
	}
	w.ended = append(w.ended, r)
}

func (w *writers) Now() core.Now                 { return w.now }
func (*writers) Schedule() driver.Schedule       { return driver.Schedule{} }
func (*writers) Begin(*core.Turn)                {}
func (*writers) Send(ident.NodeID, []byte)       {}
func (w *writers) Evaluate() *kv.Write           { return w.core.Apply() }
func (w *writers) Store(changes *kv.Write) error { return w.Write(changes, false) }
func (*writers) Applied(*notices.Batch)          {}

func (w *writers) Write(write *kv.Write, sync bool) error {
	p, err := w.store.Apply(write, sync)
	if err != nil {
		return err
	}
	return p.Wait()
}

// BenchmarkSet writes 100-byte values to one node with 1024 tablets. It measures the worker and the store, on a file
// system in memory.
func BenchmarkSet(b *testing.B) {
	for _, atOnce := range []int{50, 800} {
		b.Run(fmt.Sprintf("at_once=%d", atOnce), func(b *testing.B) { benchmarkSet(b, atOnce) })
	}
}

func benchmarkSet(b *testing.B, atOnce int) {
	const keys, tablets = 100_000, 1024
	mem := vfs.NewMem()
	s, err := store.Open(store.Config{Dir: "data", FS: mem, CheckpointBytes: 64 << 20, CacheBytes: 64 << 20, ValueCacheBytes: 64 << 20})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = s.Close() })
	w := newWorld(b, sim.Config{Seed: 1, Tablets: tablets, NewDisk: func() sim.Disk { return realDisk{s, b, nil, nil} }})
	n := w.nodes[0]
	w.settled(time.Minute)
	load := &writers{core: n.Core(), store: s}
	var all []*request.Request
	value := make([]byte, 100)
	rng := rand.New(rand.NewPCG(1, 2))
	next := func(r *request.Request) {
		key := fmt.Appendf(nil, "key:%012d", rng.IntN(keys))
		*r = request.Request{
			Tablet: slot.Uniform(tablets).Tablet(slot.Of(key)), Write: true, Owner: load,
			Commands: append(r.Commands[:0], request.NewCommand([]byte("SET"), key, value)),
		}
	}
	for range atOnce {
		all = append(all, &request.Request{})
	}
	load.ended = all
	load.now = n.Now()
	d, now, turns := driver.New(n.Core(), load), &load.now, 0
	step := func() {
		due := append(all[:0], load.ended...)
		load.ended = make([]*request.Request, 0, atOnce)
		for _, r := range due {
			next(r)
		}
		now.Mono += time.Millisecond
		now.Wall++
		n.Core().At(*now)
		turns++
		if turns%10 == 0 {
			n.Core().Tick()
		}
		d.Submit(due)
		err := d.Step()
		if err == nil && d.State() == driver.Syncing {
			err = d.Synced()
		}
		if err != nil {
			b.Fatal(err)
		}
		all = due
	}
	for range 2 * keys / atOnce {
		step()
	}
	b.ReportAllocs()
	began := cpu(b)
	b.ResetTimer()
	for done := 0; done < b.N; {
		step()
		done += len(load.ended)
	}
	b.ReportMetric(float64((cpu(b)-began).Nanoseconds())/float64(b.N), "cpu-ns/op")
	if load.bad != nil {
		b.Fatal(load.bad)
	}
}

// cpu returns the CPU time of the process. Unlike wall time, it hardly depends on the machine's other load.
func cpu(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
