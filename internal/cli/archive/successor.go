package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
)

// A recovered or rebuilt cluster has a new id, so its follower begins another archive, and the old one falls silent. A standby does not
// change to that successor by itself: the new cluster may be empty or lack writes, and then the standby has their only live copy.

const (
	// askEvery is the interval at which a standby looks for a successor while its archive is silent.
	askEvery = 10 * time.Second
	// overlap is how long before the end of an archive its successor may have begun. An older one is that of a neighbour.
	overlap = time.Hour
	// maxLag is the age of its moment at which a standby warns.
	maxLag = 30 * time.Second
)

// errSucceeded ends a standby whose source seems to go on in another archive.
var errSucceeded = errors.New("another cluster has begun an archive, as after `quord recover` or a rebuild of the source")

// lookout notices that the archive of a standby falls behind, or has a successor.
type lookout struct {
	archive *Archive
	target  string   // the id of the standby's cluster, which may have an archive in the same place
	known   []string // the folders at the start, among which the user has chosen
	lag     trouble

	time         int64     // the standby's moment
	moved, asked time.Time // when that has last changed, and when the place was last listed
}

// newLookout warns of the successors that exist already.
func newLookout(ctx context.Context, p *Plan, target string, log io.Writer) (*lookout, error) {
	l := &lookout{archive: p.archive, target: target, lag: trouble{log: log}}
	later, err := l.begunSince(ctx, p.Time)
	for _, folder := range later {
		fmt.Fprintf(log, "quord: warning: %s begins after the end of this archive: if the source was recovered or rebuilt, follow that one\n", l.archive.bucket.Path(folder))
	}
	if err == nil {
		l.known, err = l.begunSince(ctx, time.Time{})
	}
	return l, err
}

// watch takes the moment of the standby after each look for files. It returns an error that wraps errSucceeded, or nil.
func (l *lookout) watch(ctx context.Context, at int64) error {
	l.note(at)
	if max(time.Since(l.moved), time.Since(time.UnixMilli(at))) > maxLag {
		l.lag.note(fmt.Errorf("the standby has no changes after %s: `quord backup --follow` lags or has ended, or a clock is wrong", show(at)))
	} else {
		l.lag.end("the standby has caught up")
	}
	if time.Since(l.moved) <= stale || time.Since(l.asked) < askEvery {
		return nil
	}
	_ = client.Pause(ctx, pollEvery) // a standby makes one listing in this time; the caller notices the end of ctx
	if err := l.check(ctx, at); errors.Is(err, errSucceeded) {
		return err
	}
	return nil // the next look for files reports a failure of the storage
}

func (l *lookout) note(at int64) {
	if at != l.time {
		l.time, l.moved = at, time.Now()
	}
}

// check returns an error if a successor has appeared since the start of the standby, whose moment is at.
func (l *lookout) check(ctx context.Context, at int64) error {
	l.note(at)
	l.asked = time.Now()
	since := time.UnixMilli(at)
	if time.Since(l.moved) > stale {
		since = since.Add(-overlap)
	}
	later, err := l.begunSince(ctx, since)
	if len(later) == 0 {
		return err
	}
	return fmt.Errorf("%s ends at %s, and %w\nif that cluster has the data that you want, follow %s with --replace --delete-surplus",
		l.archive.Path(), show(at), errSucceeded, l.archive.bucket.Path(later[0]))
}

// begunSince returns the unknown archives of other clusters that have no backup before a time.
func (l *lookout) begunSince(ctx context.Context, since time.Time) (folders []string, err error) {
	names, err := l.archive.bucket.List(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("look for other archives in %s: %w", l.archive.bucket.Path(""), err)
	}
	excluded := map[string]bool{l.archive.folder: true, archiveOf(l.target): true}
	for _, name := range names {
		if backup.IsBefore(name, since) {
			excluded[archiveOf(backup.ClusterOf(name))] = true
		}
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return !archiveName.MatchString(name) || excluded[name] || slices.Contains(l.known, name)
	}), nil
}
