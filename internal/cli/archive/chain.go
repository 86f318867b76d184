package archive

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sort"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/moment"
	"github.com/quorddb/quord/internal/redis/history"
)

// chain holds files that follow each other, as far as their names tell.
type chain struct {
	files []file
	// broken names the damaged or missing file before the first one. It is nil if the chain begins there.
	broken error
}

func (c *chain) last() file { return c.files[len(c.files)-1] }

func (c *chain) has(f file) bool {
	_, found := slices.BinarySearchFunc(c.files, f, compareFiles)
	return found
}

// chains divides sorted files into chains, the latest one first. It leaves out the branches that others have overtaken.
func (a *Archive) chains(ctx context.Context, o *order, files []file) ([]chain, error) {
	all, err := a.chainsUpTo(ctx, files)
	if err != nil || len(all) == 0 {
		return all, err
	}
	head, err := a.head(ctx, o, all, files)
	if err != nil || head == all[0].last() {
		return all, err
	}
	return a.chainsUpTo(ctx, files[:slices.Index(files, head)+1])
}

// chainsUpTo is chains for the branch that ends with the last file.
func (a *Archive) chainsUpTo(ctx context.Context, files []file) (all []chain, err error) {
	for len(files) > 0 {
		var c chain
		for f, more := files[len(files)-1], true; more; {
			c.files = append(c.files, f)
			files = files[:sort.Search(len(files), func(i int) bool { return files[i].number >= f.number })]
			if f, more, err = a.previous(ctx, f, files); isLost(err) {
				c.broken = err
			} else if err != nil {
				return nil, err
			}
		}
		slices.Reverse(c.files)
		all = append(all, c)
	}
	return all, nil
}

// previous finds the file before f among those with lower numbers. A run changes with each chain, so only its first file has to be read.
func (a *Archive) previous(ctx context.Context, f file, lower []file) (previous file, found bool, err error) {
	lower = lower[sort.Search(len(lower), func(i int) bool { return lower[i].number >= f.number-1 }):]
	if i := slices.IndexFunc(lower, func(p file) bool { return p.run == f.run }); i >= 0 {
		return lower[i], true, nil
	}
	l, err := a.load(ctx, f, onlyHeader)
	if err != nil || l.Previous == "" {
		return file{}, false, err
	}
	previous, _ = parseName(l.Previous) // a wrong name is reported as an absent file
	if !slices.Contains(lower, previous) {
		return file{}, false, a.problem(previous, bucket.ErrAbsent)
	}
	return previous, true, nil
}

// whole returns the files up to the last one that ends between two transactions.
func whole(files []file) []file {
	for len(files) > 0 && files[len(files)-1].more {
		files = files[:len(files)-1]
	}
	return files
}

// reaching returns the index of the first file that has reached a time for good, or -1. An earlier one may have the time of a wrong clock.
func reaching(files []file, at int64) (first int) {
	first = -1
	for i := len(files) - 1; i >= 0 && files[i].until >= at; i-- {
		first = i
	}
	return first
}

// base is a backup at which a replay can begin.
type base struct {
	*backup.Backup
	cursor history.Cursor // of the history 0 if that was off
	// earliest and time are the lowest and the highest time of a tablet at the cut.
	earliest, time int64
}

func baseOf(b *backup.Backup) base {
	cursor, _ := history.ParseCursor(b.Cursor) // without one, it covers nothing
	s := base{b, cursor, b.Tablets[0].TimeMillis, 0}
	for _, t := range b.Tablets {
		s.earliest, s.time = min(s.earliest, t.TimeMillis), max(s.time, t.TimeMillis)
		if cursor.History == 0 {
			s.cursor.Tablets = append(s.cursor.Tablets, history.Position{Tablet: uint32(t.Slots[0]), Index: uint64(t.Index)})
		}
	}
	return s
}

// start returns the index of a file before which a backup lacks nothing of a chain, or -1. The feed does not pass exactly through a cut, so the
// files from there on have some transactions of the backup, too. The times only choose among the files that the cursors allow.
func (a *Archive) start(ctx context.Context, files []file, b *base) (int, error) {
	i := reaching(files, b.earliest)
	if i < 0 {
		i = len(files) - 1
	}
	for searched := false; i >= 0; i-- {
		l, err := a.load(ctx, files[i], onlyHeader)
		if err != nil || l.from.History != b.cursor.History {
			return -1, err
		}
		if covers(&b.cursor, &l.from) {
			break
		}
		if !searched {
			searched = true
			if i, err = a.bisectBack(ctx, files[:i], func(l *loaded) bool { return !has(&b.cursor, &l.from) }); err != nil {
				return -1, err
			}
		}
	}
	return i, nil
}

