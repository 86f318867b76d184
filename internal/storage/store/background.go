package store

import (
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/fileguard"
)

// statsRetryDelay is the delay before Pebble retries to read the statistics of an unreadable table.
const statsRetryDelay = time.Minute

// damagedTable is called by Pebble at each read that finds a table damaged.
func (s *Store) damagedTable(info pebble.DataCorruptionInfo) {
	s.files.NoteDamage(info.Path, info.Details)
}

// backgroundError is called by Pebble when its background work fails. The store fails with it, except for damage to a
// few tables, which the readers of those tables handle. Pebble can also do without knowing the free space.
func (s *Store) backgroundError(err error) {
	if errors.Is(err, errGaveUp) {
		s.cfg.Logger.Debug("a compaction waits for room on the disk", "dir", s.cfg.Dir)
		return
	}
	if errors.Is(err, fileguard.ErrUnmeasured) { // DiskSpace reports it
		return
	}
	damaged := pebble.IsCorruptionError(err) || errors.Is(err, kv.ErrCorrupt) // a table, or a blob file
	if !damaged || s.files.TooDamaged() {
		_ = s.fail("background work", err)
		return
	}
	s.cfg.Logger.Debug("a damaged table is left as it is", "dir", s.cfg.Dir, "cause", err)
	// Pebble retries to read missing statistics immediately and forever. It holds no lock here, so this function can
	// delay it.
	if calledBy(".scanReadStateTableStats") {
		select {
		case <-time.After(statsRetryDelay):
		case <-s.closing:
		}
	}
}
