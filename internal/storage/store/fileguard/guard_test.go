package fileguard

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/quorddb/quord/internal/storage/kv"
)

// newGuard returns a guard with parities, for a store that keeps its first failure.
func newGuard(fs vfs.FS, dir string) *Guard {
	var failure error
	g := New(Config{
		FS: fs, Dir: dir, Parity: true, Logger: slog.New(slog.DiscardHandler),
		Fail: func(_ string, cause error) error { failure = cmp.Or(failure, cause); return failure },
		Err:  func() error { return failure },
	})
	g.Opened()
	return g
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// writeFile writes and syncs a file through the guard.
func writeFile(g *Guard, path string, content []byte) error {
	f, err := g.FS().Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(bytes.Clone(content)) // a file may change its argument
	return errors.Join(err, f.Sync(), f.Close())
}

// Only a write to a full disk is repeated, and only with a ballast. After a repeated sync, the node would acknowledge writes that are lost.
func TestWhatIsRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		kind           errorfs.OpKind
		err            error
		ballast, fails bool
	}{
		"a write to a full disk": {errorfs.OpFileWrite, syscall.ENOSPC, true, false},
		"that without a ballast": {errorfs.OpFileWrite, syscall.ENOSPC, false, true},
		"a write to a bad disk":  {errorfs.OpFileWrite, syscall.EIO, true, true},
		"a sync of a full disk":  {errorfs.OpFileSync, syscall.ENOSPC, true, true},
	} {
		calls := 0
		g := newGuard(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == c.kind {
				if calls++; calls == 1 {
					return c.err
				}
			}
			return nil
		})), "")
		if c.ballast {
			must(t, g.KeepBallast(1<<20))
		}
		err := writeFile(g, "file", []byte("text"))
		if errors.Is(err, c.err) != c.fails || errors.Is(g.cfg.Err(), c.err) != c.fails || (calls == 1) != c.fails || (g.Counts().DiskFull == 0) != c.fails {
			t.Errorf("%s: %d calls return %v, and report %v; %+v", name, calls, err, g.cfg.Err(), g.Counts())
		}
	}
}

// newTable writes a table of five sectors, and returns it with its content.
func newTable(t *testing.T) (g *Guard, table DataFile, content []byte) {
	dir := t.TempDir()
	g, content = newGuard(vfs.Default, dir), make([]byte, 5*sectorBytes)
	rand.NewChaCha8([32]byte{}).Read(content)
	table = DataFile{Path: filepath.Join(dir, "000007.sst"), Size: int64(len(content)), Vital: true}
	must(t, writeFile(g, table.Path, content))
	return g, table, content
}

// A start restores a table that is cut off or damaged, and leaves no parity of a table that is gone.
func TestAStartMendsATable(t *testing.T) {
	g, table, content := newTable(t)
	flipped := bytes.Clone(content)
	flipped[sectorBytes]++
	for _, damaged := range [][]byte{content[:3*sectorBytes+1], flipped} {
		must(t, os.WriteFile(table.Path, damaged, 0o600), g.Adopt([]DataFile{table}), g.MendVital([]DataFile{table}))
		if got, err := os.ReadFile(table.Path); !bytes.Equal(got, content) {
			t.Errorf("a table with %d bytes is not restored: %v", len(damaged), err)
		}
	}
	must(t, os.Remove(table.Path), g.MendVital(nil))
	if names, err := g.list(); len(names) > 0 || err != nil || g.Counts().Corruptions != 2 {
		t.Errorf("%q are left; %+v: %v", names, g.Counts(), err)
	}
}

// An operator can still complete a copy that lacks a file. But a node that has gone on with the damage must start again.
func TestOnlyAMarkedFileMayBeMissing(t *testing.T) {
	g, table, _ := newTable(t)
	must(t, os.Remove(table.Path))
	if err := g.Adopt([]DataFile{table}); !errors.Is(err, kv.ErrCorrupt) {
		t.Errorf("without a mark: %v", err)
	}
	g.NoteDamage(table.Path, io.EOF)
	next := newGuard(vfs.Default, g.cfg.Dir)
	if err := next.Adopt([]DataFile{table}); err != nil || !next.Damaged(table.Path) {
		t.Errorf("with a mark, want a damaged table: %v", err)
	}
}

// Further writes would be lost with the directory, or mix with a copy. A missing stamp proves neither.
func TestChangesOfTheDirectory(t *testing.T) {
	for want, change := range map[error]func(stamp string, earlier []byte) error{
		nil:         func(stamp string, _ []byte) error { return os.Remove(stamp) },
		ErrOverlaid: func(stamp string, earlier []byte) error { return os.WriteFile(stamp, earlier, 0o600) },
		ErrDirGone:  func(stamp string, _ []byte) error { return os.RemoveAll(filepath.Dir(stamp)) },
	} {
		g := newGuard(vfs.Default, t.TempDir())
		must(t, writeFile(g, filepath.Join(g.cfg.Dir, "FORMAT"), nil), g.Identify("FORMAT"))
		records := uint64(0)
		check := func() { g.CheckDir(func() uint64 { records++; return records }) }
		check()
		stamp := filepath.Join(g.cfg.Dir, stampFile)
		earlier, err := os.ReadFile(stamp)
		check()
		must(t, err, g.cfg.Err(), change(stamp, earlier))
		if check(); !errors.Is(g.cfg.Err(), want) || g.Removed() != errors.Is(want, ErrDirGone) {
			t.Errorf("the failure is %v, want %v; removed: %t", g.cfg.Err(), want, g.Removed())
		}
		must(t, g.Close())
	}
}