// survey is a look at the names in an archive, and at its backups.
type survey struct {
	*Archive
	order
	log    io.Writer
	files  []file  // of all branches
	chains []chain // the latest first
	bases  []base  // the latest first
}

func (s *survey) warn(text string) { fmt.Fprintf(s.log, "quord: warning: %s\n", text) }

func (a *Archive) survey(ctx context.Context, log io.Writer) (*survey, error) {
	backups, err := backup.Whole(ctx, a.bucket, a.keys, log) // first, so that the files reach them
	if err != nil {
		return nil, err
	}
	s := &survey{Archive: a, log: log}
	for _, b := range backups {
		if archiveOf(b.Cluster) == a.folder && (a.pinned == "" || a.pinned == b.Name) {
			s.bases = append(s.bases, baseOf(b))
		}
	}
	sortBases(s.bases)
	if s.files, err = a.list(ctx, 0); err == nil {
		s.chains, err = a.chains(ctx, &s.order, s.files)
	}
	return s, err
}

// Range holds moments that can be restored, in milliseconds since 1970.
type Range struct {
	From  int64 `json:"from_ms"`
	Until int64 `json:"until_ms"`
}

func show(millis int64) string { return moment.Format(time.UnixMilli(millis)) }

func (r Range) String() string { return show(r.From) + " to " + show(r.Until) }

// rangeOf returns the moments of a chain. ok is false if no backup belongs to it.
func (s *survey) rangeOf(ctx context.Context, c *chain) (r Range, ok bool, err error) {
	files := whole(c.files)
	for _, b := range slices.Backward(s.bases) {
		i, err := s.start(ctx, files, &b)
		if err != nil && !isLost(err) {
			return r, false, err
		}
		if i >= 0 && b.time <= files[len(files)-1].until {
			return Range{b.time, files[len(files)-1].until}, true, nil
		}
	}
	return r, false, nil
}

// ranges returns the moments of all chains, the earliest first. It does not know of damage in the files that it has not read.
func (s *survey) ranges(ctx context.Context) (all []Range, err error) {
	for _, c := range slices.Backward(s.chains) {
		r, ok, err := s.rangeOf(ctx, &c)
		if err != nil {
			return nil, err
		}
		if ok {
			all = append(all, r)
		}
	}
	return all, nil
}

// needed returns the chains that the backups need, the latest one first. --keep may be deleting the others. first is the index of the first
// needed file in the earliest one, or -1 if a backup needs files before that chain.
func (s *survey) needed(ctx context.Context) (chains []chain, first int, err error) {
	if len(s.bases) == 0 {
		return s.chains, -1, nil
	}
	for _, b := range s.bases {
		for n, c := range s.chains {
			l, err := s.load(ctx, c.last(), onlyHeader)
			if b.cursor.History == 0 || err == nil && l.to.History != b.cursor.History {
				continue
			}
			i, err := s.start(ctx, c.files, &b)
			if err != nil && !isLost(err) {
				return nil, 0, err
			}
			if n >= len(chains) || n == len(chains)-1 && i < first {
				chains, first = s.chains[:n+1], i
			}
			if i >= 0 {
				break
			}
		}
	}
	return chains, first, nil
}

// holes returns the errors of the lost files between the chains that needed has returned, the earliest first.
func holes(chains []chain, first int) (all []error) {
	for i, c := range slices.Backward(chains) {
		if c.broken != nil && (i < len(chains)-1 || first < 0) {
			all = append(all, c.broken)
		}
	}
	return all
}

// refusal returns the error for a moment that cannot be restored, with those that can.
func (s *survey) refusal(ctx context.Context, why string) error {
	ranges, err := s.ranges(ctx)
	if err != nil {
		return err
	}
	chains, first, err := s.needed(ctx)
	if err != nil {
		return err
	}
	for _, hole := range holes(chains, first) {
		why += "\n" + hole.Error()
	}
	if len(ranges) == 0 {
		return fmt.Errorf("%s\nno moment of %s can be restored: no complete backup belongs to its changes", why, s.Path())
	}
	why += "\nthese moments can be restored:"
	for _, r := range ranges {
		why += "\n  " + r.String()
	}
	return fmt.Errorf("%s", why)
}
