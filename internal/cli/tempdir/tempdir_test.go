package tempdir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A standby keeps its keys for months: no cleaner finds its directory unlocked, or one of its files old.
func TestCleanersSpareADirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, err := New("quord-test-")
		must(t, err)
		file := filepath.Join(d.Path, "table")
		must(t, errors.Join(os.WriteFile(file, nil, 0o600), os.Chtimes(file, time.Now(), time.Now())))
		time.Sleep(72 * time.Hour)
		info, err := os.Stat(file)
		must(t, err)
		if age := time.Since(info.ModTime()); age > renewEvery {
			t.Errorf("the file is %v old", age)
		}
		cleaner, err := os.Open(d.Path)
		must(t, err)
		defer cleaner.Close()
		if err := syscall.Flock(int(cleaner.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); !errors.Is(err, syscall.EWOULDBLOCK) {
			t.Errorf("the lock of a cleaner: %v", err)
		}
		must(t, d.Remove())
		if _, err := os.Stat(d.Path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("after Remove: %v", err)
		}
	})
}

// The files of a killed import must not fill the disk, and those of a running one must stay.
func TestScratchRemovesOnlyAbandonedDirectories(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	open := func(make func(string) (*Dir, error), prefix string, killed bool) string {
		d, err := make(prefix)
		if err == nil {
			t.Cleanup(func() { _ = d.Remove() }) // fails if it is killed
			err = os.WriteFile(filepath.Join(d.Path, "file"), nil, 0o600)
		}
		if err == nil && killed {
			err = d.lock.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
		return d.Path
	}
	kept := []string{open(Scratch, "a-", false), open(New, "a-", true), open(Scratch, "b-", true)}
	link := filepath.Join(os.TempDir(), "a-link"+lockedSuffix)
	if err := os.Symlink(kept[1], link); err != nil {
		t.Fatal(err)
	}
	abandoned := open(Scratch, "a-", true)
	open(Scratch, "a-", false)
	for _, path := range append(kept, link, abandoned) {
		if _, err := os.Stat(filepath.Join(path, "file")); (err == nil) != (path != abandoned) {
			t.Errorf("%s: %v, and only %s was abandoned", path, err, abandoned)
		}
	}
}
