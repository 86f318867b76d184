package journal

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/quorddb/quord/internal/storage/kv"
)

// Config configures a journal.
type Config struct {
	FS  vfs.FS
	Dir string
	// FileBytes is the size at which the journal starts a new file.
	FileBytes int64
	// Secret keys the checksums, so that neither the earlier content of a file nor a client's value is mistaken for a
	// record. It must not change during the life of the directory.
	Secret uint32
	// Spares is the maximum number of unneeded files that are kept for reuse.
	Spares int
}

// Journal is an open journal. Open returns one.
type Journal struct {
	cfg  Config
	torn bool

	// durable is the number of the last record that is known to be durable.
	durable atomic.Uint64
	// spilling is set if the buffer exceeds spillBytes. needsFile is set if a new file will soon be needed and none is
	// prepared.
	spilling, needsFile atomic.Bool
	// queueable is set if the current file can bypass the page cache.
	queueable atomic.Bool
	// liveBytes and total are the fields of Stats. They need no lock, because a sync that hangs holds fileMu.
	liveBytes, total atomic.Uint64

	fileMu sync.Mutex
	// All fields down to next are guarded by fileMu.
	err    error
	file   *writer // nil before the first write
	memory sectors
	live   []segment // files that are needed; the last one is file
	spares []uint64  // files for reuse, oldest first
	next   uint64    // number of the next file

	bufMu sync.Mutex
	// buf holds the records up to last that are not yet written; both are guarded by bufMu. other is the second buffer,
	// guarded by fileMu.
	buf   []byte
	last  uint64
	other []byte
}

// segment is a file with records that may still be needed.
type segment struct {
	file, first uint64
	bytes       int64
}

const (
	// spillBytes is the number of bytes in memory above which Spill writes them.
	spillBytes = 1 << 20
	// maxSpareBuffer is the maximum size of a buffer that is kept for reuse.
	maxSpareBuffer = 8 << 20
)

// ErrClosed is returned by Sync after Close.
var ErrClosed = errors.New("journal: closed")

// Append adds a record and returns its number. fill must append the payload, of less than 2 GiB, to dst and return the
// result. The record stays in memory until the next Sync or Spill.
func (j *Journal) Append(fill func(dst []byte) []byte) uint64 {
	j.bufMu.Lock()
	defer j.bufMu.Unlock()
	j.last++
	start := len(j.buf)
	var head [recordHead]byte
	j.buf = finish(fill(append(j.buf, head[:]...)), start, j.last)
	if len(j.buf) > spillBytes {
		j.spilling.Store(true)
	}
	return j.last
}

// Last returns the number of the newest record.
func (j *Journal) Last() uint64 {
	j.bufMu.Lock()
	defer j.bufMu.Unlock()
	return j.last
}

// Durable returns the number of the newest record that is known to be durable.
func (j *Journal) Durable() uint64 { return j.durable.Load() }

// Torn reports whether Open has found the last write incomplete. A crash has interrupted it, or it is damaged.
func (j *Journal) Torn() bool { return j.torn }

// Sync returns when all records up to number are durable.
func (j *Journal) Sync(number uint64) error { return j.SyncThrough(nil, number) }

// Queueable reports whether SyncThrough can use a queue for most syncs.
func (j *Journal) Queueable() bool { return j.queueable.Load() }

// SyncThrough is like Sync, but passes its write to q if that is all that the sync needs. q may be nil.
func (j *Journal) SyncThrough(q kv.Queue, number uint64) error {
	if j.durable.Load() >= number {
		return nil
	}
	if !j.fileMu.TryLock() {
		leave(q)
		j.fileMu.Lock()
	}
	defer j.fileMu.Unlock()
	if j.durable.Load() >= number { // another goroutine has synced it
		return nil
	}
	last, err := j.write(true, q)
	if err != nil {
		return err
	}
	if j.file != nil && j.file.unsynced { // nil if nothing was written since Open
		leave(q)
		if err := j.file.SyncData(); err != nil {
			return j.fail("sync", err)
		}
	}
	j.durable.Store(last)
	return nil
}

