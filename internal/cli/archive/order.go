package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/redis/history"
)

// Clocks may have been wrong, so cursors order files and backups. Times decide only between equal data, and between two histories, because a
// recovery sets logs back. A backup's cursor also counts entries that change nothing: one that covers a file may be earlier or later than it.

// has reports whether every transaction that begins before other begins before c, too.
func has(c, other *history.Cursor) bool {
	return c.History == other.History && !slices.ContainsFunc(other.Tablets, func(p history.Position) bool { return !c.Has(p) })
}

// covers reports whether a cursor is at or behind a whole one in all tablets.
func covers(c, other *history.Cursor) bool { return other.Whole() && has(c, other) }

// compareLogs orders cursors by the entries before them. Of two different ones, one that has the other is the greater.
func compareLogs(a, b *history.Cursor) int {
	entries := func(c *history.Cursor) (n uint64) {
		for _, p := range c.Tablets {
			n += p.Index
		}
		return n
	}
	return cmp.Compare(entries(a), entries(b))
}

// sortBases sorts the backups of each history by their cursors, the latest first. The histories keep their places.
func sortBases(bases []base) {
	places := map[history.ID][]int{}
	for i, b := range bases {
		places[b.cursor.History] = append(places[b.cursor.History], i)
	}
	delete(places, 0) // a recovery may lie between backups without history
	for _, at := range places {
		var some []base
		for _, i := range at {
			some = append(some, bases[i])
		}
		slices.SortStableFunc(some, func(a, b base) int { return compareLogs(&b.cursor, &a.cursor) })
		for n, i := range at {
			bases[i] = some[n]
		}
	}
}

// end is the end of a file or a backup.
type end struct {
	path   string
	cursor *history.Cursor
	time   int64
}

func (a *Archive) endOf(l *loaded) end {
	return end{a.bucket.Path(l.in(a.folder)), &l.to, l.until}
}

// order compares ends, and notes what it cannot be sure of.
type order struct {
	former []history.ID // of the chains before the latest one
	doubts []string
}

func (o *order) doubt(format string, args ...any) {
	o.doubts = append(o.doubts, fmt.Sprintf(format, args...))
}

// isLater reports whether an end lies after the latest one so far.
func (o *order) isLater(e, latest end) bool {
	byLogs, byTime := compareLogs(e.cursor, latest.cursor), cmp.Compare(e.time, latest.time)
	if e.cursor.History == latest.cursor.History {
		return cmp.Or(byLogs, byTime) > 0
	}
	former := slices.Contains(o.former, e.cursor.History)
	if former && byLogs > 0 && byTime > 0 || !former && byLogs*byTime < 0 {
		o.doubt("it is not certain whether %s or %s is later: history began anew between them, and a clock was wrong or the cluster was recovered", e.path, latest.path)
	}
	return !former && byTime > 0
}

// tip loads the header of the last whole file, or of the last one if none is whole.
func (a *Archive) tip(ctx context.Context, files []file) (*loaded, error) {
	if w := whole(files); len(w) > 0 {
		files = w
	}
	return a.load(ctx, files[len(files)-1], onlyHeader)
}

// byRun divides sorted files by their runs, in the order of their first files.
func byRun(files []file) (runs [][]file) {
	places := map[uint32]int{}
	for _, f := range files {
		i, known := places[f.run]
		if !known {
			i, places[f.run], runs = len(runs), len(runs), append(runs, nil)
		}
		runs[i] = append(runs[i], f)
	}
	return runs
}

// head returns the last file of the branch that has come furthest. all holds the chains of the highest number, but each follower counts for
// itself. If their last file is lost, it stays the head, so that nobody overlooks that.
func (a *Archive) head(ctx context.Context, o *order, all []chain, files []file) (file, error) {
	head := all[0].last()
	var branches [][]file
	for _, c := range all[1:] {
		branches = append(branches, c.files)
	}
	for _, run := range byRun(files) {
		if !slices.ContainsFunc(all, func(c chain) bool { return c.has(run[len(run)-1]) }) {
			branches = append(branches, run)
		}
	}
	if len(branches) == 0 {
		return head, nil
	}
	l, err := a.tip(ctx, all[0].files)
	if err != nil {
		return head, unless(isLost(err), err)
	}
	latest := a.endOf(l)
	ends := []end{latest}
	for i, branch := range branches {
		l, err := a.tip(ctx, branch)
		isChain := i < len(all)-1
		switch {
		case errors.Is(err, bucket.ErrCold) && branch[len(branch)-1].until < latest.time: // the storage confirms that it is old
		case isLost(err) && !isChain:
			o.doubt("another follower may have come further: %v", err)
		case isLost(err):
		case err != nil:
			return head, err
		default:
			if isChain && l.to.History != latest.cursor.History {
				o.former = append(o.former, l.to.History)
			}
			if ends = append(ends, a.endOf(l)); o.isLater(a.endOf(l), latest) {
				head, latest = branch[len(branch)-1], a.endOf(l)
			}
		}
	}
	for _, e := range ends {
		if e.cursor.History == latest.cursor.History && !has(latest.cursor, e.cursor) {
			o.doubt("%s of another follower may have changes that %s lacks", e.path, latest.path)
		}
	}
	return head, nil
}

