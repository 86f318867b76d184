package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/keycopy"
)

// Programs cannot write during the last comparison. So it covers only what the source does not announce: the unsure keys, the libraries,
// the indexes and the number of keys. It covers all keys if a notification may have been lost.

// quietFor is the shortest time at the end in which no program may write to the source.
const quietFor = time.Second

// unsure holds the keys that may differ although all notifications have arrived: those of keycopy.Differ.Unsure and of modules.go,
// and the refused ones.
type unsure struct {
	keys    map[changedKey]struct{} // nil unless changes are followed
	tooMany bool                    // for maxChanged
}

func (u *unsure) add(database int, name string) {
	if u.tooMany = u.tooMany || len(u.keys) >= maxChanged; u.keys != nil && !u.tooMany {
		u.keys[changedKey{database, name}] = struct{}{}
	}
}

// take returns the keys by database, and forgets them. A comparison adds those again that are still unsure.
func (u *unsure) take() map[int][]string {
	names := map[int][]string{}
	for k := range u.keys {
		names[k.database] = append(names[k.database], k.name)
	}
	clear(u.keys)
	u.tooMany = false
	return names
}

// finish compares for the last time. It returns an error unless the source has stayed the same meanwhile. The Progress then counts
// all keys of the source as copied.
func (f *follower) finish(ctx context.Context) error {
	quiet := time.After(quietFor)
	keys, doubt, err := f.compareKnown(ctx)
	again := f.compareUnsure
	if err == nil && doubt != "" {
		fmt.Fprintf(f.p.log, "comparing all keys, because %s\n", doubt)
		again, err = f.run, f.compare(ctx)
	}
	if err != nil {
		return err
	}
	<-quiet
	if err := again(ctx); err != nil { // only a second comparison shows the writes without a notification
		return err
	}
	// Keys go on expiring. A reliable feed tells these deletions from those of a program.
	differs := f.p.Copied() > f.p.expiring || f.p.Libraries+f.p.Indexes > 0 || f.p.Deleted > 0 && !f.feed.reliable()
	f.feed.catchUp()
	complete, err := f.complete(ctx)
	switch {
	case err != nil:
		return err
	case differs || f.feed.written():
		return f.stillWritten()
	case !complete:
		return fmt.Errorf("%w during the last comparison with %s", deployment.ErrChanged, f.from.Name())
	case doubt == "":
		f.p.Keys = keys
	}
	f.p.Same, f.p.Deleted, f.p.Libraries, f.p.Indexes = 0, f.deleted, int64(len(f.libraries)), int64(max(f.indexes, 0))
	return f.conclude(ctx, f.feed.masters())
}

func (f *follower) stillWritten() error {
	return fmt.Errorf("%s has changed during the last comparison: stop the programs that write there, and repeat the import with --replace", f.from.Name())
}

// compareKnown compares what the source does not announce, and returns the number of its keys. doubt is the reason why that is not
// enough, or "".
func (f *follower) compareKnown(ctx context.Context) (keys int64, doubt string, err error) {
	const missed = "a change may have come without a notification"
	repeated := f.finishing
	f.finishing = true
	switch complete, err := f.complete(ctx); {
	case err != nil:
		return 0, "", err
	case !f.feed.exact():
		return 0, f.from.Name() + " does not tell of all its changes", nil
	case f.from.Match != nil:
		return 0, f.from.Name() + " does not count the keys that match a pattern", nil
	case !complete || repeated:
		return 0, missed, nil
	}
	if err := f.compareUnsure(ctx); errors.Is(err, errTooUnsure) {
		return 0, err.Error(), nil
	} else if err != nil {
		return 0, "", err
	}
	// Keys may expire meanwhile, so the number of copies lies between two numbers of the source.
	before, err := f.from.count(ctx)
	if err != nil {
		return 0, "", err
	}
	f.feed.catchUp()
	if f.feed.written() {
		return 0, "", f.stillWritten()
	}
	if done, err := f.renewKnown(ctx); !done {
		return 0, missed, err
	}
	after, err := f.from.count(ctx)
	if err != nil {
		return 0, "", err
	}
	copies, err := f.countCopies(ctx)
	if err != nil {
		return 0, "", err
	}
	if keys = copies + f.p.Refused; keys < after.all || keys > before.all {
		return 0, fmt.Sprintf("%s has %s, and %d were copied", f.from.Name(), plural(after.all, "key"), copies), nil
	}
	present, err := f.to.count(ctx, after.databases)
	if errors.As(err, new(client.ReplyError)) { // it may answer the next time
		err = nil
	}
	if err == nil && present+f.p.Refused < after.lasting {
		doubt = f.to.Name() + " has fewer keys than were copied"
	}
	return keys, doubt, err
}

// countCopies returns the number of keys that were copied from the chosen databases, and not deleted since.
func (f *follower) countCopies(ctx context.Context) (int64, error) {
	libraries, err := f.copied.Contains(ctx, libraryDatabase, f.libraries)
	if err != nil {
		return 0, err
	}
	n, err := f.copied.Len(ctx)
	return n - int64(len(libraries)) - f.otherCopies, err
}

var errTooUnsure = fmt.Errorf("more than %d keys may change without a notification", maxChanged)

// compareUnsure copies the unsure keys, the libraries and the indexes that differ.
func (f *follower) compareUnsure(ctx context.Context) error {
	c, err := f.from.count(ctx)
	if err == nil {
		err = f.feed.silentKeys(ctx, c.databases, func(database int, name string) { f.unsure.add(database, f.from.Rename(name)) })
	}
	if err != nil {
		return err
	}
	if f.unsure.tooMany {
		return errTooUnsure
	}
	f.p.reset()
	f.p.total = int64(len(f.unsure.keys))
	names := f.unsure.take()
	for _, database := range slices.Sorted(maps.Keys(names)) {
		d, r := f.differ(database), sourceReader(f.from.renamed(database), database, f.p)
		r.Names = func(_ context.Context, yield func([]string) error) error {
			for some := range slices.Chunk(names[database], renewAtOnce) {
				if err := yield(some); err != nil {
					return err
				}
			}
			return nil
		}
		err := r.Each(ctx, func(k *keycopy.Key) error {
			f.p.count(k)
			return f.add(ctx, d, k)
		})
		if err == nil {
			err = d.Flush(ctx)
		}
		if err != nil {
			return err
		}
	}
	return f.copyDefinitions(ctx)
}
