package operator

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"
)

var (
	// ErrSaving is returned by Begin while a backup is under way. It has the words of Redis.
	//lint:ignore ST1005 clients compare the text
	ErrSaving = errors.New("Background save already in progress") //nolint:staticcheck // as above
	// errSaverStopped is returned by Begin after Stop.
	errSaverStopped = errors.New("this node is stopping")
)

// Saver makes a backup when a client sends SAVE or BGSAVE: one at a time, without a queue. It knows nothing of backups, because the
// binary gives it a function that makes one. Any goroutine may use it, and its lock is a leaf.
type Saver struct {
	take   func(context.Context) error
	log    *slog.Logger
	warned sync.Once
	jobs   chan *Save // capacity 1: the job that Run has not taken yet

	mu      sync.Mutex
	running *Save // guarded by mu
	stopped bool  // guarded by mu
}

// Save is one backup.
type Save struct {
	begun, notBefore time.Time
	ctx              context.Context
	cancel           context.CancelFunc
	done             chan struct{}
	err              error // set before done is closed
}

// NewSaver returns a Saver that makes each backup with take. If take is nil, it saves nothing.
func NewSaver(take func(context.Context) error, log *slog.Logger) *Saver {
	return &Saver{take: take, log: log, jobs: make(chan *Save, 1)}
}

// Begin begins a backup. lastSave is the Unix time of the latest one. Scripts wait for LASTSAVE to change, so the new backup begins in
// a later second. A Saver that saves nothing returns a Save that has succeeded, and logs a warning the first time.
func (s *Saver) Begin(lastSave int64) (*Save, error) {
	j := &Save{begun: time.Now(), notBefore: time.Unix(lastSave+1, 0), done: make(chan struct{})}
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
	case s.running != nil:
		return nil, ErrSaving
	}
	j.ctx, j.cancel = context.WithCancel(context.Background())
	s.running = j
	s.jobs <- j
	return j, nil
}

// Wait returns the outcome of the backup, or the error of ctx if that ends first.
func (j *Save) Wait(ctx context.Context) error {
	select {
	case <-j.done:
		return j.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Running returns for how long a backup has been under way, and whether there is one.
func (s *Saver) Running() (time.Duration, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		return 0, false
	}
	return time.Since(s.running.begun), true
}

// Cancel interrupts the backup that is under way and returns it, or nil if there is none.
func (s *Saver) Cancel() *Save {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running != nil {
		s.running.cancel()
	}
	return s.running
}

// Stop refuses further backups and interrupts the present one. It waits until that has deleted its files, or until ctx ends.
func (s *Saver) Stop(ctx context.Context) {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	if j := s.Cancel(); j != nil {
		_ = j.Wait(ctx) // Run logs the outcome
	}
}

// Run makes the backups until ctx ends.
func (s *Saver) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case j := <-s.jobs:
			release := context.AfterFunc(ctx, j.cancel)
			s.run(j)
			release()
		}
	}
}

func (s *Saver) run(j *Save) {
	defer j.cancel()
	select {
	case <-time.After(min(time.Until(j.notBefore), time.Second)): // the latest backup may have the time of another clock
		j.err = s.take(j.ctx)
	case <-j.ctx.Done():
		j.err = j.ctx.Err()
	}
	if j.err != nil {
		s.log.Error("the backup for SAVE or BGSAVE has failed", "error", j.err)
	}
	s.mu.Lock()
	s.running = nil
	s.mu.Unlock()
	close(j.done)
}
