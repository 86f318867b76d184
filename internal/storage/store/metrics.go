package store

import (
	"errors"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/valuecache"
)

// Metrics are the metrics of a store. Sizes are in bytes, and counters start with Open.
type Metrics struct {
	// DiskBytes is the size of the store's files. DiskFreeBytes is the free space of the file system; 0
	// means unknown.
	DiskBytes, DiskFreeBytes uint64
	// Groups is the number of existing groups.
	Groups int

	// Values describes the cache of values together with the residents.
	Values valuecache.Metrics

	// Compactions counts the finished compactions.
	Compactions        int64
	CompactionsRunning int
	// ReadAmplification is the maximum number of tables that a read looks into.
	ReadAmplification int

	// JournalWrittenBytes counts all bytes written to the journal.
	JournalWrittenBytes uint64
	// TablesWrittenBytes counts all bytes written to tables and blob files.
	TablesWrittenBytes uint64
	// PendingBytes is the size of state changes in memory that are not yet in Pebble.
	PendingBytes uint64

	// WriteStalls counts the writes that had to wait for a checkpoint, and Corruptions the reads that found a damaged
	// table.
	WriteStalls, Corruptions uint64
	// DiskFull counts how often the disk was full and the ballast was removed.
	DiskFull uint64
	// Failed is set if the store refuses writes; Err returns the cause.
	Failed bool
}

type counts struct{ stalls, waits atomic.Uint64 }

// Metrics returns the metrics of the store. It takes some microseconds, because it queries the file system.
func (s *Store) Metrics() (Metrics, error) {
	if !s.reads.enter() {
		return Metrics{}, kv.ErrClosed
	}
	defer s.reads.leave()
	files := s.files.Counts()
	m := Metrics{
		Values:      s.valueMetrics(),
		WriteStalls: s.counts.stalls.Load(), Corruptions: files.Corruptions, DiskFull: files.DiskFull, Failed: s.Err() != nil,
	}
	s.groupMu.RLock()
	for _, g := range s.groups {
		if g.exists {
			m.Groups++
		}
	}
	s.groupMu.RUnlock()
	if s.isWedged() {
		return m, nil // Pebble may hold its locks forever
	}
	usage, err := s.cfg.FS.GetDiskUsage(s.cfg.Dir)
	if err != nil && !errors.Is(err, vfs.ErrUnsupported) {
		return m, err
	}
	m.DiskFreeBytes = usage.AvailBytes
	p := s.db.Metrics()
	journal := s.journal.Stats()
	m.JournalWrittenBytes = journal.Written
	m.TablesWrittenBytes = files.TablesWritten
	// Local.LiveSize, which is part of Pebble's sum, lacks the blob files that Open has found.
	m.DiskBytes = p.DiskSpaceUsage() - p.BlobFiles.Local.LiveSize + p.BlobFiles.LiveSize + journal.Live
	m.PendingBytes = uint64(s.above.Bytes())
	m.Compactions, m.CompactionsRunning, m.ReadAmplification = p.Compact.Count, int(p.Compact.NumInProgress), p.ReadAmp()
	return m, nil
}

func (s *Store) valueMetrics() valuecache.Metrics {
	m, r := s.valueCache.Metrics(), s.residents
	if r.Bytes() > 0 {
		m.Entries, m.Bytes, m.Hits, m.LimitBytes = m.Entries+int(r.Len()), m.Bytes+r.Bytes(), m.Hits+r.Hits(), s.cacheRoom()
	}
	return m
}