// isAfter reports whether a backup has a transaction that follows a file, and does not have the time except.
func (s *survey) isAfter(ctx context.Context, b *base, p place, except int64) (bool, error) {
	files := s.chains[p.chain].files[p.file:]
	l, err := s.load(ctx, files[0], onlyHeader)
	if err != nil || l.to.History != b.cursor.History {
		return false, unless(isLost(err), err) // the replay reports it
	}
	// Only the next change of a tablet in which the backup is ahead tells whether that is more than the entry of its cut.
	for at, n := l.to, p.chain; !has(&at, &b.cursor); {
		i, err := s.bisect(ctx, files, func(l *loaded) bool {
			return l.to.History != at.History || slices.ContainsFunc(l.to.Tablets, func(t history.Position) bool {
				own, found := b.cursor.Find(t.Tablet)
				return found && !at.Has(t) && !at.Has(b.cursor.Tablets[own])
			})
		})
		if err != nil || i == len(files) && n == 0 {
			return false, err
		}
		if i == len(files) {
			n--
			files = s.chains[n].files
			continue
		}
		if l, err = s.load(ctx, files[i], ifUnlocked); err != nil || l.to.History != at.History {
			return false, err
		}
		afterGap := l.Previous == "" && has(&b.cursor, &l.from)
		if afterGap || slices.ContainsFunc(l.transactions, func(t history.Transaction) bool { return t.Time != except && b.cursor.Has(t.Position) }) {
			return true, nil
		}
		at, files = l.to, files[i+1:]
	}
	return false, nil
}

// mayFollow reports whether only its time tells that a backup was not taken after the end of a chain: it has all changes of the chain, and
// further entries. These may be just its cut, or writes that no file has.
func (a *Archive) mayFollow(ctx context.Context, b *base, files []file) (bool, error) {
	for i, step := len(files)-1, 1; i >= 0; i -= step {
		l, err := a.load(ctx, files[i], onlyHeader)
		if errors.Is(err, bucket.ErrCold) { // whole days may be there
			step = max(min(2*step, i), 1)
		}
		if !isLost(err) {
			return err == nil && has(&b.cursor, &l.to) && !has(&l.to, &b.cursor), err
		}
	}
	return false, nil // the replay reports it
}

// bisect returns the index of the first file whose header passes a test that all later ones pass too, or the number of files. A lost file
// counts as the one before it.
func (a *Archive) bisect(ctx context.Context, files []file, passes func(*loaded) bool) (int, error) {
	low, high := 0, len(files)
	for low < high {
		i := (low + high) / 2
		l, err := a.load(ctx, files[i], onlyHeader)
		for step := 1; isLost(err) && i > low; l, err = a.load(ctx, files[i], onlyHeader) { // the caller may not need it
			i = max(i-step, low)
			if errors.Is(err, bucket.ErrCold) { // whole days may be there
				step *= 2
			}
		}
		switch {
		case err != nil && !isLost(err):
			return 0, err
		case err == nil && passes(l):
			high = i
		case err == nil:
			low = i + 1
		default:
			low = (low+high)/2 + 1
		}
	}
	return low, nil
}

// bisectBack is bisect for a file that is likely near the end. It reads none that lies more than twice as far back.
func (a *Archive) bisectBack(ctx context.Context, files []file, passes func(*loaded) bool) (int, error) {
	low, high := 0, len(files)
	for back := 1; back <= len(files) && low == 0; back *= 2 {
		i := len(files) - back
		switch l, err := a.load(ctx, files[i], onlyHeader); {
		case isLost(err):
		case err != nil:
			return 0, err
		case passes(l):
			high = i
		default:
			low = i + 1
		}
	}
	i, err := a.bisect(ctx, files[low:high], passes)
	return low + i, err
}