// leave tells a queue that the caller is about to wait on its thread.
func leave(q kv.Queue) {
	if q != nil {
		q.Leave()
	}
}

// Spill writes the buffer to the file, without a sync, if it exceeds spillBytes. It does not wait for a sync that is
// under way, which may hang. The next Spill or Sync then writes the buffer.
func (j *Journal) Spill() error {
	if !j.spilling.Load() || !j.fileMu.TryLock() {
		return nil
	}
	defer j.fileMu.Unlock()
	_, err := j.write(false, nil)
	return err
}

// write writes the buffer to the file. It returns the number of the last written record. forSync says whether a sync follows,
// which may use q.
func (j *Journal) write(forSync bool, q kv.Queue) (last uint64, err error) {
	if j.err != nil {
		return 0, j.err
	}
	j.bufMu.Lock()
	b := j.buf
	j.buf, j.other, last = j.other[:0], nil, j.last
	j.spilling.Store(false)
	j.bufMu.Unlock()
	if len(b) > 0 {
		if err := j.ensureSpace(numberOf(b), q); err != nil {
			return 0, err
		}
		t := trailer{last: last, durable: j.durable.Load()}
		seal(b, j.file.seed, t.durable)
		if forSync && len(b) <= maxSectorWrite {
			err = j.file.appendSectors(b, t, &j.memory, q)
		} else {
			leave(q)
			err = j.file.appendUnaligned(b, t, &j.memory)
		}
		if err != nil {
			return 0, j.fail("write", err)
		}
		j.total.Add(uint64(len(b)))
		j.live[len(j.live)-1].bytes = j.file.end
		j.measure()
		if j.file.end > j.cfg.FileBytes/2 && len(j.spares) == 0 {
			j.needsFile.Store(true)
		}
	}
	if cap(b) <= maxSpareBuffer {
		j.other = b[:0]
	}
	return last, nil
}

// ensureSpace makes sure that the current file has room, or starts a new one with first as its first record.
func (j *Journal) ensureSpace(first uint64, q kv.Queue) error {
	if j.file != nil && j.file.end < j.cfg.FileBytes {
		return nil
	}
	leave(q)
	if j.file != nil {
		// Sync the old file first, because some of its records may not be durable. The next file must not survive a
		// crash without them.
		if err := j.file.SyncData(); err != nil {
			return j.fail("sync", err)
		}
		j.durable.Store(first - 1)
		err := j.file.Close()
		j.file = nil
		if err != nil {
			return j.fail("close", err)
		}
	}
	return j.begin(first)
}

// begin starts a new file. It reuses an old one if there is one.
func (j *Journal) begin(first uint64) error {
	number := j.next
	name := j.path(number)
	var f vfs.File
	var err error
	if len(j.spares) > 0 {
		if f, err = j.cfg.FS.ReuseForWrite(j.path(j.spares[0]), name, vfs.WriteCategoryUnspecified); err != nil {
			return j.fail("reuse a file", err)
		}
		j.spares = j.spares[1:]
	} else {
		if f, err = j.cfg.FS.Create(name, vfs.WriteCategoryUnspecified); err != nil {
			return j.fail("create a file", err)
		}
		// An optimisation that the file system may not support. If there is no space, the writes fail.
		_ = f.Preallocate(0, j.cfg.FileBytes)
	}
	info, err := f.Stat()
	if err != nil {
		return j.fail("stat", errors.Join(err, f.Close()))
	}
	j.file = newWriter(f, seed(number, j.cfg.Secret), info.Size(), j.cfg.FileBytes)
	j.queueable.Store(j.file.canBypass)
	if err := j.file.appendCached(encodeHeader(number, first)); err != nil {
		return j.fail("write", err)
	}
	if err := SyncDir(j.cfg.FS, j.cfg.Dir); err != nil {
		return j.fail("sync the directory", err)
	}
	j.next++
	j.live = append(j.live, segment{file: number, first: first, bytes: headerLen})
	return nil
}

// NeedsFile reports whether the caller should call Prepare.
func (j *Journal) NeedsFile() bool { return j.needsFile.Load() }

