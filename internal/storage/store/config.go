package store

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/residence"
)

// Config configures a store. Only Dir is required.
type Config struct {
	// Dir is the directory of the store. Open creates it if it does not exist.
	Dir string
	// FS is the file system; nil means that of the operating system. Tests inject failures and crashes here.
	FS vfs.FS
	// CacheBytes bounds Pebble's block cache (default 64 MiB). It may be part of the Go heap: see CacheInHeap.
	CacheBytes int64
	// ValueCacheBytes bounds the cache of values in front of Pebble, the residents that Pebble has, and the filter of its keys (default
	// 64 MiB; a negative value disables all three).
	ValueCacheBytes int64
	// CheckpointBytes is the size of the journal that triggers a checkpoint (default 128 MiB). The latest version of
	// each changed key stays in memory until then, and so do the log entries. If these take ChangesBytes, they trigger one too (default three times
	// CheckpointBytes). Writes wait when there is three times as much of either. A disk of less than 16 GiB may lower both (room.go).
	// Many residents let the journal grow further (stretch.go).
	CheckpointBytes, ChangesBytes int64
	// MemTableBytes is the size of Pebble's memtables (default 8 MiB). Up to four of them exist at a time, in addition
	// to CacheBytes.
	MemTableBytes int64
	// Compactions is the number of compactions that run at once while they are far behind, and the disk has room (default 2).
	Compactions int
	// OpenTables is the number of tables and blob files that are kept open (default 1000). Files that are being written are not
	// counted.
	OpenTables int
	// Vital is the prefix of the keys without which the caller cannot start. If it is set, each table gets a parity, and Open mends
	// the tables that hold such keys, logs or hard states.
	Vital string
	// LastVital makes all prefixes from Vital up to this one vital (default Vital). Vital values never go to blob files.
	LastVital string
	// Needless, if not nil, reports whether a list of keys can do without the value of a pair (kv.LazyValue). Tables keep its results.
	Needless func(key, value []byte) bool
	// Plain, if not nil, reports whether a kv.LengthReader may return only the length of the value of a pair. Tables keep its results,
	// after MarkPlainValues.
	Plain func(key, value []byte) bool
	// Residence, if not nil, tells whether short pairs whose keys have a first byte are overwritten in memory (package overlay), and how.
	// That pays only if ValueCacheBytes has room for some kB for each value of the bytes 0 to 2.
	Residence func(first byte) residence.Kind
	// Logger receives messages about stalls, damage and failure (default slog.DiscardHandler).
	Logger *slog.Logger
	// OnFailure, if not nil, is called once when the store starts to refuse writes, with the cause. It must return soon
	// and must not use the store, because Pebble may hold its locks.
	OnFailure func(error)
	// BeforeSlowRead, if not nil, is called before a key is looked up on disk, while such lookups take long. It must not wait.
	BeforeSlowRead func()
}

const (
	defaultCacheBytes      = 64 << 20
	defaultValueCacheBytes = 64 << 20
	defaultCheckpointBytes = 128 << 20
	defaultMemTableBytes   = 8 << 20
	defaultCompactions     = 2
	minMemTableBytes       = 64 << 10
	memTables              = 4
	minCheckpointBytes     = 1 << 10
	// journalFiles is the number of files that CheckpointBytes are divided into.
	journalFiles        = 8
	minJournalFileBytes = 4 << 10
	// checkpointsPerCompaction is the number of checkpoints that are merged into the next level together. Random keys touch all its
	// tables, so each such compaction rewrites the whole level. A read asks one more filter for each checkpoint that waits.
	checkpointsPerCompaction = 4
	// The level into which checkpoints are merged has room for checkpointsPerBaseLevel of them. A smaller one would pass each merge on to
	// the next level at once, and a larger one would make each merge cost more.
	checkpointsPerBaseLevel = 8
	minBaseLevelBytes       = 64 << 20
	// tablesPerCheckpoint is the number of tables that a full checkpoint is divided into.
	tablesPerCheckpoint = 16
	minTableBytes       = 2 << 20
	// Pebble begins a new manifest at maxManifestBytes, because Open needs memory for every table that the manifest has ever named. Small
	// checkpoints stand for little memory or a small disk, so they lower that size.
	maxManifestBytes       = 4 << 20
	manifestsPerCheckpoint = 4
)

