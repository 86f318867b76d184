package journal_test

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/storage/store/journal"
)

// Appends in whole sectors and through the page cache alternate in one file, also in one that is reused. No append damages an earlier record.
func TestSectorsKeepEarlierRecords(t *testing.T) {
	for _, system := range []bool{false, true} {
		root := t.TempDir()
		rapid.Check(t, func(rt *rapid.T) {
			mem := vfs.NewCrashableMem()
			cfg := journal.Config{FS: mem, Dir: "journal", FileBytes: 400 << 10, Spares: 2}
			if system {
				cfg.FS, cfg.Dir = vfs.Default, filepath.Join(root, "journal")
				defer os.RemoveAll(cfg.Dir)
			}
			if err := journal.Make(cfg.FS, cfg.Dir); err != nil {
				rt.Fatal(err)
			}
			j, err := journal.Open(cfg, 0, nil)
			if err != nil {
				rt.Fatal(err)
			}
			defer j.Close()
			var written [][]byte
			var released uint64
			sizes := rapid.OneOf(rapid.IntRange(0, 300), rapid.IntRange(4000, 4200), rapid.IntRange(0, 300<<10))
			for i, size := range rapid.SliceOfN(sizes, 1, 16).Draw(rt, "sizes") {
				written = append(written, bytes.Repeat([]byte{byte(i + 1)}, size))
				number := j.Append(func(dst []byte) []byte { return append(dst, written[i]...) })
				switch rapid.IntRange(0, 5).Draw(rt, "then") {
				case 0:
					err = j.SpillAll()
				case 1:
					released = j.Durable()
					err = j.Release(released)
				default:
					err = j.Sync(number)
				}
				if err != nil {
					rt.Fatal(err)
				}
			}
			if !system {
				cfg.FS = mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: rand.New(rand.NewPCG(uint64(len(written)), 1))})
			}
			again, err := journal.Open(cfg, released, func(number uint64, b []byte) error {
				if !bytes.Equal(b, written[number-1]) {
					rt.Fatalf("record %d has changed", number)
				}
				return nil
			})
			if err != nil {
				rt.Fatalf("a synced record is lost: %v", err)
			}
			defer again.Close()
			if again.Last() < j.Durable() {
				rt.Fatalf("a synced record is lost: it ends at %d, not at %d", again.Last(), j.Durable())
			}
		})
	}
}
