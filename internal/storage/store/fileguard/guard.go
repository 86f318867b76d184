package fileguard

import (
	"log/slog"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Config configures a Guard. All fields are needed.
type Config struct {
	// FS is the file system with the directory Dir.
	FS  vfs.FS
	Dir string
	// Parity gives each new table and blob file a parity, and allows mending and marks of damage.
	Parity bool
	Logger *slog.Logger
	// Fail makes the store refuse writes, and returns its first error. It may call Explain.
	Fail func(action string, cause error) error
	// Err returns that error, or nil.
	Err func() error
}

// Guard guards the files in the directory of one store.
type Guard struct {
	cfg Config
	// opened is set when the store has opened. Before that, the callers of the file system return its errors.
	opened atomic.Bool
	// fileOperations is the number of calls that Writing reports.
	fileOperations atomic.Int32

	ballast     ballast
	dirIdentity dirIdentity
	stamp       stamp
	damage      damage

	corruptions, tablesWritten atomic.Uint64
}

// New returns a Guard. It touches no file yet.
func New(cfg Config) *Guard { return &Guard{cfg: cfg} }

// FS returns the guarded file system.
func (g *Guard) FS() vfs.FS { return watchedFS{FS: g.cfg.FS, guard: g} }

// Opened notes that the store has opened. From now on, each failed write or sync is reported to Config.Fail.
func (g *Guard) Opened() { g.opened.Store(true) }

// Writing reports whether a file is being created, written or synced at this moment.
func (g *Guard) Writing() bool { return g.fileOperations.Load() > 0 }

// Counts are the counters of a Guard.
type Counts struct {
	// Corruptions counts the reads that have found a damaged file, and DiskFull how often a full disk has taken the ballast.
	Corruptions, DiskFull uint64
	// TablesWritten counts the bytes of new tables and blob files.
	TablesWritten uint64
}

// Counts returns the counters.
func (g *Guard) Counts() Counts {
	return Counts{Corruptions: g.corruptions.Load(), DiskFull: g.ballast.removals.Load(), TablesWritten: g.tablesWritten.Load()}
}

// CountCorruption counts damage in a file that the caller discards.
func (g *Guard) CountCorruption() { g.corruptions.Add(1) }
