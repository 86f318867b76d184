package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/redis/history"
)

// A week has 604,800 files, whose names take 605 requests. So a standby lists them once, and afterwards only the places where the archive can grow.

const (
	// lookBack is how many numbers a new run may begin behind the files that a reader has seen. Twice as many names fit one request.
	lookBack = 450
	// endsWith looks at this many of the latest runs and backups.
	recentRuns, recentBackups = 8, 4
)

// sightings is what an Archive remembers of its listings.
type sightings struct {
	tips map[uint32]file // the last file of each run
	next int64           // above all numbers
	// settled is a number below which no unknown run begins, unless it follows one of tips.
	settled int64
	// grown is the time at which the latest new file was seen.
	grown time.Time
	// folders is the number of folders in the latest listing of all files.
	folders int
}

// note notes files, and reports whether one is new.
func (s *sightings) note(files []file) (news bool) {
	if s.tips == nil {
		s.tips = map[uint32]file{}
	}
	for _, f := range files {
		if tip, known := s.tips[f.run]; !known || f.number > tip.number {
			s.tips[f.run], s.next, news = f, max(s.next, f.number+1), true
		}
	}
	if news {
		s.grown = time.Now()
	}
	return news
}

// filesAmong returns the files from a number on that some names or paths stand for, in ascending order.
func filesAmong(names []string, first int64) (all []file) {
	for _, name := range names {
		if f, ok := parseName(path.Base(name)); ok && f.number >= first {
			all = append(all, f)
		}
	}
	slices.SortFunc(all, compareFiles)
	return all
}

// names lists a folder, which need not exist.
func (a *Archive) names(ctx context.Context, folder string) ([]string, error) {
	folder = path.Join(a.folder, folder)
	names, err := a.bucket.List(ctx, folder)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list %s: %w", a.bucket.Path(folder), err)
	}
	return names, nil
}

// folders returns the folders that may have files from a number on.
func (a *Archive) folders(ctx context.Context, first int64) ([]string, error) {
	folders, err := a.names(ctx, "")
	return slices.DeleteFunc(folders, func(name string) bool {
		n, _ := strconv.ParseInt(name, 10, 64) // folderName rejects a name that is no number
		return !folderName.MatchString(name) || n < first/perFolder
	}), err
}

// list returns the files from a number on, in ascending order. It lists each of their folders.
func (a *Archive) list(ctx context.Context, first int64) (all []file, err error) {
	folders, err := a.folders(ctx, first)
	if err != nil {
		return nil, err
	}
	for names, err := range ahead(ctx, len(folders), func(ctx context.Context, i int) ([]string, error) { return a.names(ctx, folders[i]) }) {
		if err != nil {
			return nil, err
		}
		all = append(all, filesAmong(names, first)...)
	}
	slices.SortFunc(all, compareFiles)
	if first == 0 {
		a.seen = sightings{folders: len(folders)}
		a.seen.note(all)
		a.seen.settled = max(a.seen.next-lookBack, 0)
	}
	return all, nil
}

// listEnd is like list, with one request for up to a thousand files.
func (a *Archive) listEnd(ctx context.Context, first int64) (files []file, err error) {
	names, err := a.bucket.ListAfter(ctx, a.folder, fmt.Sprintf("%s/%09d", folderOf(first), first))
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		files, err = a.list(ctx, first)
	case err != nil:
		err = fmt.Errorf("list %s: %w", a.Path(), err)
	default:
		files = filesAmong(names, first)
	}
	a.seen.note(files)
	return files, err
}

// after is listEnd for a reader that follows the archive. Now and then its request begins earlier, and finds the runs of other followers.
func (a *Archive) after(ctx context.Context, first int64) ([]file, error) {
	settled := max(first-lookBack, 0)
	if settled < a.seen.settled+lookBack {
		a.seen.settled = min(a.seen.settled, settled)
		return a.listEnd(ctx, first)
	}
	files, err := a.listEnd(ctx, a.seen.settled)
	if err == nil {
		a.seen.settled = settled
	}
	return slices.DeleteFunc(files, func(f file) bool { return f.number < first }), err
}

// endsWith reports whether neither a backup nor another follower has come further than a backup and a file after it. Its requests do not
// grow with the archive. In any doubt it returns false, and only a Plan tells.
func (a *Archive) endsWith(ctx context.Context, b *base, last *loaded) bool {
	if last == nil || !a.backupsEndWith(ctx, b, last) {
		return false
	}
	if _, err := a.listEnd(ctx, a.seen.settled); err != nil {
		return false
	}
	tips := slices.SortedFunc(maps.Values(a.seen.tips), func(f, g file) int { return cmp.Compare(g.until, f.until) })
	tips = slices.DeleteFunc(tips, func(f file) bool { return f.run == last.run })
	for _, tip := range tips[:min(len(tips), recentRuns)] {
		if tip.number+1 < a.seen.settled {
			names, err := a.names(ctx, folderOf(tip.number+1))
			if err != nil || a.seen.note(filesAmong(names, 0)) {
				return false
			}
		}
		if !a.isBehind(ctx, tip, b, last) {
			return false
		}
	}
	return true
}

// backupsEndWith is endsWith for the backups.
func (a *Archive) backupsEndWith(ctx context.Context, b *base, last *loaded) bool {
	latest, err := backup.Latest(ctx, a.bucket, b.Cluster, recentBackups)
	return err == nil && len(latest) > 0 && !slices.ContainsFunc(latest, func(other *backup.Backup) bool {
		o := baseOf(other)
		if o.cursor.History != b.cursor.History {
			return o.earliest > b.earliest
		}
		return o.Name != b.Name && has(&o.cursor, &last.to)
	})
}

// isBehind is endsWith for the last file of another run.
func (a *Archive) isBehind(ctx context.Context, tip file, b *base, last *loaded) bool {
	switch l, err := a.load(ctx, tip, onlyHeader); {
	case err != nil: // --keep may have deleted it
		return isLost(err) && tip.until < last.until-setBack
	case l.to.History != last.to.History:
		return tip.until <= b.earliest
	default:
		lacked := func(p history.Position) bool { return !b.cursor.Has(p) && !last.to.Has(p) }
		return tip.until <= last.until+overtaken && !slices.ContainsFunc(l.to.Tablets, lacked)
	}
}
