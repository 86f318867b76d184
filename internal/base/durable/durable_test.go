package durable

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// only fails unless path is the only file of its directory, is private, and has some text.
func only(t *testing.T, path, want string) {
	t.Helper()
	got, err := os.ReadFile(path)
	files, _ := os.ReadDir(filepath.Dir(path))
	if err != nil || string(got) != want || len(files) != 1 {
		t.Fatalf("the file has %q, %v, in a directory with %v; want %q alone", got, err, files, want)
	}
	if info, err := os.Lstat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("the file is %v, %v", info, err)
	}
}

// A failed export or backup must not cost the previous one.
func TestAFailureKeepsTheOldFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := WriteFile(path, []byte("old")); err != nil {
		t.Fatal(err)
	}
	err := Replace(path, ".part", func(w io.Writer) error { return errors.Join(Bytes([]byte("half"))(w), io.ErrUnexpectedEOF) })
	if !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("the error is %v", err)
	}
	only(t, path, "old")
}

// A draft that a crash has left must not stop the next start, nor give its rights to a key.
func TestALeftDraftIsReplaced(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := errors.Join(os.WriteFile(path+Draft, []byte("a longer draft"), 0o644), WriteFile(path, []byte("new"))); err != nil {
		t.Fatal(err)
	}
	only(t, path, "new")
}

// A caller must not take a file for durable that is not there.
func TestSyncReportsAMissingFile(t *testing.T) {
	if err := Sync(filepath.Join(t.TempDir(), "file")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the error is %v", err)
	}
}
