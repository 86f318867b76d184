package operator

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// saveTakes is the duration of a testSaver's save.
const saveTakes = 100 * time.Millisecond

// testSaver is a Saver in virtual time.
type testSaver struct {
	*Saver
	t *testing.T
	// saves counts the finished saves, and began is the start of the latest one in milliseconds since 1970.
	saves, began atomic.Int64
}

func newTestSaver(t *testing.T) *testSaver {
	s := &testSaver{t: t}
	s.Saver = NewSaver(func(ctx context.Context, _ Job) error {
		began := time.Now()
		select {
		case <-time.After(saveTakes):
			s.began.Store(began.UnixMilli())
			s.saves.Add(1)
		case <-ctx.Done():
		}
		return ctx.Err()
	}, slog.New(slog.DiscardHandler))
	go s.Run(t.Context())
	return s
}

func (s *testSaver) latest() int64 { return s.began.Load() / 1000 }

// begin returns when the Saver has seen the request.
func (s *testSaver) begin(why Reason) *Save {
	s.t.Helper()
	j, err := s.Begin(why, s.latest)
	if err != nil {
		s.t.Fatal(err)
	}
	synctest.Wait()
	return j
}

// A script that waits for LASTSAVE to change sees each backup, also two in quick succession. A node that stops leaves none half done.
func TestOneBackupAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSaver(t)
		for range 3 {
			before, j := s.LastSave(s.latest), s.begin(ForBGSave)
			if _, err := s.Begin(ForBGSave, s.latest); !errors.Is(err, ErrSaving) {
				t.Errorf("a second backup: %v", err)
			}
			if err := j.Wait(t.Context()); err != nil || s.LastSave(s.latest) <= before {
				t.Errorf("%v, and LASTSAVE has gone from %d to %d", err, before, s.latest())
			}
			if _, running := s.Running(ForBGSave); running {
				t.Error("a finished backup still runs")
			}
		}
		running, waiting := s.begin(ForSave), s.begin(ForBGSave)
		s.Stop(t.Context())
		_, err := s.Begin(ForSave, s.latest)
		if !errors.Is(err, errSaverStopped) || !errors.Is(running.err, context.Canceled) || !errors.Is(waiting.err, context.Canceled) {
			t.Errorf("after Stop: the next backup has %v, and the last ones %v and %v", err, running.err, waiting.err)
		}
	})
}

// Workers that call SAVE after each write never fail, and wait only for saves. Each gets one that has its write.
func TestConcurrentCallsShareASave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, start := newTestSaver(t), time.Now()
		s.begin(ForSave)
		time.Sleep(saveTakes / 2)
		asked := time.Now().UnixMilli()
		for _, j := range []*Save{s.begin(ForSave), s.begin(ForSave), s.begin(ForSave)} {
			if err := j.Wait(t.Context()); err != nil || s.began.Load() < asked {
				t.Errorf("%v, or the save began before the call", err)
			}
		}
		s.begin(ForBGSave) // it waits for the next second
		if err := s.begin(ForSave).Wait(t.Context()); err != nil || s.saves.Load() != 3 || time.Since(start) != 3*saveTakes {
			t.Errorf("%v after %d saves in %s", err, s.saves.Load(), time.Since(start))
		}
	})
}

// A script that polls LASTSAVE must not take an earlier save for its own.
func TestLastSaveWaitsForBGSave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSaver(t)
		before := s.LastSave(s.latest)
		s.begin(ForSave)
		time.Sleep(saveTakes / 2)
		asked := time.Now().UnixMilli()
		s.begin(ForBGSave)
		for s.LastSave(s.latest) == before {
			time.Sleep(time.Millisecond)
		}
		if s.began.Load() < asked {
			t.Error("LASTSAVE reports a save that began before BGSAVE")
		}
	})
}

// No client waits for an automatic save, fails because of it, or sees it as its own.
func TestAnUnaskedSaveGivesWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSaver(t)
		for _, why := range []Reason{ForBGSave, ForSave, ForRewrite} {
			unasked, start := s.begin(Unasked), time.Now()
			if err := s.begin(why).Wait(t.Context()); err != nil || time.Since(start) != saveTakes || !errors.Is(unasked.err, context.Canceled) {
				t.Errorf("reason %d: %v after %s, and the unasked save has %v", why, err, time.Since(start), unasked.err)
			}
		}
		interrupted := s.begin(Unasked)
		resume := s.Yield(t.Context())
		held := s.begin(Unasked)
		time.Sleep(time.Minute)
		if !errors.Is(interrupted.err, context.Canceled) || s.saves.Load() != 3 {
			t.Errorf("beside a backup: %v, and %d saves", interrupted.err, s.saves.Load())
		}
		if resume(); held.Wait(t.Context()) != nil {
			t.Errorf("after the backup: %v", held.err)
		}
	})
}

// Without a destination, programs get the reply that they expect, and the operator learns once that it means nothing.
func TestNothingToSaveIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	s := NewSaver(nil, slog.New(slog.NewTextHandler(&log, nil)))
	for range 3 {
		if j, err := s.Begin(ForSave, nil); err != nil || j.Wait(t.Context()) != nil {
			t.Fatalf("the save has failed: %v", err)
		}
	}
	if n := strings.Count(log.String(), "--backup-to"); n != 1 {
		t.Errorf("%d warnings: %s", n, log.String())
	}
}
