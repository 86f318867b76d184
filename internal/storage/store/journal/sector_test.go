package journal_test

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/store/badsector"
	"github.com/quorddb/quord/internal/storage/store/journal"
)

// sectors returns a journal of several files with several sectors each. All records are synced.
func sectors(t *testing.T) (disk *badsector.Disk, last uint64, open func(after uint64) (uint64, error)) {
	t.Helper()
	disk = badsector.Wrap(vfs.NewMem())
	cfg := journal.Config{FS: disk, Dir: "journal", FileBytes: 4 * badsector.Bytes, Spares: 2}
	if err := journal.Make(disk, "journal"); err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(cfg, 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	for range 1000 {
		last = add(j)
		if last%5 == 0 {
			if err := j.Sync(last); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	return disk, last, func(after uint64) (uint64, error) {
		last := after
		j, err := journal.Open(cfg, after, func(number uint64, b []byte) error {
			if number != last+1 || string(b) != string(payload(number)) {
				t.Errorf("record %d after %d: %q", number, last, b)
			}
			last = number
			return nil
		})
		if err == nil {
			err = j.Close()
		}
		return last, err
	}
}

func eachSector(t *testing.T, disk *badsector.Disk, fn func(name string, offset int64)) {
	t.Helper()
	names, err := disk.List("journal")
	if err != nil || len(names) < 3 {
		t.Fatalf("%v, %v: too few files for this test", names, err)
	}
	for _, name := range names {
		name = disk.PathJoin("journal", name)
		info, err := disk.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		for at := int64(0); at < info.Size(); at += badsector.Bytes {
			disk.Heal()
			disk.MarkBad(name, at)
			fn(name, at)
		}
	}
	disk.Heal()
}

// An unreadable sector never loses records silently, not even those of the very last sync.
func TestUnreadableSectors(t *testing.T) {
	disk, last, open := sectors(t)
	refused := 0
	eachSector(t, disk, func(name string, at int64) {
		got, err := open(0)
		switch {
		case errors.Is(err, journal.ErrDamaged):
			refused++
		case err != nil || got != last:
			t.Errorf("%s, sector at %d: it ends at %d of %d, %v", name, at, got, last, err)
		}
	})
	if refused == 0 {
		t.Error("no sector mattered")
	}
}

// Damage to released records does not prevent the node from starting.
func TestUnreadableSectorsOfReleasedRecords(t *testing.T) {
	disk, last, open := sectors(t)
	needed := 0
	eachSector(t, disk, func(name string, at int64) {
		if got, err := open(last - 1); errors.Is(err, journal.ErrDamaged) {
			needed++
		} else if err != nil || got != last {
			t.Errorf("%s, sector at %d: it ends at %d of %d, %v", name, at, got, last, err)
		}
	})
	if needed > 2 { // the sectors with the last record and with the header of its file
		t.Errorf("%d sectors keep the journal from being opened, though all but one record was released", needed)
	}
}