// Prepare creates a file of zeros for later use. A sync is cheapest if the length of the file and the location of its
// blocks do not change. The journal also works without Prepare. Only one goroutine at a time may call it, concurrently
// with all other methods.
func (j *Journal) Prepare() error {
	j.fileMu.Lock()
	number := j.next
	j.next++
	j.fileMu.Unlock()
	name := j.path(number)
	f, err := j.cfg.FS.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("prepare %s: %w", name, err)
	}
	zeros := make([]byte, min(j.cfg.FileBytes, zeroBytes))
	for left := j.cfg.FileBytes; left > 0 && err == nil; left -= int64(len(zeros)) {
		if _, err = f.Write(zeros); err == nil {
			err = f.Sync()
		}
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("prepare %s: %w", name, err)
	}
	j.fileMu.Lock()
	defer j.fileMu.Unlock()
	j.spares = append(j.spares, number)
	j.needsFile.Store(false)
	return nil
}

// zeroBytes is the number of bytes of a new file that are written and synced at a time. A sync of records may have to wait for so many.
const zeroBytes = 512 << 10

func (j *Journal) fail(action string, err error) error {
	if j.err == nil {
		j.err = fmt.Errorf("journal %s: %s: %w", j.cfg.Dir, action, err)
	}
	return j.err
}

// Release allows the journal to delete the records up to number, which must be durable.
func (j *Journal) Release(number uint64) error {
	j.fileMu.Lock()
	j.release(number)
	surplus := j.keepSpares(j.cfg.Spares)
	j.fileMu.Unlock()
	return j.remove(surplus)
}

// Trim removes the files that are kept for reuse, except one of the usual size. It is for a journal with few new records.
func (j *Journal) Trim() error {
	j.fileMu.Lock()
	keep := 1
	if n := len(j.spares); n > 0 {
		if info, err := j.cfg.FS.Stat(j.path(j.spares[n-1])); err == nil && info.Size() > 2*j.cfg.FileBytes {
			keep = 0
		}
	}
	surplus := j.keepSpares(keep)
	j.fileMu.Unlock()
	return j.remove(surplus)
}

// keepSpares keeps the newest n files for reuse, and returns the others.
func (j *Journal) keepSpares(n int) (surplus []uint64) {
	extra := max(len(j.spares)-n, 0)
	surplus, j.spares = j.spares[:extra], j.spares[extra:]
	return surplus
}

// remove removes files. That can take long, so the caller does not hold fileMu, which syncs need.
func (j *Journal) remove(files []uint64) error {
	for _, number := range files {
		if err := j.cfg.FS.Remove(j.path(number)); err != nil {
			return fmt.Errorf("journal %s: remove an old file: %w", j.cfg.Dir, err)
		}
	}
	return nil
}

// release moves unneeded files to spares. It keeps the file with the record of this number, which proves at the next
// Open that no later record is missing.
func (j *Journal) release(number uint64) {
	for len(j.live) > 1 && j.live[1].first <= number {
		j.spares = append(j.spares, j.live[0].file)
		j.live = j.live[1:]
	}
	j.measure()
}

// measure updates liveBytes.
func (j *Journal) measure() {
	var n int64
	for _, l := range j.live {
		n += l.bytes
	}
	j.liveBytes.Store(uint64(n))
}

// Stats holds sizes in bytes: Live of the files that are needed, Written of all records written since Open.
type Stats struct {
	Live, Written uint64
}

// Stats returns the sizes of the journal.
func (j *Journal) Stats() Stats {
	return Stats{Live: j.liveBytes.Load(), Written: j.total.Load()}
}

// Close makes all records durable and closes the journal.
func (j *Journal) Close() error {
	err := j.Sync(j.Last())
	j.fileMu.Lock()
	defer j.fileMu.Unlock()
	if j.file != nil {
		if err == nil {
			j.file.lengthen()
		}
		err = errors.Join(err, j.file.Close())
		j.file = nil
	}
	if j.err == nil {
		j.err = ErrClosed
	}
	return err
}
