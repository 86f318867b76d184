package server

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/front/operator"
)

// Dump is the RDB file that SAVE and BGSAVE write under `quord redis-server`, with its state for LASTSAVE and INFO. Any goroutine may use
// it, and its lock is a leaf.
type Dump struct {
	cfg DumpConfig
	srv *Server // see Attach

	stopTurn chan struct{} // capacity 1: holds a value during Stop
	// stopped is set after the last save, and waived if the user wanted none. Both are guarded by stopTurn.
	stopped, waived bool

	mu      sync.Mutex
	last    lastSave      // guarded by mu
	pending bool          // guarded by mu: a save is under way or has failed, so a backup must not change LASTSAVE
	failure error         // guarded by mu: that of the latest save that was not interrupted
	rewrite lastSave      // guarded by mu: the latest BGREWRITEAOF
	ended   time.Time     // guarded by mu: the end of the latest attempt, or the start
	took    time.Duration // guarded by mu: the work of the latest unasked save, without its wait behind a backup
	cut     string        // guarded by mu: the id of the latest cut that a client has got, or ""
	// earlier counts the writes that the statistics lack, and saved all writes before the latest save. Both are guarded by mu.
	earlier, saved uint64
}

// DumpConfig describes the files of a Dump.
type DumpConfig struct {
	// Write writes the files, and returns the time of their content, also if it fails after that time. connect returns
	// a connection that has all rights.
	Write func(ctx context.Context, connect func() net.Conn, job operator.Job) (time.Time, error)
	// Unsaved is false if the files are known to have all writes.
	Unsaved func() bool
	// LacksFile is true if a stop must save because somebody has removed a file.
	LacksFile func() bool
	// Points are the save points. Without any, the node saves only when a client asks.
	Points []SavePoint
	// OnSignal returns the mode of a stop that no SHUTDOWN has begun.
	OnSignal func() StopMode
	// SavedAt is the Unix time of the present file, or 0.
	SavedAt int64
	// RanBefore is false for a new node. Otherwise the file may lack writes, and these count as one.
	RanBefore bool
}

// noSave is the state before the first save.
var noSave = lastSave{seconds: -1, status: "ok"}

// NewDump returns the state at a start.
func NewDump(cfg DumpConfig) *Dump {
	d := &Dump{cfg: cfg, stopTurn: make(chan struct{}, 1), last: noSave, rewrite: noSave, ended: time.Now()}
	d.last.at = cfg.SavedAt
	if cfg.RanBefore {
		d.earlier = 1
	}
	return d
}

// dump returns nil unless SAVE writes an RDB file.
func (s *Server) dump() *Dump {
	if s.cfg.Standalone == nil {
		return nil
	}
	return s.cfg.Standalone.Dump
}

// Attach names the server. It must be called before the first client is accepted.
func (d *Dump) Attach(s *Server) { d.srv = s }

// Save writes the file. It is the work of Config.Saver. An unasked save that is interrupted does not show in INFO.
func (d *Dump) Save(ctx context.Context, job operator.Job) error {
	s := d.srv
	began, shown := time.Now(), s.lastSave()
	d.mu.Lock()
	if !job.Unasked {
		d.last, d.pending = shown, true
	}
	writes := d.earlier + s.countWrites()
	d.mu.Unlock()

	at, err := d.cfg.Write(ctx, s.ConnectSetup, job)

	d.mu.Lock()
	defer d.mu.Unlock()
	d.ended = time.Now()
	if job.Unasked && !at.IsZero() {
		d.took = d.ended.Sub(at)
	}
	if err == nil || ctx.Err() == nil {
		d.failure = err
	}
	switch {
	case err == nil:
		d.last, d.pending, d.saved = lastSave{at: at.Unix(), seconds: int64(time.Since(began).Seconds()), status: "ok"}, false, writes
	case !job.Unasked || ctx.Err() == nil:
		d.last, d.pending = shown, true
		d.last.status = "err"
	}
	if job.Rewrite {
		d.rewrite = d.last
	}
	return err
}

// lastRewrite returns the outcome of the latest BGREWRITEAOF. d may be nil.
func (d *Dump) lastRewrite() lastSave {
	if d == nil {
		return noSave
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rewrite
}

// lastSave returns the later one of the latest save and the latest backup.
func (s *Server) lastSave() lastSave {
	last, d := s.params.Load().lastSave(), s.dump()
	if d == nil {
		return last
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.pending || d.last.at > last.at {
		last = d.last
	}
	last.changes = max(d.earlier+s.countWrites(), d.saved) - d.saved
	return last
}

// countWrites returns the number of commands in the statistics that may have changed data.
func (s *Server) countWrites() (n uint64) {
	for _, e := range s.table {
		if e.spec.IsWrite() || e.name == "exec" {
			n += e.ok.calls.Load() + e.failed.calls.Load()
		}
	}
	return n
}

// keepWrites keeps the count of writes while CONFIG RESETSTAT calls reset. It counts one more for those that arrive meanwhile. d may be nil.
func (d *Dump) keepWrites(reset func()) {
	if d != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		if writes := d.srv.countWrites(); writes > 0 {
			d.earlier += writes + 1
		}
	}
	reset()
}

// HasAllWrites reports whether the latest save has succeeded, and no write has ended since it began. d may be nil.
func (d *Dump) HasAllWrites() bool {
	if d == nil || d.srv == nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.pending && d.earlier+d.srv.countWrites() <= d.saved
}
