package store_test

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

// damageInJournal flips a bit of a text in the first file of the journal, or zeroes its whole sector.
func damageInJournal(t *testing.T, fs vfs.FS, text string, sector bool) {
	t.Helper()
	f, err := fs.OpenReadWrite("data/journal/00000001.journal", vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	at := bytes.Index(b, []byte(text))
	if err != nil || at < 0 {
		t.Fatalf("the journal lacks %q: %v", text, err)
	}
	damage := []byte{b[at] ^ 1}
	if sector {
		damage, at = make([]byte, 4096), at&^4095
	}
	if _, err := f.WriteAt(damage, int64(at)); err != nil {
		t.Fatal(err)
	}
}

// Damage to the last acknowledged write is never silent. After a pause or an orderly stop it is an error, and otherwise a warning.
func TestDamageToTheLastSyncIsReported(t *testing.T) {
	for _, end := range []string{"pause", "stop", "crash"} {
		disk := powercut.New()
		s, err := store.Open(store.Config{Dir: "data", FS: disk})
		if err == nil {
			err = errors.Join(put(s, "earlier"), put(s, "acknowledged"))
		}
		if err != nil {
			t.Fatal(err)
		}
		if end == "pause" {
			awaitProof(t, s)
		}
		left := disk.CrashClone(vfs.CrashCloneCfg{})
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if end == "stop" {
			left = disk
		}
		damageInJournal(t, left, "acknowledged", false)
		var log strings.Builder
		s, err = store.Open(store.Config{Dir: "data", FS: left, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err == nil {
			err = s.Close()
		}
		if warned := strings.Contains(log.String(), "is incomplete"); warned != (end == "crash") || errors.Is(err, kv.ErrCorrupt) == warned {
			t.Errorf("after a %s: %v, and the log %q", end, err, log.String())
		}
	}
}

func awaitProof(t *testing.T, s *store.Store) {
	t.Helper()
	for limit := time.Now().Add(time.Minute); !s.Proved(); time.Sleep(time.Millisecond) {
		if s.ProveIfQuiet(); time.Now().After(limit) {
			t.Fatal("the last sync gets no proof")
		}
	}
}

// After a pause, the loss of the whole last sector is an error, although the empty record was in it too.
func TestTheProofOutlivesTheLastSector(t *testing.T) {
	disk := powercut.New()
	s, err := store.Open(store.Config{Dir: "data", FS: disk})
	if err == nil {
		err = put(s, "acknowledged")
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	awaitProof(t, s)
	left := disk.CrashClone(vfs.CrashCloneCfg{})
	damageInJournal(t, left, "acknowledged", true)
	if _, err := store.Open(store.Config{Dir: "data", FS: left}); !errors.Is(err, kv.ErrCorrupt) {
		t.Errorf("Open returns %v, although a write is lost", err)
	}
}
