package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/history"
)

// count increments n some times, in both tablets.
func (c *fakeCluster) count(times int) (all []history.Transaction) {
	for i := range times {
		all = append(all, c.write(i%2, "INCR n"))
	}
	return all
}

func (c *fakeCluster) files() []file {
	files, err := c.archive().list(c.t.Context(), 0)
	must(c.t, err)
	return files
}

// fileOf returns the path of the file with a transaction.
func (c *fakeCluster) fileOf(t history.Transaction) string {
	files := c.files()
	f := files[slices.IndexFunc(files, func(f file) bool { return f.until >= t.Time })]
	return c.dest.Path(f.in(c.archive().folder))
}

// A restore has each change once, although files span the cuts of backups and the follower has restarted.
func TestEveryMomentHasEachChangeOnce(t *testing.T) {
	var all []history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		stop := c.follow(FollowOptions{Every: 3 * time.Second})
		all = c.count(12)
		stop()
		all = append(all, c.count(2)...)
		defer c.follow(FollowOptions{Every: 3 * time.Second})()
		all = append(all, c.count(6)...)
	})
	for i := 1; i < len(all); i += 2 {
		c.expect(at(all[i]), fmt.Sprint("0:n=", i+1))
		c.expect(before(all[i]), fmt.Sprint("0:n=", i))
	}
	c.expect(Moment{}, fmt.Sprint("0:n=", len(all)))
	if ranges, err := c.archive().Verify(t.Context(), true, quiet); err != nil || len(ranges) != 1 || c.record.TimeMillis == 0 || c.record.GapMillis != 0 {
		t.Errorf("the moments are %v, %v, and the cluster knows %+v", ranges, err, c.record)
	}
}

func TestAFollowerNamesANodeThatStalls(t *testing.T) {
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{})()
		c.locked(func() { c.stalled = true })
		c.count(2)
		time.Sleep(2 * readTimeout)
		c.locked(func() { c.stalled = false })
		time.Sleep(2 * readTimeout)
	})
	if !strings.Contains(c.log.String(), "no node has given any within 15s") {
		t.Errorf("the follower has logged:\n%s", &c.log)
	}
	c.expect(Moment{}, "0:n=2")
}

// A key whose expiry was removed in time is there, however late the restore is.
func TestReplayHasNoClock(t *testing.T) {
	c := inCluster(t, func(c *fakeCluster) {
		c.keys["old"] = fakeKey{"kept", 5000}
		defer c.follow(FollowOptions{})()
		c.write(0, "SET new kept PXAT 5000", "SET brief v PXAT 6000")
		c.write(0, "PERSIST new", "PERSIST old", "APPEND brief w")
	})
	c.expect(Moment{}, "0:brief=vw@6000 0:new=kept 0:old=kept")
}

// The keys that no change names follow flushes and SWAPDB, and a pattern finds a value under its last name.
func TestKeysAndDatabases(t *testing.T) {
	const library = "#!lua\tname=l\nredis.register_function('f',function()return(1)end)"
	var swapped, flushed, renamed history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		c.keys["idle"], c.keys["draft"], c.users = fakeKey{value: "i"}, fakeKey{value: "d"}, "ada"
		defer c.follow(FollowOptions{})()
		renamed = c.write(0, "APPEND draft 2", "RENAME draft user:7", "3 SET other o")
		swapped = c.write(0, "SWAPDB 0 3")
		flushed = c.write(1, "0 FLUSHDB", "FUNCTION LOAD "+library)
		c.locked(func() { c.users = "bob" })
		c.write(0, "FLUSHALL", "SET late l")
	})
	c.expect(at(swapped), "0:other=o 3:idle=i 3:user:7=d2 ada")
	c.expect(at(flushed), library+" 3:idle=i 3:user:7=d2 ada")
	c.expect(Moment{}, library+" 0:late=l bob")
	for want, only := range map[string]selection.Keys{"0:user:7=d2 ada": {Match: pattern.NewSet("user:*")}, "3:other=o ada": {Database: new(3)}} {
		if got, err := restore(t.Context(), c.archive(), at(renamed), only); err != nil || got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
	for want, q := range map[string]Query{
		"RENAME SWAPDB FLUSHDB FLUSHALL": {Only: selection.Keys{Match: pattern.NewSet("user:7")}},
		"SET SWAPDB FLUSHALL":            {Only: selection.Keys{Database: new(3)}},
		"FLUSHALL SET ...":               {Limit: 2},
		"SWAPDB FLUSHDB ...":             {Limit: 2, Since: time.UnixMilli(swapped.Time)},
		"SET":                            {Limit: 1, Commands: []string{"set"}, Until: time.UnixMilli(flushed.Time)},
	} {
		var got []string
		cut, err := c.archive().Changes(t.Context(), q, quiet, func(c *Change) error { got = append(got, string(c.Args[0])); return nil })
		if cut {
			got = append(got, "...")
		}
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("the changes are %v, %v; want %s", got, err, want)
		}
	}
}

