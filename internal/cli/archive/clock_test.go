package archive

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/history"
)

const day = 24 * time.Hour

// setClocks makes the tablets' clocks wrong, or right, once the followers have stored what was written.
func (c *fakeCluster) setClocks(skew time.Duration) {
	time.Sleep(3 * time.Second)
	c.locked(func() { c.skew = skew })
}

func (c *fakeCluster) backUp() *backup.Backup {
	b, err := backup.Take(c.t.Context(), client.Login{Addr: "fake", Through: c.connect}, c.dest, backup.TakeOptions{Progress: quiet})
	must(c.t, err)
	time.Sleep(time.Millisecond) // the next one has another name
	return b
}

// hideAfter moves away the files after the first n, until the result is called. The next follower then begins a branch.
func (c *fakeCluster) hideAfter(n int) (show func()) {
	folder, files := c.archive().folder, c.files()[n:]
	move := func(from, to string) {
		for _, f := range files {
			must(c.t, os.Rename(c.dest.Path(f.in(folder))+from, c.dest.Path(f.in(folder))+to))
		}
	}
	move("", ".hidden")
	return func() { move(".hidden", "") }
}

// counterMirror is a target that has only the key n.
type counterMirror struct{ n any }

func (m *counterMirror) Copy(ctx context.Context, s *State) error {
	replies, err := s.Keys.In(0)(ctx, [][]any{{"GET", "n"}})
	if err == nil {
		m.n = replies[0]
	}
	return err
}

func (*counterMirror) Finish(context.Context, *State) error { return nil }
func (*counterMirror) Only() selection.Keys                 { return selection.Keys{} }
func (*counterMirror) Cluster() string                      { return "" }
func (*counterMirror) IsTemporary(error) bool               { return false }

// standby returns a standby at the latest moment, and its log.
func (c *fakeCluster) standby() (*standby, *strings.Builder) {
	p, err := c.archive().Plan(c.t.Context(), Moment{}, io.Discard)
	must(c.t, err)
	log := new(strings.Builder)
	s := &standby{Archive: p.archive, Progress: backup.Progress{Log: log, Show: quiet.Show}, to: new(counterMirror)}
	s.lookout, err = newLookout(c.t.Context(), p, "", log)
	must(c.t, err)
	must(c.t, s.load(c.t.Context(), p))
	t := c.t
	t.Cleanup(func() { must(t, s.close()) })
	return s, log
}

// switchOver ends a standby as Ctrl-C does, and checks the target.
func (c *fakeCluster) switchOver(s *standby, want int) {
	c.t.Helper()
	if _, err := s.finish(c.t.Context()); err != nil || s.to.(*counterMirror).n != fmt.Sprint(want) {
		c.t.Errorf("the target has n=%v, %v; want %d", s.to.(*counterMirror).n, err, want)
	}
}

// A backup whose clocks were ahead hides no later change, and sets no standby back.
func TestABackupFromTheFuture(t *testing.T) {
	var late []history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{})()
		c.count(2)
		c.setClocks(day)
		c.backUp()
		c.setClocks(0)
		late = c.count(4)
	})
	c.expect(Moment{}, "0:n=6")
	s, log := c.standby()
	s.heard = time.Time{}
	must(t, s.advance(t.Context()))
	if c.switchOver(s, 6); strings.Contains(log.String(), "begins again") || s.time > late[3].Time+setBack {
		t.Errorf("the standby is at %s, and its log has: %s", show(s.time), log)
	}
}

// A branch that has ended while the clocks were ahead is not the latest one.
func TestAnAbandonedFileFromTheFuture(t *testing.T) {
	c := inCluster(t, func(c *fakeCluster) {
		stop := c.follow(FollowOptions{})
		c.count(2)
		stop()
		common := len(c.files())
		c.setClocks(day)
		c.follow(FollowOptions{})()
		show := c.hideAfter(common)
		c.setClocks(0)
		stop = c.follow(FollowOptions{})
		c.count(12)
		stop()
		show()
	})
	c.expect(Moment{}, "0:n=14")
	listed := 0
	if _, err := c.archive().Changes(t.Context(), Query{}, quiet, func(*Change) error { listed++; return nil }); err != nil || listed != 14 {
		t.Errorf("%d changes are listed, %v", listed, err)
	}
}

