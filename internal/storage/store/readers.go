package store

import (
	"sync"
	"sync/atomic"
)

const (
	// maxReaders is the number of goroutines that help the callers of Fetch. A cloud's disk needs about so many reads at once for its
	// full rate.
	maxReaders = 64
	// maxCalls bounds the calls for help that wait for a reader.
	maxCalls = 16 * maxReaders
)

// readers is a pool of goroutines that wait for the disk side by side. They begin with its first use, and keep their large stacks until
// close.
type readers struct {
	start sync.Once
	calls chan *jobList // each is a call for one reader
	ended sync.WaitGroup
}

// jobList holds the jobs of one call of run.
type jobList struct {
	count int64
	job   func(i int)
	next  atomic.Int64
	left  sync.WaitGroup
}

// work runs jobs until all have begun.
func (l *jobList) work() {
	for i := l.next.Add(1) - 1; i < l.count; i = l.next.Add(1) - 1 {
		l.job(int(i))
		l.left.Done()
	}
}

// run calls job for each i below count, and returns after all calls. The caller runs jobs too, so it never waits for the jobs of others.
func (r *readers) run(count int, job func(i int)) {
	l := &jobList{count: int64(count), job: job}
	l.left.Add(count)
	if count > 1 {
		r.start.Do(r.open)
	}
	for range min(count-1, maxReaders) {
		select {
		case r.calls <- l:
		default:
		}
	}
	l.work()
	l.left.Wait()
}

func (r *readers) open() {
	r.calls = make(chan *jobList, maxCalls)
	for range maxReaders {
		r.ended.Go(func() {
			for l := range r.calls {
				l.work()
			}
		})
	}
}

// close ends the goroutines. No call of run may be under way, or follow.
func (r *readers) close() {
	if r.calls != nil {
		close(r.calls)
		r.ended.Wait()
	}
}
