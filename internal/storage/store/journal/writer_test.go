package journal_test

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/storage/store/journal"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

// Appends in whole sectors and through the page cache alternate in one file, also in one that is reused. No append damages an earlier record.
func TestSectorsKeepEarlierRecords(t *testing.T) {
	for _, system := range []bool{false, true} {
		root := t.TempDir()
		rapid.Check(t, func(rt *rapid.T) {
			mem := powercut.New()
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

// Earlier releases must be able to read a file, whichever way its records were written. So the test reads it as the package comment
// says, without the code of the package.
func TestFilesHaveFormat1(t *testing.T) {
	cfg := journal.Config{FS: vfs.Default, Dir: filepath.Join(t.TempDir(), "journal"), FileBytes: 1 << 20}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(journal.Make(cfg.FS, cfg.Dir))
	j, err := journal.Open(cfg, 0, nil)
	must(err)
	defer j.Close()
	var written [][]byte
	for i, size := range []int{9, 0, 4096, 1, 300 << 10, 17, 4001, 8} {
		written = append(written, bytes.Repeat([]byte{byte(i + 1)}, size))
		number := j.Append(func(dst []byte) []byte { return append(dst, written[i]...) })
		if i == 2 {
			must(j.SpillAll())
		} else {
			must(j.Sync(number))
		}
	}
	names, err := filepath.Glob(filepath.Join(cfg.Dir, "*.journal"))
	if err != nil || len(names) != 1 {
		t.Fatalf("the files are %q: %v", names, err)
	}
	b, err := os.ReadFile(names[0])
	must(err)
	le, table := binary.LittleEndian, crc32.MakeTable(crc32.Castagnoli)
	if string(b[:8]) != "QRDJRNL1" || le.Uint64(b[16:]) != 1 || le.Uint32(b[28:]) != crc32.Checksum(b[:28], table) {
		t.Fatalf("an earlier release cannot read the header %x", b[:32])
	}
	seed, rest := crc32.Checksum(b[8:16], table), b[32:]
	for i, payload := range written {
		end := 24 + len(payload)
		if le.Uint32(rest) != uint32(len(payload)) || le.Uint32(rest[4:]) != crc32.Update(seed, table, rest[8:end]) ||
			le.Uint64(rest[8:]) != uint64(i+1) || le.Uint64(rest[16:]) > uint64(i) || !bytes.Equal(rest[24:end], payload) {
			t.Fatalf("an earlier release cannot read record %d, which begins with %x", i+1, rest[:24])
		}
		rest = rest[(end+7)&^7:]
	}
	gap, trailer := rest[:len(rest)%4096], rest[len(rest)%4096:]
	if last := uint64(len(written)); string(trailer[:8]) != "QRDJTAIL" || le.Uint64(trailer[8:]) != last || le.Uint64(trailer[16:]) != last-1 ||
		le.Uint32(trailer[24:]) != crc32.Update(seed, table, trailer[:24]) {
		t.Errorf("the trailer is %x", trailer[:28])
	}
	if len(bytes.Trim(gap, "\x00"))+len(bytes.Trim(trailer[28:], "\x00")) > 0 {
		t.Error("more than zeros and the trailer follow the last record")
	}
}
