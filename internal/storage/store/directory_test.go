package store_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// Writes and syncs of removed files succeed. A node must not acknowledge data that is lost when its process ends.
func TestDirectoryGone(t *testing.T) {
	for name, take := range map[string]func(dir string) error{
		"removed": os.RemoveAll,
		"moved":   func(dir string) error { return os.Rename(dir, dir+".old") },
		"replaced": func(dir string) error {
			return errors.Join(os.Rename(dir, dir+".old"), os.CopyFS(dir, os.DirFS(dir+".old")))
		},
		"the directory above moved": func(dir string) error { return os.Rename(filepath.Dir(dir), filepath.Dir(dir)+".old") },
	} {
		for _, written := range []bool{true, false} {
			t.Run(name, func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), "above", "data")
				reported := make(chan error, 1)
				s, err := store.Open(store.Config{Dir: dir, OnFailure: func(err error) { reported <- err }})
				if err != nil {
					t.Fatal(err)
				}
				if err := errors.Join(put(s, "before"), s.CheckDir()); err != nil {
					t.Fatal(err)
				}
				if err := take(dir); err != nil {
					t.Fatal(err)
				}
				if written {
					err = put(s, "after")
				}
				if err == nil && (!written || name != "removed") { // what is written to a directory elsewhere is not lost
					err = s.CheckDir()
				}
				if !errors.Is(err, store.ErrDirGone) || !errors.Is(err, kv.ErrFailed) {
					t.Errorf("%v", err)
				}
				if err := <-reported; !errors.Is(err, store.ErrDirGone) {
					t.Errorf("reported: %v", err)
				}
				if err := s.Close(); !errors.Is(err, store.ErrDirGone) {
					t.Errorf("close: %v", err)
				}
			})
		}
	}
}

// If the directory disappears during a checkpoint, Close must still return, although Pebble retries to write its table
// forever.
func TestDirectoryGoneAtACheckpoint(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	reported := make(chan error, 1)
	s, err := store.Open(store.Config{Dir: dir, OnFailure: func(err error) { reported <- err }})
	if err != nil {
		t.Fatal(err)
	}
	if err := put(s, "before"); err != nil { // now the journal has a file
		t.Fatal(err)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("key")}}}, false); err != nil {
		t.Fatal(err)
	}
	if err := s.Checkpoint(); !errors.Is(err, store.ErrDirGone) {
		t.Errorf("checkpoint: %v", err)
	}
	if err := <-reported; !errors.Is(err, store.ErrDirGone) {
		t.Errorf("reported: %v", err)
	}
	if err := s.Close(); !errors.Is(err, store.ErrDirGone) {
		t.Errorf("close: %v", err)
	}
}
