// Package latency measures how long the reads and writes of a node's clients take, and judges the sum of all nodes by an objective.
//
// A request costs one atomic addition, to a bucket of a histogram that only grows. Tick copies the counts, and a Report is the difference
// to the oldest copy. Each doubling of the time has eight buckets.
//
// Any goroutine may use a Recorder. The package is pure.
package latency

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Period is the interval at which the owner calls Tick. A Report covers the current period, and the ones before up to periods in all.
	Period  = 10 * time.Second
	periods = 30
	// The first buckets are unit wide. The last one has all times from about two minutes on.
	unit             = 8 * time.Microsecond
	steps, doublings = 8, 22
	buckets          = steps * doublings
)

// Kind tells reads from writes.
type Kind uint8

// The kinds.
const (
	Read Kind = iota
	Write
	kinds
)

// String returns the name of a kind in metrics and warnings.
func (k Kind) String() string { return [kinds]string{"read", "write"}[k] }

func bucketOf(took time.Duration) int {
	n := uint64(max(took, 0) / unit)
	shift := bits.Len64(n / (2 * steps))
	return min(shift*steps+int(n>>shift), buckets-1)
}

// boundOf returns the end of a bucket.
func boundOf(bucket int) time.Duration {
	shift := max(bucket/steps-1, 0)
	return time.Duration(bucket-shift*steps+1) << shift * unit
}

// Recorder counts the requests of a node. The zero value is ready to use.
type Recorder struct {
	counted [kinds]struct {
		buckets [buckets]atomic.Uint64
		late    atomic.Uint64
	}

	mu     sync.Mutex
	starts [periods][kinds]counts // at the beginning of each period, by its number
	pauses [recentPeriods]Pauses  // in each period, by its number
	period int
}

// counts is a copy of the counters of one kind.
type counts struct {
	buckets [buckets]uint64
	all     Count
}

// Count is a number of requests, and of those among them that took longer than the objective.
type Count struct {
	Requests uint64 `json:"n,omitempty"`
	Late     uint64 `json:"late,omitempty"`
}

// Add counts a request. An objective of 0 means none.
func (r *Recorder) Add(k Kind, took, objective time.Duration) {
	r.counted[k].buckets[bucketOf(took)].Add(1)
	if took > objective && objective > 0 {
		r.counted[k].late.Add(1)
	}
}

func (r *Recorder) load(k Kind) (c counts) {
	c.all.Late = r.counted[k].late.Load()
	for i := range c.buckets {
		c.buckets[i] = r.counted[k].buckets[i].Load()
		c.all.Requests += c.buckets[i]
	}
	return c
}

// Total returns the requests of a kind since the start.
func (r *Recorder) Total(k Kind) Count { return r.load(k).all }

// Tick begins the next period.
func (r *Recorder) Tick() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.period++
	r.pauses[r.period%recentPeriods] = Pauses{}
	for k := range kinds {
		r.starts[r.period%periods][k] = r.load(k)
	}
}

// Report returns the requests of the latest periods.
func (r *Recorder) Report() (out Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	out.Nodes, out.Pauses = 1, r.recentPauses()
	for k := range kinds {
		now, h := r.load(k), &out.Kinds[k]
		end := now.all
		for age := range periods {
			start := r.starts[(r.period+periods-age)%periods][k].all
			h.Periods[age], end = Count{end.Requests - start.Requests, end.Late - start.Late}, start
		}
		for i, n := range r.starts[(r.period+1)%periods][k].buckets {
			h.Buckets[i] = now.buckets[i] - n
		}
	}
	return out
}
