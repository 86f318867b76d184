package operator

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"
)

var (
	// ErrSaving is returned by Begin for a BGSAVE while another one is under way. It has the words of Redis.
	//lint:ignore ST1005 clients compare the text
	ErrSaving = errors.New("Background save already in progress") //nolint:staticcheck // as above
	// errSaverStopped is returned by Begin after Stop.
	errSaverStopped = errors.New("this node is stopping")
)

// Reason is the cause of a save.
type Reason uint8

// The reasons.
const (
	// ForSave is for a client that waits.
	ForSave Reason = iota
	// ForBGSave is for a client that may poll LASTSAVE. So the save begins in a later second than the latest one.
	ForBGSave
	// ForRewrite is for BGREWRITEAOF.
	ForRewrite
	// Unasked is for a save point or a stop. Such a save gives way to all others, and its caller logs its failure.
	Unasked
	reasons
)

// Job describes one save.
type Job struct {
	// Rewrite is set if it serves a BGREWRITEAOF, and Unasked if it serves no client.
	Rewrite, Unasked bool
}

// Saver makes the saves for SAVE and BGSAVE, one at a time. Each serves all requests that have arrived before it begins. The Saver knows
// nothing of backups, because the binary gives it a function that makes one. Any goroutine may use it.
type Saver struct {
	take   func(context.Context, Job) error
	log    *slog.Logger
	warned sync.Once
	wake   chan struct{} // capacity 1: Run must look at waiting again

	mu               sync.Mutex     // it is taken before the lock of a function latest
	waiting, running [reasons]*Save // guarded by mu
	interrupt        func()         // guarded by mu: ends the running save
	told             int64          // guarded by mu: the latest result of LastSave, or -1
	yields           int            // guarded by mu: the calls of Yield that are not resumed yet
	stopped          bool           // guarded by mu
}

// Save stands for the requests with one reason that share a save.
type Save struct {
	asked, notBefore time.Time
	done             chan struct{}
	err              error // set before done is closed
}

// NewSaver returns a Saver that makes each save with take. If take is nil, it saves nothing.
func NewSaver(take func(context.Context, Job) error, log *slog.Logger) *Saver {
	return &Saver{take: take, log: log, wake: make(chan struct{}, 1), interrupt: func() {}, told: -1}
}

// Begin asks for a save that begins after this call. latest returns the Unix time of the latest one. A Saver that saves nothing returns
// a Save that has succeeded, and logs a warning the first time.
func (s *Saver) Begin(why Reason, latest func() int64) (*Save, error) {
	j := &Save{asked: time.Now(), done: make(chan struct{})}
	if s.take == nil {
		s.warned.Do(func() {
			s.log.Warn("SAVE and BGSAVE save nothing, and LASTSAVE does not change: every acknowledged write is on disk already. With --backup-to they make a backup")
		})
		close(j.done)
		return j, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.stopped:
		return nil, errSaverStopped
	case why == ForBGSave && s.oldest(why) != nil:
		return nil, ErrSaving
	case s.waiting[why] != nil:
		return s.waiting[why], nil
	case why == ForBGSave:
		last := latest()
		j.notBefore = j.asked.Add(min(time.Unix(last+1, 0).Sub(j.asked), time.Second)) // a backup may have the time of another clock
		if s.told < 0 {
			s.told = last
		}
	}
	if why != Unasked && s.job().Unasked {
		s.interrupt()
	}
	s.waiting[why] = j
	s.notify()
	return j, nil
}

// job describes the running save. The caller holds mu.
func (s *Saver) job() Job {
	unasked := s.running[Unasked]
	return Job{Rewrite: s.running[ForRewrite] != nil, Unasked: unasked != nil && s.running == [reasons]*Save{Unasked: unasked}}
}

// Yield ends an unasked save, and holds back further ones until resume is called. A cluster has one cut at a time, and a backup must not
// fail because of such a save. Yield waits at most until ctx ends.
func (s *Saver) Yield(ctx context.Context) (resume func()) {
	s.mu.Lock()
	s.yields++
	unasked := s.job().Unasked
	if unasked {
		s.interrupt()
	}
	s.mu.Unlock()
	if unasked {
		s.awaitRunning(ctx)
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.yields--
		s.notify()
	}
}

