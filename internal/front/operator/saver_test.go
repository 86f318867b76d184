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

// A script that waits for LASTSAVE to change sees each backup, also two in quick succession. A node that stops leaves none half done.
func TestOneBackupAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lastSave atomic.Int64
		s := NewSaver(func(ctx context.Context) error {
			begun := time.Now()
			select {
			case <-time.After(100 * time.Millisecond):
				lastSave.Store(begun.Unix())
			case <-ctx.Done():
			}
			return ctx.Err()
		}, slog.New(slog.DiscardHandler))
		go s.Run(t.Context())
		begin := func() *Save {
			j, err := s.Begin(lastSave.Load())
			if err != nil {
				t.Fatal(err)
			}
			return j
		}
		for range 3 {
			before, j := lastSave.Load(), begin()
			if _, err := s.Begin(before); !errors.Is(err, ErrSaving) {
				t.Errorf("a second backup: %v", err)
			}
			if err := j.Wait(t.Context()); err != nil || lastSave.Load() <= before {
				t.Errorf("%v, and LASTSAVE has gone from %d to %d", err, before, lastSave.Load())
			}
			if _, running := s.Running(); running || s.Cancel() != nil {
				t.Error("a finished backup still runs")
			}
		}
		j := begin()
		s.Stop(t.Context())
		if _, err := s.Begin(0); !errors.Is(err, errSaverStopped) || !errors.Is(j.err, context.Canceled) {
			t.Errorf("after Stop: the next backup has %v, and the last one %v", err, j.err)
		}
	})
}

// Without a destination, programs get the reply that they expect, and the operator learns once that it means nothing.
func TestNothingToSaveIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	s := NewSaver(nil, slog.New(slog.NewTextHandler(&log, nil)))
	for range 3 {
		if j, err := s.Begin(0); err != nil || j.Wait(t.Context()) != nil {
			t.Fatalf("the save has failed: %v", err)
		}
	}
	if n := strings.Count(log.String(), "--backup-to"); n != 1 {
		t.Errorf("%d warnings: %s", n, log.String())
	}
}