// A transaction that takes several files is whole or absent, also if the archive ends in it.
func TestALongTransaction(t *testing.T) {
	var long history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{Every: 2 * time.Second})()
		c.count(1)
		long = c.write(1, append(slices.Repeat([]string{"INCR n", "|"}, 30), "INCR n")...)
		time.Sleep(4 * time.Second)
	})
	c.expect(before(long), "0:n=1")
	c.expect(at(long), "0:n=32")
	c.expect(Moment{}, "0:n=32")
	files := c.files()
	for len(files) > 0 && !files[len(files)-1].more {
		must(t, c.dest.Delete(t.Context(), files[len(files)-1].in(c.archive().folder)))
		files = files[:len(files)-1]
	}
	backups, err := backup.Whole(t.Context(), c.dest, nil, io.Discard)
	must(t, err)
	for _, b := range backups[:len(backups)-1] {
		must(t, os.RemoveAll(b.Path()))
	}
	c.refuses(at(long), "after the end of the archive")
	if got, err := restore(t.Context(), c.archive(), Moment{}, selection.Keys{}); err != nil || got != "0:n=1" && got != "" {
		t.Errorf("the latest moment has %q, %v", got, err)
	}
}

// A file that is damaged, missing or replaced is named. It costs only the moments up to the next backup.
func TestALostFile(t *testing.T) {
	edit := func(change func([]byte) []byte) func(string, string) error {
		return func(path, _ string) error {
			b, err := os.ReadFile(path)
			return errors.Join(err, os.WriteFile(path, change(b), 0o600))
		}
	}
	for want, damage := range map[string]func(path, other string) error{
		"it is damaged: its checksum is wrong":          edit(func(b []byte) []byte { b[len(b)-1] ^= 1; return b }),
		"it is damaged: the checksum of its first line": edit(func(b []byte) []byte { return bytes.Replace(b, []byte("false"), []byte("true"), 1) }),
		"it is damaged: it has the content of another":  func(path, other string) error { return errors.Join(os.Remove(path), os.Link(other, path)) },
		"the file is missing":                           func(path, _ string) error { return os.Remove(path) },
	} {
		var all []history.Transaction
		c := inCluster(t, func(c *fakeCluster) {
			defer c.follow(FollowOptions{Every: 10 * time.Second})()
			all = c.count(40)
		})
		lost := c.fileOf(all[10])
		must(t, damage(lost, c.fileOf(all[0])))
		c.expect(at(all[2]), "0:n=3")
		c.refuses(at(all[20]), lost+": "+want, "can")
		c.expect(before(all[39]), "0:n=39")
		if _, err := c.archive().Verify(t.Context(), true, quiet); err == nil || !strings.Contains(err.Error(), lost+": "+want) {
			t.Errorf("Verify: %v; want %s", err, want)
		}
	}
}

// The file at which the only backup begins is not mistaken for one that --keep has deleted.
func TestALostFirstFile(t *testing.T) {
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{})()
		c.count(6)
	})
	for _, f := range c.files()[:3] {
		must(t, c.dest.Delete(t.Context(), f.in(c.archive().folder)))
	}
	c.refuses(Moment{}, "the file is missing", "no moment of")
	if _, err := c.archive().Verify(t.Context(), true, quiet); !errors.Is(err, bucket.ErrAbsent) {
		t.Errorf("Verify: %v", err)
	}
}

// A follower that was too slow says so, and goes on with a backup. The moments between are refused, with those that are possible.
func TestAGap(t *testing.T) {
	var early, lost, late []history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		stop := c.follow(FollowOptions{})
		early = c.count(2)
		stop()
		lost = c.count(2)
		c.locked(func() { c.trimmed = len(c.feed) })
		defer c.follow(FollowOptions{})()
		late = c.count(2)
	})
	if !strings.Contains(c.log.String(), "the archive has a gap") || c.record.GapMillis == 0 {
		t.Errorf("the cluster knows %+v, after: %s", c.record, &c.log)
	}
	c.expect(at(early[1]), "0:n=2")
	c.expect(at(late[0]), "0:n=5")
	c.refuses(at(lost[0]), "in a gap", "these moments can be restored")
	c.refuses(before(lost[0]), "no change at the position")
	c.refuses(Moment{Time: time.UnixMilli(1)}, "before the earliest backup")
	c.refuses(Moment{Time: time.UnixMilli(late[1].Time).Add(time.Hour)}, "after the end")
	if ranges, err := c.archive().Verify(t.Context(), true, quiet); err != nil || len(ranges) != 2 {
		t.Errorf("the moments are %v, %v", ranges, err)
	}
}

