package archive

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/parts"
)

// holdBack returns a cluster whose feed has a batch, and behind it two writes that began a delay before it. The feed of format 3 was so
// after a tablet had lacked a majority.
func holdBack(t *testing.T, delay time.Duration) (c *fakeCluster, batch, last history.Transaction) {
	c = inCluster(t, func(c *fakeCluster) {
		c.follow(FollowOptions{})()
		c.write(0, "SET early e")
		c.locked(func() { c.skew = delay + 300*time.Millisecond })
		batch = c.write(1, "SET a 1", "SET b 1")
		c.locked(func() { c.skew = 0 })
		c.write(0, "INCR n")
		last = c.write(0, append(strings.Split(strings.Repeat("SET c 1,|,", 15), ",")[:30], "INCR n")...)
		time.Sleep(delay + time.Second)
		c.follow(FollowOptions{})()
	})
	return c, batch, last
}

// A restore never reports success without writes from seconds before its time. The moments that it names instead can be restored.
func TestChangesThatWereHeldBack(t *testing.T) {
	c, batch, last := holdBack(t, 10*time.Second)
	m := Moment{Time: time.UnixMilli(last.Time).Add(4 * time.Second)}
	c.refuses(m, "no majority", fmt.Sprintf("--at %v,", batch.Position), fmt.Sprintf("--at %q", show(batch.Time)))
	c.expect(before(batch), "0:early=e")
	c.expect(at(batch), "0:a=1 0:b=1 0:c=1 0:early=e 0:n=2")
	if got, err := restore(t.Context(), c.archive(), m, matching("early")); err != nil || got != "0:early=e" {
		t.Errorf("a key without such changes: %q, %v", got, err)
	}
	must(t, os.Truncate(c.fileOf(batch), 10)) // it may have further ones
	if _, err := restore(t.Context(), c.archive(), m, matching("early")); !isLost(err) {
		t.Errorf("with a damaged file behind the batch, the error is %v", err)
	}
}

// Late changes of other keys do not matter, also if the second pass has to read the files again.
func TestLateChangesOfOtherKeysWithoutASpool(t *testing.T) {
	c, _, last := holdBack(t, 10*time.Second)
	p, err := c.archive().Plan(t.Context(), Moment{Time: time.UnixMilli(last.Time).Add(4 * time.Second)}, io.Discard)
	must(t, err)
	b, err := newBuilder(p, matching("early"), quiet, func(scratch.Spoiled) {})
	must(t, err)
	defer func() { must(t, b.close()) }()
	b.keep = func(context.Context, parts.Item) error { return nil }
	b.spool.drop()
	must(t, b.run(t.Context()))
	if got, err := b.store.Ask(t.Context(), 0, [][]any{{"GET", "early"}}); err != nil || got[0] != "e" {
		t.Errorf("the key is %v, %v", got, err)
	}
}

