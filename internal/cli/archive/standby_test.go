package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/redis/history"
)

// hide moves away the files and backups after a time, until the result is called.
func (c *fakeCluster) hide(filesAfter, backupsAfter int64) (show func()) {
	var paths []string
	for _, f := range c.files() {
		if f.until > filesAfter {
			paths = append(paths, c.dest.Path(f.in(c.archive().folder)))
		}
	}
	backups, err := backup.Whole(c.t.Context(), c.dest, nil, io.Discard)
	must(c.t, err)
	for _, b := range backups {
		if b.Time.UnixMilli() > backupsAfter {
			paths = append(paths, b.Path())
		}
	}
	for _, path := range paths {
		must(c.t, os.Rename(path, path+".hidden"))
	}
	return func() {
		for _, path := range paths {
			must(c.t, os.Rename(path+".hidden", path))
		}
	}
}

// brokenMirror fails to copy.
type brokenMirror struct{ *counterMirror }

func (brokenMirror) Copy(context.Context, *State) error { return io.ErrClosedPipe }

// A standby whose first copy fails tells how to go on, and names no moment.
func TestAFailedFirstCopy(t *testing.T) {
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{})()
		c.count(2)
	})
	p, err := c.archive().Plan(t.Context(), Moment{}, io.Discard)
	must(t, err)
	at, err := p.Standby(t.Context(), brokenMirror{}, false, quiet)
	if !at.IsZero() || !errors.Is(err, io.ErrClosedPipe) || !strings.Contains(err.Error(), "the same command continues") {
		t.Errorf("the moment %v, and the error %v", at, err)
	}
}

// A change that cannot be replayed costs a standby only its key, which it names at once and at its end.
func TestAStandbyOmitsASpoiledKey(t *testing.T) {
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{})()
		c.write(0, "SET bad 1", "LPUSH bad x")
		c.count(2)
	})
	s, log := c.standby()
	if state := s.state(); !state.Omitted || !state.Keys.Omits(0, "bad") || !strings.Contains(log.String(), `key "bad"`) {
		t.Errorf("the state is %+v, and the log has %q", state, log)
	}
	_, err := s.finish(t.Context())
	if n := s.to.(*counterMirror).n; n != "2" || err == nil || !strings.Contains(err.Error(), `key "bad"`) {
		t.Errorf("n is %v, and the error %v", n, err)
	}
}

// A standby leaves a branch that has ended, also for one with lower numbers and without a later backup.
func TestAStandbyChangesTheBranch(t *testing.T) {
	var first int64
	c := inCluster(t, func(c *fakeCluster) {
		stop := c.follow(FollowOptions{})
		c.count(40)
		stop()
		first = time.Now().UnixMilli()
		show := c.hide(c.files()[2].until, first)
		time.Sleep(time.Minute)
		c.count(2)
		c.follow(FollowOptions{})()
		show()
	})
	show := c.hide(first, first)
	p, err := c.archive().Plan(t.Context(), Moment{}, io.Discard)
	must(t, err)
	s := &standby{Archive: p.archive, Progress: quiet}
	must(t, s.load(t.Context(), p))
	show()
	s.heard = time.Time{}
	must(t, s.advance(t.Context()))
	if got, err := s.store.Ask(t.Context(), 0, [][]any{{"GET", "n"}}); err != nil || got[0] != "42" {
		t.Errorf("n is %v, %v", got, err)
	}
	must(t, s.close())
}

// A standby gets each change once, whatever lies between its last file and the end of the archive.
func TestAStandbyGoesOn(t *testing.T) {
	for _, name := range []string{"a restart", "a backup that is later than all files", "a damaged file", "a missing file", "a gap"} {
		var all []history.Transaction
		c := inCluster(t, func(c *fakeCluster) {
			stop := c.follow(FollowOptions{Every: 6 * time.Second})
			all = c.count(24)
			stop()
			if all = append(all, c.count(2)...); name == "a gap" {
				c.locked(func() { c.trimmed = len(c.feed) })
			}
			defer c.follow(FollowOptions{Every: 6 * time.Second})()
			all = append(all, c.count(4)...)
		})
		backupsAfter, again := all[3].Time, name != "a restart"
		switch name {
		case "a backup that is later than all files":
			backupsAfter, again = all[23].Time, false
		case "a damaged file":
			must(t, os.Truncate(c.fileOf(all[10]), 10))
		case "a missing file":
			must(t, os.Remove(c.fileOf(all[10])))
		}
		show := c.hide(all[3].Time, backupsAfter)
		p, err := c.archive().Plan(t.Context(), Moment{}, io.Discard)
		must(t, err)
		var log strings.Builder
		s := &standby{Archive: p.archive, Progress: backup.Progress{Log: &log, Show: quiet.Show}}
		must(t, s.load(t.Context(), p))
		must(t, s.advance(t.Context()))
		show()
		must(t, s.advance(t.Context()))
		must(t, s.advance(t.Context()))
		got, err := s.store.Ask(t.Context(), 0, [][]any{{"GET", "n"}})
		if err != nil || got[0] != fmt.Sprint(len(all)) || strings.Contains(log.String(), "begins again") != again {
			t.Errorf("after %s, n is %v, %v; want %d. The log has: %s", name, got, err, len(all), &log)
		}
		must(t, s.close())
	}
}

// A standby that has all changes does not load them again, which would make the pause of a switch long. But it always loads
// a later backup: the time of a backup does not prove that it has no further changes.
func TestAStandbyKeepsItsKeys(t *testing.T) {
	for _, name := range []string{"a backup without changes", "another branch", "a backup after the follower's end", "a backup after its last file"} {
		var first int64
		want := 4
		c := inCluster(t, func(c *fakeCluster) {
			stop := c.follow(FollowOptions{})
			c.count(4)
			time.Sleep(3 * time.Second)
			first = c.now()
			switch name {
			case "a backup without changes":
				time.Sleep(time.Second)
				c.backUp()
				time.Sleep(21 * time.Second)
				stop()
			case "another branch":
				stop()
				first = c.now()
				show := c.hideAfter(len(c.files()) - 1)
				time.Sleep(time.Minute)
				c.follow(FollowOptions{})()
				show()
			case "a backup after its last file":
				time.Sleep(21 * time.Second)
				fallthrough
			default:
				stop()
				c.setClocks(-time.Minute)
				want += len(c.count(2))
				c.backUp()
			}
		})
		filesAfter := first
		if name == "a backup after the follower's end" {
			filesAfter += day.Milliseconds()
		}
		show := c.hide(filesAfter, first)
		s, log := c.standby()
		show()
		if c.switchOver(s, want); strings.Contains(log.String(), "begins again") != (name != "another branch") {
			t.Errorf("after %s, the log has: %s", name, log)
		}
	}
}