// The last write of a killed follower may arrive after the next one has gone on.
func TestALateFile(t *testing.T) {
	c := inCluster(t, func(c *fakeCluster) {
		stop := c.follow(FollowOptions{})
		c.count(6)
		stop()
		files := c.files()
		var late []string
		for _, f := range files[len(files)-3:] {
			late = append(late, c.dest.Path(f.in(c.archive().folder)))
			must(t, os.Rename(late[len(late)-1], late[len(late)-1]+bucket.Unfinished))
		}
		stop = c.follow(FollowOptions{})
		c.count(12)
		stop()
		for _, path := range late {
			must(t, os.Rename(path+bucket.Unfinished, path))
		}
	})
	c.expect(Moment{}, "0:n=18")
}

// The latest moment is that of the follower which has come furthest, whatever its numbers are.
func TestTwoFollowers(t *testing.T) {
	c := inCluster(t, func(c *fakeCluster) {
		stop := c.follow(FollowOptions{})
		c.count(40)
		stop()
		show := c.hide(c.files()[2].until, time.Now().UnixMilli())
		c.count(2)
		c.follow(FollowOptions{})()
		show()
	})
	c.expect(Moment{}, "0:n=42")
}

// A file with the time of a wrong clock does not stand for all moments before that.
func TestReaching(t *testing.T) {
	files := []file{{until: 10}, {until: 9000}, {until: 20}, {until: 30, more: true}, {until: 30}}
	for at, want := range map[int64]int{5: 0, 25: 3, 31: -1} {
		if got := reaching(files, at); got != want {
			t.Errorf("the time %d is reached by the file %d, want %d", at, got, want)
		}
	}
}

// failing is a bucket that can refuse writes.
type failing struct {
	bucket.Bucket
	fails atomic.Bool
}

func (f *failing) Put(ctx context.Context, name string, data []byte) error {
	if f.fails.Load() {
		return errors.New("the disk is full")
	}
	return f.Bucket.Put(ctx, name, data)
}

// A failure of the storage loses no change. --keep deletes the files that no backup needs, and no other.
func TestKeepAndAFailingStorage(t *testing.T) {
	var all []history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		dest := &failing{Bucket: c.dest}
		c.dest = dest
		defer c.follow(FollowOptions{Every: 6 * time.Second, Keep: 2})()
		all = c.count(45)
		dest.fails.Store(true)
		all = append(all, c.count(8)...)
		dest.fails.Store(false)
	})
	ranges, err := c.archive().Verify(t.Context(), true, quiet)
	must(t, err)
	first := slices.IndexFunc(all, func(t history.Transaction) bool { return t.Time >= ranges[0].From })
	if files := c.files(); len(ranges) != 1 || first < 20 || first > 45 || files[0].until < ranges[0].From-2000 {
		t.Fatalf("the moments are %v, from the change %d on; the first file is %v", ranges, first, files[0])
	}
	if !strings.Contains(c.log.String(), "the disk is full; trying again") {
		t.Errorf("the log has: %s", &c.log)
	}
	c.expect(at(all[first]), fmt.Sprint("0:n=", first+1))
	c.expect(Moment{}, "0:n=53")
}

func FuzzDecodeFile(f *testing.F) {
	b, err := (&header{Name: "name"}).encode([]byte("entries"), nil)
	must(f, err)
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		if h, body, err := decodeFile(b); err == nil && checksum(body) != h.BodySum {
			t.Error("a damaged body is accepted")
		}
	})
}

func FuzzDecodeEntries(f *testing.F) {
	t := history.Transaction{Time: 5, More: true, Commands: []history.Command{{Database: 3, Args: [][]byte{[]byte("RENAME"), {}, {'b'}}}}}
	f.Add(appendTransaction((&policies{7, []byte("items")}).append(nil), &t))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, _ := decodeEntries(b)
		for _, tx := range c.transactions {
			if again, err := decodeEntries(appendTransaction(nil, &tx)); err != nil || fmt.Sprint(again.transactions[0]) != fmt.Sprint(tx) {
				t.Errorf("%v became %v, %v", tx, again, err)
			}
			for i := range tx.Commands {
				keysOf(&tx.Commands[i]) // it must not panic
			}
		}
	})
}