// The times of a busy cluster can be restored with all their writes. The user learns of each later write that comes along.
func TestChangesThatWereHeldBackBriefly(t *testing.T) {
	const refused = "refused"
	for _, story := range []struct {
		format int
		// Each transaction of the feed begins with its milliseconds after the moment.
		feed, match, want, warning string
	}{
		{4, "-9 SET a 1; 2 DEL a; -3 SET b 1,|,SET c 1; 5 DEL b; 0 SET d 1; 7 FLUSHALL", "*", "0:a=1 0:b=1 0:c=1 0:d=1", ""},
		{4, "400 SET a 1; -400 SET b 1", "*", "0:b=1", ""},
		{4, "2 INCR n,|,SET a 1; 3 SET b 1; -1 SET c 1,|,INCR n", "*", "0:a=1 0:c=1 0:n=2", "next 2 ms"},
		{4, "2 INCR n; -1 INCR n; -1 SET a 1", "a", "0:a=1", ""},
		{4, "2 SET a 1; -1 SWAPDB 0 1", "*", "1:a=1", "next 2 ms"},
		{4, "2 SET x 1; -2 SET a 1; -1 RENAME a b", "b", "0:b=1", ""},
		{4, "200 INCR n; -1 INCR n", "*", refused, ""},
		{4, "2 FLUSHALL; -1 SET a 1", "*", refused, ""},
		{3, "2 SET a 1,SET b 1; -1 SET c 1; 3 DEL c", "*", "0:a=1 0:b=1 0:c=1", "next 2 ms"},
		{3, "200 SET a 1,SET b 1; -1 SET c 1", "*", refused, ""},
	} {
		var m Moment
		c := inCluster(t, func(c *fakeCluster) {
			c.format = story.format
			c.follow(FollowOptions{})()
			m.Time = time.Now().Add(time.Second)
			for text := range strings.SplitSeq(story.feed, "; ") {
				millis, commands, _ := strings.Cut(text, " ")
				offset, err := time.ParseDuration(millis + "ms")
				must(c.t, err)
				c.locked(func() { c.skew = time.Until(m.Time) + offset })
				c.write(0, strings.Split(commands, ",")...)
			}
			time.Sleep(3 * time.Second)
			c.follow(FollowOptions{})()
		})
		if story.want == refused {
			c.refuses(m, "the nearest moments")
			continue
		}
		if got, err := restore(t.Context(), c.archive(), m, matching(story.match)); err != nil || got != story.want {
			t.Errorf("%s: the moment has %q, want %q: %v", story.feed, got, story.want, err)
		}
		p, err := c.archive().Plan(t.Context(), m, io.Discard)
		must(t, err)
		var log strings.Builder
		must(t, p.eachFor(t.Context(), matching(story.match), &log, func(*loaded) error { return nil }))
		if !strings.Contains(log.String(), story.warning) || story.warning == "" && log.Len() > 0 {
			t.Errorf("%s: the log has %q, want %q", story.feed, &log, story.warning)
		}
	}
}

// A write has the time at which it began, so a file that has passed this time may lack it. The moment of a listed time still has it.
func TestAChangeInTheFileAfterItsTime(t *testing.T) {
	var writes []history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{})()
		for range 12 {
			time.Sleep(1130 * time.Millisecond)
			c.locked(func() { c.skew = -1500 * time.Millisecond })
			time.AfterFunc(time.Microsecond, func() { c.locked(func() { c.skew = 0 }) })
			writes = append(writes, c.write(0, "INCR n", "|", "INCR m"))
		}
	})
	for i, w := range writes {
		c.expect(at(w), fmt.Sprintf("0:m=%d 0:n=%[1]d", i+1))
	}
}

// The search for such writes needs no key that the moment itself does not need.
func TestTheMomentBeforeAnotherKey(t *testing.T) {
	var last history.Transaction
	var keys backup.Identities
	c := inCluster(t, func(c *fakeCluster) {
		for range 2 {
			key, err := age.GenerateHybridIdentity()
			must(t, err)
			stop := c.follow(FollowOptions{To: backup.Recipients{key.Recipient()}})
			if keys = append(keys, key); len(keys) == 1 {
				time.Sleep(time.Second)
				c.write(0, "INCR n")
			}
			last = c.write(0, "INCR m")
			stop()
		}
	})
	a := c.archive()
	a.keys = keys[:1]
	files, end := c.files(), int64(0)
	for i := 0; i < len(files) && files[i].until < last.Time; i++ {
		if _, err := a.load(t.Context(), files[i], allEntries); err == nil {
			end = files[i].until
		}
	}
	if got, err := restore(t.Context(), a, Moment{Time: time.UnixMilli(end - 1)}, selection.Keys{}); err != nil || got != "0:m=1 0:n=1" {
		t.Errorf("the moment has %q, %v", got, err)
	}
}

// --since finds the changes that other tablets made during an outage, although their files have the time of its beginning.
func TestASearchDuringAnOutage(t *testing.T) {
	files := []file{{until: 1000}, {until: 2000}, {until: 2000}, {until: 2000}, {until: 900_000}}
	if got := (&Query{Since: time.UnixMilli(500_000)}).files([]chain{{files: files}}, io.Discard); len(got) != 4 {
		t.Errorf("the search reads %v", got)
	}
}

func matching(text string) selection.Keys { return selection.Keys{Match: pattern.NewSet(text)} }