// A time gets no change and no backup that came later, while the clocks were behind. One that they have not shown, or twice, is refused.
func TestClocksThatWereBehind(t *testing.T) {
	var quietAt, skipped, twice int64
	var last history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{})()
		c.count(2)
		time.Sleep(11 * time.Second)
		quietAt = c.now()
		time.Sleep(11 * time.Second)
		c.setClocks(-day)
		c.count(2)
		c.backUp()
		time.Sleep(11 * time.Second)
		skipped = time.Now().UnixMilli()
		c.count(2)
		c.setClocks(0)
		last = c.count(8)[7]
		c.setClocks(2 * time.Minute)
		time.Sleep(21 * time.Second)
		twice = c.count(1)[0].Time
		c.setClocks(0)
		time.Sleep(2*time.Minute + 10*time.Second)
	})
	c.expect(Moment{Time: time.UnixMilli(quietAt)}, "0:n=2")
	var log strings.Builder
	if _, err := c.archive().Plan(t.Context(), Moment{Time: time.UnixMilli(quietAt)}, &log); err != nil || !strings.Contains(log.String(), "clocks were set back") {
		t.Errorf("the plan has the error %v, and the log: %s", err, &log)
	}
	c.refuses(Moment{Time: time.UnixMilli(skipped)}, "ambiguous", "no file was written at that time")
	c.refuses(Moment{Time: time.UnixMilli(twice)}, "ambiguous", "more than once")
	c.expect(at(last), "0:n=14")
}

// One file can have the changes of wrong and right clocks, if the follower was away.
func TestClocksThatChangeWithinAFile(t *testing.T) {
	var last history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		c.follow(FollowOptions{})()
		c.setClocks(day)
		c.count(1)
		c.setClocks(0)
		last = c.count(2)[1]
		time.Sleep(time.Second)
		c.follow(FollowOptions{})()
	})
	c.refuses(at(last), "ambiguous", "follows one of")
	c.expect(before(last), "0:n=2")
}

// --keep deletes files whatever their times are, also those of an abandoned branch.
func TestKeepDeletesFilesFromTheFuture(t *testing.T) {
	var early int64
	c := inCluster(t, func(c *fakeCluster) {
		stop := c.follow(FollowOptions{})
		c.setClocks(day)
		c.count(4)
		stop()
		show := c.hideAfter(len(c.files()) - 2)
		c.setClocks(0)
		stop = c.follow(FollowOptions{})
		c.count(8)
		stop()
		show()
		early = c.files()[len(c.files())-1].number
		defer c.follow(FollowOptions{Every: 3 * time.Second, Keep: 2})()
		c.count(24)
	})
	if first := c.files()[0]; first.number <= early {
		t.Errorf("the first file is %s, want a number above %d", first.name(), early)
	}
	if _, err := c.archive().Verify(t.Context(), true, quiet); err != nil {
		t.Error(err)
	}
	c.expect(Moment{}, "0:n=36")
}

// A backup's cursor is ahead of the files in a tablet without changes. It still leads to a position.
func TestAPositionBesideAnIdleTablet(t *testing.T) {
	var last history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{})()
		c.write(0, "INCR n")
		_, err := c.backUp().Prune(t.Context(), 1, io.Discard)
		must(t, err)
		last = c.write(0, "INCR n")
	})
	c.expect(before(last), "0:n=1")
}

// Ctrl-C gives the target the latest moment, also if that is a second follower's. It tells of an old moment, and of an archive that may go on.
func TestASwitchOver(t *testing.T) {
	var common int
	var second []file
	c := inCluster(t, func(c *fakeCluster) {
		stop := c.follow(FollowOptions{})
		c.count(2)
		stop()
		common = len(c.files())
		stop = c.follow(FollowOptions{})
		c.count(16)
		stop()
		show := c.hideAfter(common)
		c.count(2)
		c.follow(FollowOptions{})()
		second = c.files()[common:]
		show()
	})
	move := func(from, to string) {
		for _, f := range second {
			path := c.dest.Path(f.in(c.archive().folder))
			must(t, os.Rename(path+from, path+to))
		}
	}
	move("", ".hidden")
	s, log := c.standby()
	move(".hidden", "")
	t.Run("the other branch", func(t *testing.T) {
		c.t = t
		c.switchOver(s, 20)
	})
	t.Run("an old moment", func(t *testing.T) {
		for age, warns := range map[time.Duration]bool{0: false, time.Minute: true} {
			log.Reset()
			s.time = time.Now().Add(-age).UnixMilli()
			if _, err := s.finish(t.Context()); err != nil || strings.Contains(log.String(), "acknowledged writes are missing") != warns {
				t.Errorf("at the age of %v the error is %v, and the log has: %s", age, err, log)
			}
		}
	})
	t.Run("no plan", func(t *testing.T) {
		must(t, os.RemoveAll(s.base.Path()))
		if _, err := s.finish(t.Context()); err == nil || !strings.Contains(err.Error(), "the archive may have later ones") {
			t.Errorf("the error is %v", err)
		}
	})
}

