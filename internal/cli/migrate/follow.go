package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cli/target"
)

const (
	// renewAtOnce is the number of changed keys that are copied together.
	renewAtOnce = 1000
	// renewEvery is the shortest interval at which changed keys are copied. A key that changes more often is copied once.
	renewEvery = 100 * time.Millisecond
	// checkEvery is the shortest interval at which a follower checks that it watches the right servers.
	checkEvery = time.Second
	// pollPause is the ratio of the pause to the duration of a comparison, if a follower has to repeat them.
	pollPause = 4
)

// follower copies the changes of a source.
type follower struct {
	*Migration
	feed      *feed
	followed  int64     // changed keys that were copied
	checkAt   time.Time // of the feed
	pollAt    time.Time // of the next comparison, if the feed is not reliable
	deleted   int64     // by the first comparison
	finishing bool      // the last comparison has begun
}

// Follow copies all keys, and afterwards those that change, until ctx ends. It compares all keys again whenever it may
// have missed a notification. At the end it compares what servers do not announce (cutover.go). Follow returns an error
// if programs still write to the source.
func (m *Migration) Follow(ctx context.Context) (err error) {
	evictions, err := m.to.watchEvictions(ctx)
	if err != nil {
		return err
	}
	f := follower{Migration: m, feed: newFeed(m.from.Keys, m.p.log)}
	rest := context.WithoutCancel(ctx) // the end of ctx interrupts no command
	defer f.feed.close(rest)
	m.unsure.keys = map[changedKey]struct{}{}
	if err := m.retry(ctx, func() error { return f.compare(ctx) }); err != nil {
		return err
	}
	m.reached, f.deleted = true, m.p.Deleted
	trouble := alarm{p: m.p, evictions: evictions, told: map[string]bool{}}
	trouble.ring(rest)
	written := m.from.Name()
	if m.from.Match != nil || m.from.Database != nil {
		written = "these keys at " + written
	}
	fmt.Fprintf(m.p.log, "%s, and the changes are followed: when no program writes to %s any more, press Ctrl-C\n", trouble.verdict(), written)
	pause := renewEvery
	for ended := false; !ended; {
		select {
		case <-ctx.Done():
			ended = true
			f.feed.catchUp() // otherwise the messages of earlier writes would arrive during the last comparison
		case <-time.After(pause):
		}
		begin := time.Now()
		if err := f.renew(rest); err != nil {
			return err
		}
		trouble.ring(rest)
		pause = max(renewEvery, time.Since(begin)) // a large key that always changes must not keep both servers busy
	}
	defer func() {
		if err == nil {
			evictions.conclude(rest, m.p)
			return
		}
		evictions.report(rest, m.p) // keys that the target evicts look like changes of the source
		err = errors.Join(errors.Join(m.p.lacking...), err)
	}()
	return m.retry(rest, func() error { return f.finish(rest) })
}

// compare makes sure that the feed watches the present masters, and then copies all keys that differ.
func (f *follower) compare(ctx context.Context) error {
	masters, err := f.look(ctx)
	if err != nil {
		return err
	}
	if err := f.feed.attach(ctx, masters); err != nil {
		return err
	}
	begin := time.Now()
	err = f.run(ctx)
	f.pollAt = time.Now().Add(max(checkEvery, pollPause*time.Since(begin)))
	return err
}

// complete reports whether the feed has had the notifications of all masters since the latest comparison began.
func (f *follower) complete(ctx context.Context) (bool, error) {
	f.checkAt = time.Now().Add(checkEvery)
	masters, err := f.look(ctx)
	if err != nil {
		return false, err
	}
	return f.feed.covers(ctx, masters)
}

// renew copies the keys that have changed, or all keys that differ if it does not know or an error has interrupted it.
func (f *follower) renew(ctx context.Context) error {
	done, err := f.renewKnown(ctx)
	if target.MayPass(err) {
		err = f.pause(ctx, err)
	}
	if done || err != nil {
		return err
	}
	return f.retry(ctx, func() error { return f.compare(ctx) })
}

// renewKnown copies the keys that the feed names. It returns false if others may have changed.
func (f *follower) renewKnown(ctx context.Context) (done bool, err error) {
	keys, all := f.feed.take()
	if all || !f.feed.reliable() && time.Now().After(f.pollAt) {
		return false, nil
	}
	if time.Now().After(f.checkAt) {
		if complete, err := f.complete(ctx); !complete {
			return false, err
		}
	}
	for database, names := range keys {
		lacking := f.to.lacks(ctx, database)
		for _, name := range names {
			if delete(f.unsure.keys, changedKey{database, name}); lacking != nil {
				f.unsure.add(database, name)
			}
		}
		if lacking != nil {
			f.p.lack(lacking)
			continue
		}
		d := f.differ(database)
		for some := range slices.Chunk(names, renewAtOnce) {
			if err := d.Renew(ctx, some); err != nil {
				return false, err
			}
		}
		f.followed += int64(len(names))
	}
	f.p.show(fmt.Sprintf("following %s: %s copied", f.from.Name(), plural(f.followed, "change")))
	return true, nil
}
