package store

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/journal"
)

// failure holds the reason why the store refuses writes.
type failure struct{ err error }

// Err returns the reason why the store refuses writes, or nil. The error wraps kv.ErrFailed and the cause.
func (s *Store) Err() error {
	if f := s.failure.Load(); f != nil {
		return f.err
	}
	return nil
}

func (s *Store) wedge() { s.wedgeOnce.Do(func() { close(s.wedged) }) }

func (s *Store) isWedged() bool {
	select {
	case <-s.wedged:
		return true
	default:
		return false
	}
}

// fail makes the store refuse writes from now on. It returns the error with the first cause.
func (s *Store) fail(action string, cause error) error {
	if p, ok := cause.(*panicked); ok {
		s.wedge()
		s.cfg.Logger.Error("pebble panicked", "action", action, "cause", p.Error(), "stack", p.stack)
	}
	if journal.NoSpace(cause) {
		cause = fmt.Errorf("%w: %w", kv.ErrNoSpace, cause)
	}
	if s.Err() == nil {
		cause = s.files.Explain(cause)
	}
	f := &failure{fmt.Errorf("store %s: %s: %w: %w", s.cfg.Dir, action, kv.ErrFailed, cause)}
	s.failure.CompareAndSwap(nil, f)
	s.failOnce.Do(func() {
		close(s.failed)
		err := s.Err()
		s.cfg.Logger.Error("the store failed and refuses writes", "dir", s.cfg.Dir, "cause", err)
		if s.cfg.OnFailure != nil {
			s.cfg.OnFailure(err)
		}
	})
	return s.Err()
}

// panicked is the error for a panic of Pebble. Pebble may hold its locks forever.
type panicked struct {
	value any
	stack string
}

func (p *panicked) Error() string { return fmt.Sprintf("pebble: %v", p.value) }

func (p *panicked) Unwrap() error {
	err, _ := p.value.(error)
	return err
}

// guard calls Pebble and converts a panic to an error. Pebble panics if it cannot write its manifest.
func guard(call func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = &panicked{value: v, stack: string(debug.Stack())}
		}
	}()
	return call()
}

// pebbleLogger passes Pebble's log messages to the store's logger.
type pebbleLogger struct{ store *Store }

func (l pebbleLogger) Infof(format string, args ...any) {
	l.log(slog.LevelDebug, "pebble", format, args)
}

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.log(slog.LevelError, "pebble reports an error", format, args)
}

func (l pebbleLogger) log(level slog.Level, msg, format string, args []any) {
	ctx := context.Background() // background work belongs to no request
	if log := l.store.cfg.Logger; log.Enabled(ctx, level) {
		log.Log(ctx, level, msg, "text", fmt.Sprintf(format, args...))
	}
}

// Fatalf handles a fatal error of Pebble. It must not return, because Pebble cannot continue. If this package called
// Pebble, Fatalf panics, and guard recovers. On a goroutine of Pebble it ends only that goroutine, so that the node can
// still report the cause and shut down. Calls that wait for this goroutine never return, so Open also listens to stuck.
func (l pebbleLogger) Fatalf(format string, args ...any) {
	err := fmt.Errorf(format, args...)
	for _, arg := range args { // the text does not wrap them
		if cause, ok := arg.(error); ok && journal.NoSpace(cause) {
			err = fmt.Errorf("%w: %w", kv.ErrNoSpace, err)
		}
	}
	l.store.wedge()
	_ = l.store.fail("pebble gave up", err)
	if calledBy("/internal/storage/store.guard") { // called by this package, not by a goroutine of Pebble
		panic(err)
	}
	select {
	case l.store.stuck <- err:
	default:
	}
	runtime.Goexit()
}

// calledBy reports whether the stack contains a function whose name contains name.
func calledBy(name string) bool {
	pcs := make([]uintptr, 256)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs)])
	for {
		f, more := frames.Next()
		if strings.Contains(f.Function, name) {
			return true
		}
		if !more {
			return false
		}
	}
}

// slowAfter is the duration from which a write or sync of Pebble is logged, every two seconds until it ends.
const slowAfter = 5 * time.Second

// diskSlow logs such an operation. The caller of Apply watches those of the journal.
func (s *Store) diskSlow(info vfs.DiskSlowInfo) {
	s.cfg.Logger.Warn("the disk is slow", "dir", s.cfg.Dir, "path", info.Path, "duration", info.Duration)
}

// listener returns the handlers for events of Pebble's background work.
func (s *Store) listener() *pebble.EventListener {
	return &pebble.EventListener{
		BackgroundError:      s.backgroundError,
		DataCorruption:       s.damagedTable,
		BlobFileRewriteBegin: s.rewriteBegins,
		BlobFileRewriteEnd:   s.rewriteEnded,
		WriteStallBegin: func(info pebble.WriteStallBeginInfo) {
			// Writes do not stall yet. They wait only if a checkpoint is long overdue, and throttle logs that.
			s.cfg.Logger.Debug("a checkpoint waits for tables to be flushed or compacted", "dir", s.cfg.Dir,
				"reason", info.Reason)
		},
	}
}
