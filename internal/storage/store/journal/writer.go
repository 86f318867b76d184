package journal

import (
	"errors"
	"io"
	"syscall"
	"unsafe"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/quorddb/quord/internal/storage/kv"
)

// writer appends to the current file.
//
// What is synced at once goes past the page cache if the system allows it, which saves a quarter of the processor time of a sync. That needs
// whole sectors. They are written on every file system, so the tests of power failures see the same writes.
type writer struct {
	vfs.File
	seed   uint32 // of the checksums
	end    int64  // of the last record
	length int64  // of the file, with what follows the last record
	limit  int64  // up to which the file is extended with zeros
	tail   []byte // the bytes of the sector in which the last record ends, up to there

	canBypass, bypasses bool // the page cache
	unsynced            bool // something was written that may not be on disk
}

const (
	// maxSectorWrite is the size of the largest append in whole sectors, which is copied for that.
	maxSectorWrite = 256 << 10
	// extendBytes is about the number of zeros that are written behind the end of a file. Otherwise each sync would change its length,
	// and the file system would write that separately. If many records are written at once, this does not matter.
	extendBytes = 256 << 10
)

// newWriter returns a writer that overwrites f from its beginning.
func newWriter(f vfs.File, seed uint32, length, limit int64) *writer {
	return &writer{File: f, seed: seed, length: length, limit: limit, canBypass: canBypassCache(f.Fd())}
}

// WriteAt implements vfs.File.
func (w *writer) WriteAt(b []byte, offset int64) (int, error) {
	w.unsynced = true
	return w.File.WriteAt(b, offset)
}

// SyncData implements vfs.File.
func (w *writer) SyncData() error {
	err := w.File.SyncData()
	w.unsynced = err != nil
	return err
}

// appendCached appends b through the page cache. It may wait while the kernel reads a page that b covers only in part.
func (w *writer) appendCached(b []byte) error {
	if err := w.bypass(false); err != nil {
		return err
	}
	if _, err := w.WriteAt(b, w.end); err != nil {
		return err
	}
	w.advance(b)
	return nil
}

// appendUnaligned appends the records in b and their trailer through the page cache, without a copy of b.
func (w *writer) appendUnaligned(b []byte, t trailer, memory *sectors) error {
	if err := w.appendCached(b); err != nil {
		return err
	}
	out, at := memory.take(sectorBytes), wholeSectors(w.end)
	clear(out)
	t.put(out, w.seed)
	w.length = max(w.length, at+sectorBytes)
	_, err := w.WriteAt(out, at)
	return err
}

// appendSectors appends b, which has at most maxSectorWrite bytes, and its trailer in one write of whole sectors. It may wait for the disk. A sync
// has to follow if unsynced is set afterwards. q may be nil.
func (w *writer) appendSectors(b []byte, t trailer, memory *sectors, q kv.Queue) error {
	from, end := w.end-int64(len(w.tail)), w.end+int64(len(b))
	to := wholeSectors(end) + sectorBytes
	if to > w.length && len(b) <= extendBytes/8 {
		to = max(to, min(end+extendBytes, w.limit)&^(sectorBytes-1))
	}
	out := memory.take(int(to - from))
	n := copy(out, w.tail)
	clear(out[n+copy(out[n:], b):])
	t.put(out[wholeSectors(end)-from:], w.seed)
	if err := w.bypass(w.canBypass); err != nil {
		return err
	}
	if err := w.writeSectors(out, from, q); err != nil {
		return err
	}
	w.length = max(w.length, to)
	w.advance(b)
	return nil
}

// writeSectors uses q if the rest of the file is on disk, because a queue syncs only the bytes that it writes. A write that makes the file
// longer would keep the thread there, too.
func (w *writer) writeSectors(b []byte, offset int64, q kv.Queue) error {
	if q != nil && !w.unsynced && offset+int64(len(b)) <= w.length {
		// The file system may free space for a second try. That repeats every byte that is not known to be on disk.
		err := q.WriteDurably(w.Fd(), b, offset)
		if !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, io.ErrShortWrite) && !NoSpace(err) {
			return err
		}
	}
	leave(q)
	_, err := w.WriteAt(b, offset)
	return err
}

// lengthen gives the file a length that it has never had, without taking space. Appends keep the length, and within a second also the time.
// So rsync would take a copy from before the last records for the finished file.
func (w *writer) lengthen() {
	if fd := w.Fd(); fd != vfs.InvalidFd {
		_ = syscall.Ftruncate(int(fd), wholeSectors(w.length)+sectorBytes) // the records do not depend on it
	}
}

// advance notes that b was appended.
func (w *writer) advance(b []byte) {
	w.end += int64(len(b))
	w.length = max(w.length, w.end)
	if n := int(w.end % sectorBytes); n <= len(b) {
		w.tail = append(w.tail[:0], b[len(b)-n:]...)
	} else {
		w.tail = append(w.tail, b...)
	}
}

// bypass sets whether writes go past the page cache. The system keeps both ways coherent, because one write follows the other.
func (w *writer) bypass(on bool) error {
	if on == w.bypasses {
		return nil
	}
	w.bypasses = on
	return bypassCache(w.Fd(), on)
}

// sectors is memory that begins at a multiple of sectorBytes.
type sectors struct{ bytes []byte }

// take returns n bytes with any content. They are valid until the next call.
func (s *sectors) take(n int) []byte {
	if len(s.bytes) < n {
		b := make([]byte, max(n, 2*len(s.bytes))+sectorBytes)
		s.bytes = b[-uintptr(unsafe.Pointer(&b[0]))%sectorBytes:]
	}
	return s.bytes[:n]
}