// Validate returns an error that names the invalid setting and the allowed values.
func (c *Config) Validate() error {
	switch {
	case c.Dir == "":
		return errors.New("store: Dir is empty: give the directory of the store")
	case c.CacheBytes < 0:
		return fmt.Errorf("store: CacheBytes is %d: it must be 0 (default) or more", c.CacheBytes)
	case c.CheckpointBytes < 0, c.CheckpointBytes > 0 && c.CheckpointBytes < minCheckpointBytes:
		return fmt.Errorf("store: CheckpointBytes is %d: it must be 0 (default) or at least %d",
			c.CheckpointBytes, minCheckpointBytes)
	case c.ChangesBytes < 0:
		return fmt.Errorf("store: ChangesBytes is %d: it must be 0 (default) or more", c.ChangesBytes)
	case c.MemTableBytes < 0, c.MemTableBytes > 0 && c.MemTableBytes < minMemTableBytes:
		return fmt.Errorf("store: MemTableBytes is %d: it must be 0 (default) or at least %d",
			c.MemTableBytes, minMemTableBytes)
	case c.LastVital != "" && (c.Vital == "" || c.LastVital < c.Vital):
		return fmt.Errorf("store: LastVital is %q: it must be empty (default), or follow a Vital that is set", c.LastVital)
	case c.Compactions < 0:
		return fmt.Errorf("store: Compactions is %d: it must be 0 (default) or more", c.Compactions)
	case c.OpenTables < 0:
		return fmt.Errorf("store: OpenTables is %d: it must be 0 (default) or more", c.OpenTables)
	}
	return nil
}

// defaultResidence is nil, except in tests that make every key resident.
var defaultResidence func(first byte) residence.Kind

func (c *Config) setDefaults() {
	if c.Residence == nil {
		c.Residence = defaultResidence
	}
	if c.FS == nil {
		c.FS = systemFS()
	}
	if c.CacheBytes == 0 {
		c.CacheBytes = defaultCacheBytes
	}
	if c.ValueCacheBytes == 0 {
		c.ValueCacheBytes = defaultValueCacheBytes
	}
	if c.MemTableBytes == 0 {
		c.MemTableBytes = defaultMemTableBytes
	}
	if c.CheckpointBytes == 0 {
		c.CheckpointBytes = defaultCheckpointBytes
	}
	if c.ChangesBytes == 0 {
		c.ChangesBytes = memoryFactor * c.CheckpointBytes
	}
	if c.Compactions == 0 {
		c.Compactions = defaultCompactions
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
}

// pebbleOptions returns the options for Pebble. Its events go to s.
func (c *Config) pebbleOptions(s *Store) *pebble.Options {
	o := &pebble.Options{
		FS:                          blockFS{givingUpFS{s.timedFS, s}, s},
		DisableWAL:                  true,
		DisableConsistencyCheck:     true, // see adoptDataFiles
		Cache:                       s.blocks,
		FormatMajorVersion:          pebble.FormatValueSeparation, // that of format 1; a newer one would end the way back
		Logger:                      pebbleLogger{s},
		EventListener:               s.listener(),
		MemTableSize:                uint64(c.MemTableBytes),
		MemTableStopWritesThreshold: memTables,
		MaxManifestFileSize:         min(maxManifestBytes, c.CheckpointBytes/manifestsPerCheckpoint),
		MaxOpenFiles:                c.OpenTables,
		L0CompactionThreshold:       2 * checkpointsPerCompaction, // Pebble counts each sublevel twice
		L0StopWritesThreshold:       1000,
		LBaseMaxBytes:               max(minBaseLevelBytes, checkpointsPerBaseLevel*c.CheckpointBytes),
		CompactionConcurrencyRange:  func() (int, int) { return 1, s.space.room.compactions(c.Compactions) },
	}
	o.Experimental.ShortAttributeExtractor = s.attribute
	s.compactions = newScheduler(runtime.GOMAXPROCS(0))
	o.Experimental.CompactionScheduler = s.compactions
	o.TargetFileSizes[0] = max(minTableBytes, c.CheckpointBytes/tablesPerCheckpoint) // it doubles with each level
	s.space.room.fitLevels(o)
	o.Experimental.ValueSeparationPolicy = s.separationPolicy
	o.Experimental.SpanPolicyFunc = s.spanPolicy
	o.Experimental.DisableIngestAsFlushable = func() bool { return true } // that would need the write-ahead log
	// Keep Snappy, Pebble's default. MinLZ saves little, and without cgo, zstd opens a decoder for each block.
	o.Levels[0].BlockSize = blockBytes
	o.Levels[0].IndexBlockSize = 256 << 10
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(tableFilterBits) // most keys are in the last level, so it needs a filter too
	return o
}