// Whatever the clocks and two followers do, the latest moment has all changes, a position is exact, and a time is exact or refused.
func TestJumpingClocksAndTwoFollowers(t *testing.T) {
	const seeds = 3
	restored := 0
	for seed := range uint64(seeds) {
		chance := rand.New(rand.NewPCG(seed, 0))
		var all []history.Transaction
		c := inCluster(t, func(c *fakeCluster) {
			stops := []func(){c.follow(FollowOptions{})}
			for range 10 {
				switch chance.IntN(5) {
				case 0, 1:
					c.setClocks([]time.Duration{0, 0, day, -day, time.Hour}[chance.IntN(5)])
				case 2:
					c.backUp()
				default:
					if len(stops) < 2 {
						stops = append(stops, c.follow(FollowOptions{}))
						break
					}
					i := chance.IntN(2)
					stops[i]()
					stops = slices.Delete(stops, i, i+1)
				}
				all = append(all, c.count(1+chance.IntN(3))...)
			}
			for _, stop := range stops {
				all = append(all, c.count(1)...)
				stop()
			}
		})
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			c.t = t
			check := func(m Moment, want int) error {
				p, err := c.archive().Plan(t.Context(), m, io.Discard)
				if err != nil {
					return err
				}
				got := 0
				for _, tx := range all {
					if p.base.cursor.Has(tx.Position) {
						got++
					}
				}
				if err = p.each(t.Context(), func(l *loaded) error { got += len(l.transactions); return nil }); err == nil && got != want {
					t.Errorf("the moment %v before %v has %d changes, want %d", m.Time.UnixMilli(), m.Before, got, want)
				}
				return err
			}
			must(t, check(Moment{}, len(all)))
			for i, tx := range all {
				must(t, check(before(tx), i))
				if check(at(tx), i+1) == nil {
					restored++
				}
			}
			_, err := c.archive().Verify(t.Context(), true, quiet)
			must(t, err)
			must(t, c.archive().prune(t.Context()))
			must(t, check(Moment{}, len(all)))
			must(t, check(before(all[0]), 0))
		})
	}
	if restored < 5*seeds {
		t.Errorf("only %d times were restored: the test checks too little", restored)
	}
}

// A time after the last change gets no later backup whose clocks were behind, although no file shows the writes that this one has.
func TestALaterBackupWhoseClocksWereBehind(t *testing.T) {
	for _, skew := range []time.Duration{-day, -time.Minute} {
		var quietAt time.Time
		var later *backup.Backup
		c := inCluster(t, func(c *fakeCluster) {
			stop := c.follow(FollowOptions{})
			c.count(2)
			time.Sleep(2 * time.Minute)
			quietAt = time.Now()
			time.Sleep(11 * time.Second)
			stop()
			c.setClocks(skew)
			c.count(2)
			later = c.backUp()
		})
		c.expect(Moment{Time: quietAt}, "0:n=2")
		c.expect(Moment{}, "0:n=4")
		_, err := later.Prune(t.Context(), 1, io.Discard)
		must(t, err)
		c.refuses(Moment{Time: quietAt}, "only a clock tells", later.Name)
	}
}

// An interrupted restore of the latest moment is told to go on at its time only if that has the same changes.
func TestTheTimeOfTheLatestMoment(t *testing.T) {
	var last history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{})()
		c.count(2)
		time.Sleep(2 * time.Second)
		c.locked(func() { c.skew = 5 * time.Second }) // one tablet is ahead
		last = c.write(0, "INCR n")
		c.locked(func() { c.skew = 0 })
		time.Sleep(15 * time.Second)
	})
	for after, want := range map[int64]bool{last.Time - 1: false, last.Time + time.Hour.Milliseconds(): true} {
		unhide := c.hide(after, after)
		p, err := c.archive().Plan(t.Context(), Moment{}, io.Discard)
		must(t, err)
		if got := p.HasTime(t.Context()); got != want {
			t.Errorf("with a change at %s, the time %s names the latest moment: %t", show(last.Time), p.Time, got)
		}
		unhide()
	}
}
