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

// damageInJournal flips a bit of a text in the first file of the journal.
func damageInJournal(t *testing.T, fs vfs.FS, text string) {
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
	if _, err := f.WriteAt([]byte{b[at] ^ 1}, int64(at)); err != nil {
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
		for limit := time.Now().Add(time.Minute); end == "pause" && !s.Proved(); time.Sleep(time.Millisecond) {
			if s.ProveIfQuiet(); time.Now().After(limit) {
				t.Fatal("the last sync gets no proof")
			}
		}
		left := disk.CrashClone(vfs.CrashCloneCfg{})
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if end == "stop" {
			left = disk
		}
		damageInJournal(t, left, "acknowledged")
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