func (s *Saver) notify() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// oldest returns the oldest unfinished Save with one of some reasons, or nil. The caller holds mu.
func (s *Saver) oldest(among ...Reason) (found *Save) {
	for _, why := range among {
		for _, j := range []*Save{s.running[why], s.waiting[why]} {
			if j != nil && (found == nil || j.asked.Before(found.asked)) {
				found = j
			}
		}
	}
	return found
}

// Wait returns the outcome of the save, or the error of ctx if that ends first.
func (j *Save) Wait(ctx context.Context) error {
	select {
	case <-j.done:
		return j.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// LastSave returns the reply to LASTSAVE. During a BGSAVE it repeats the last reply, because a script takes any change for the end of its
// own save, and an earlier save may lack the script's writes.
func (s *Saver) LastSave(latest func() int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.oldest(ForBGSave) == nil {
		s.told = latest()
	}
	return s.told
}

// Running returns for how long a save with one of some reasons has been under way, and whether there is one.
func (s *Saver) Running(among ...Reason) (time.Duration, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j := s.oldest(among...); j != nil {
		return time.Since(j.asked), true
	}
	return 0, false
}

// Cancel fails the waiting saves with some reasons, and interrupts the running one if it has one of them.
func (s *Saver) Cancel(among ...Reason) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, why := range among {
		if s.running[why] != nil {
			s.interrupt()
		}
		finish(s.waiting[why:why+1], context.Canceled)
	}
}

// CancelAll is Cancel for all reasons.
func (s *Saver) CancelAll() { s.Cancel(ForSave, ForBGSave, ForRewrite, Unasked) }

func finish(saves []*Save, err error) {
	for i, j := range saves {
		if j != nil {
			j.err, saves[i] = err, nil
			close(j.done)
		}
	}
}

// Stop refuses further saves and cancels the present ones. It waits until the running one has deleted its files, or until ctx ends.
func (s *Saver) Stop(ctx context.Context) {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	s.CancelAll()
	s.awaitRunning(ctx)
}

// awaitRunning waits for the end of the running save, or for that of ctx.
func (s *Saver) awaitRunning(ctx context.Context) {
	s.mu.Lock()
	running := s.running
	s.mu.Unlock()
	for _, j := range running {
		if j != nil {
			_ = j.Wait(ctx) // Run logs the outcome
		}
	}
}

// Run makes the saves until ctx ends.
func (s *Saver) Run(ctx context.Context) {
	for ctx.Err() == nil {
		saving, job, later := s.next(ctx)
		if saving == nil {
			select {
			case <-ctx.Done():
			case <-s.wake:
			case <-later:
			}
			continue
		}
		err := s.take(saving, job)
		if err != nil && job.Unasked && saving.Err() != nil {
			err = context.Canceled // in the place of any error that the interruption has caused
		}
		if err != nil && !job.Unasked {
			s.log.Error("the backup for SAVE or BGSAVE has failed", "error", err)
		}
		s.mu.Lock()
		s.interrupt()
		if s.running[ForBGSave] != nil {
			s.told = -1 // its script must see the change, also if the next BGSAVE comes first
		}
		finish(s.running[:], err)
		s.mu.Unlock()
	}
}

// next moves the requests that are due to running, and returns the context of their save. If there are none, the context is nil, and
// later tells when one becomes due.
func (s *Saver) next(ctx context.Context) (saving context.Context, job Job, later <-chan time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for why, j := range s.waiting {
		switch {
		case j == nil, Reason(why) == Unasked && s.yields > 0:
		case time.Now().Before(j.notBefore):
			later = time.After(time.Until(j.notBefore))
		default:
			s.running[why], s.waiting[why] = j, nil
		}
	}
	if s.running != [reasons]*Save{} {
		saving, s.interrupt = context.WithCancel(ctx)
	}
	return saving, s.job(), later
}
