package sim

import (
	"math/rand/v2"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/storage/kv"
)

// ColdDisks is a Config.Adjust with which most keys are not in memory, so that entries and reads wait for their fetches. Most fetches take
// some milliseconds. A few fail, and a few hang for seconds. Now and then all data is in memory for a while.
func ColdDisks(m *Machine, cfg *core.Config) {
	d := &coldDisk{Store: cfg.Store, w: m.w, chance: m.w.generator("fetches of machine %d in process %d", m.index, m.dir.starts)}
	background := cfg.Background
	cfg.Store = d
	cfg.Background = func(read func(now time.Duration), done func()) {
		p, took := m.proc, time.Duration(0)
		background(func(now time.Duration) {
			d.took = 0
			read(now)
			took = d.took
		}, func() {
			if took == 0 {
				done()
				return
			}
			m.w.after(took, func() { p.post(done) })
		})
	}
}

// coldDisk is a kv.Fetcher in virtual time.
type coldDisk struct {
	kv.Store
	w      *World
	chance *rand.Rand
	took   time.Duration // by the latest fetches
}

// Cold implements kv.Fetcher.
func (d *coldDisk) Cold() bool { return d.w.now/(3*sec)%5 != 4 }

// Cached implements kv.Fetcher. A quarter of the keys is in memory, another one each second.
func (d *coldDisk) Cached(key []byte) (value []byte, ok bool) {
	if xxh3.HashSeed(key, uint64(d.w.now/sec))%4 != 0 {
		return nil, false
	}
	value, _ = d.Get(key) // the evaluation meets any damage
	return value, true
}

// GetOrLength implements kv.LengthReader. Replicas apply an entry at different times, so they differ in what they know.
func (d *coldDisk) GetOrLength(key []byte) (value []byte, length int, err error) {
	if xxh3.HashSeed(key, uint64(d.w.now))%2 == 0 {
		return valueOrLength(d.Store, key)
	}
	value, err = d.Get(key)
	return value, 0, err
}

// Fetch implements kv.Fetcher.
func (d *coldDisk) Fetch(jobs int, job func(state kv.Reader, i int)) {
	if jobs == 0 {
		return
	}
	d.took += time.Microsecond + between(d.chance, 0, 40*ms>>d.chance.IntN(8))
	switch draw := d.chance.IntN(2000); {
	case draw == 0:
		d.took += 3 * sec
	case draw < 100:
		return
	}
	backwards(jobs, func(i int) { job(d.Store, i) })
}
