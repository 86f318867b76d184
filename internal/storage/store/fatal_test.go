package store

import (
	"errors"
	"log/slog"
	"syscall"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/fileguard"
)

// Pebble gives up if the disk has no room for its manifest, as at a start. The error must still tell the cause, for the remedy.
func TestPebbleGivesUpOnAFullDisk(t *testing.T) {
	for cause, full := range map[error]bool{syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EIO: false} {
		s := &Store{files: new(fileguard.Guard), cfg: Config{Logger: slog.New(slog.DiscardHandler)}, wedged: make(chan struct{}), failed: make(chan struct{})}
		err := guard(func() error { pebbleLogger{s}.Fatalf("MANIFEST flush failed: %v", cause); return nil })
		if errors.Is(err, kv.ErrNoSpace) != full || errors.Is(s.Err(), kv.ErrNoSpace) != full {
			t.Errorf("after %v: %v; %v", cause, err, s.Err())
		}
	}
}
