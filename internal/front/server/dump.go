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
	write WriteDump
	srv   *Server // see Attach

	mu      sync.Mutex
	last    lastSave // guarded by mu
	pending bool     // guarded by mu: a save is under way or has failed, so a backup must not change LASTSAVE
	// earlier counts the writes that the statistics lack, and saved all writes before the latest save. Both are guarded by mu.
	earlier, saved uint64
	stopped        bool // guarded by mu: set by SHUTDOWN SAVE
}

// WriteDump writes the file, and returns the time of its content. connect returns a connection that has all rights.
type WriteDump func(ctx context.Context, connect func() net.Conn) (time.Time, error)

// NewDump returns the state at a start. savedAt is the Unix time of the present file, or 0. If the node has run before, the file may lack
// writes, and these count as one.
func NewDump(write WriteDump, savedAt int64, ranBefore bool) *Dump {
	d := &Dump{write: write, last: lastSave{at: savedAt, seconds: -1, status: "ok"}}
	if ranBefore {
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

// Save writes the file. It is the work of Config.Saver.
func (d *Dump) Save(ctx context.Context) error {
	s := d.srv
	began, shown := time.Now(), s.lastSave()
	d.mu.Lock()
	d.last, d.pending = shown, true
	writes := d.earlier + s.countWrites()
	d.mu.Unlock()

	at, err := d.write(ctx, s.ConnectSetup)

	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		d.last.status = "err"
		return err
	}
	d.last, d.pending, d.saved = lastSave{at: at.Unix(), seconds: int64(time.Since(began).Seconds()), status: "ok"}, false, writes
	return nil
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

// saveForShutdown interrupts a save that is under way, and waits for a new one.
func (d *Dump) saveForShutdown() error {
	s := d.srv
	s.cfg.Saver.Cancel()
	save, err := s.cfg.Saver.Begin(operator.ForSave, s.savedAt)
	if err == nil {
		err = save.Wait(s.stopping)
	}
	if err == nil {
		d.mu.Lock()
		d.stopped = true
		d.mu.Unlock()
	}
	return err
}

// OwesSave reports whether clients have written during the save of a SHUTDOWN SAVE. Call it when the node has stopped. d may be nil.
func (d *Dump) OwesSave() bool {
	if d == nil {
		return false
	}
	d.mu.Lock()
	stopped := d.stopped
	d.mu.Unlock()
	return stopped && d.srv.lastSave().changes > 0
}
