package archive

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
)

// maxBackupPause bounds the pause after a failed backup, which begins with retryPause and doubles.
const maxBackupPause = 10 * time.Minute

// checkEvery is the interval at which a follower makes sure that its backup is still there.
const checkEvery = 10 * time.Minute

// backups takes the backups of a follower on a goroutine of its own, because the feed must be read meanwhile.
type backups struct {
	FollowOptions
	archive *Archive
	watch   *watch

	due    time.Time
	pause  time.Duration // after the latest failure
	failed bool
	fatal  error // ends the follower

	base    *backup.Backup // leads to the latest changes, or is nil
	checked time.Time

	// These are set while a backup runs. It counts if its cut lies in the present chain.
	cuts   chan string
	ended  chan outcome
	counts bool
}

// outcome is the end of a backup. taken is nil after a failure.
type outcome struct {
	taken *backup.Backup
	err   error
}

// tend notes the end of a backup, and begins one that is due. following tells whether there is a chain.
func (b *backups) tend(ctx context.Context, node client.Login, following bool) {
	if !following && len(b.cuts) > 0 {
		return
	}
	select {
	case o := <-b.ended:
		b.noteEnd(o.taken)
		if errors.Is(o.err, bucket.ErrCredentials) {
			b.fatal = o.err
			return
		}
	default:
	}
	if b.ended == nil && b.base != nil && time.Since(b.checked) >= checkEvery {
		b.checkBase(ctx)
	}
	if b.ended == nil && !time.Now().Before(b.due) {
		cuts, ended := make(chan string, 1), make(chan outcome, 1)
		b.cuts, b.ended, b.counts = cuts, ended, following
		first := b.pause == 0
		go func() { ended <- b.take(ctx, node, cuts, first) }()
	}
}

func (b *backups) noteEnd(taken *backup.Backup) {
	b.cuts, b.ended = nil, nil
	switch {
	case taken == nil:
		b.pause = min(max(2*b.pause, retryPause), maxBackupPause)
		b.due, b.failed = time.Now().Add(b.pause), true
	case b.counts:
		b.due, b.pause = taken.Time.Add(b.Every), 0
		b.noteBase(taken)
	}
}

// noteBase notes the backup that leads to the latest changes, or that there is none.
func (b *backups) noteBase(base *backup.Backup) {
	b.base, b.checked = base, time.Now()
	b.watch.setBased(base != nil)
}

// checkBase makes a backup due if a rule of the storage or a cleaning job has taken the latest one away. Changes alone restore nothing.
func (b *backups) checkBase(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	b.checked = time.Now()
	latest, err := backup.Latest(ctx, b.archive.bucket, b.base.Cluster, 1)
	if err != nil || len(latest) > 0 && latest[0].Name >= b.base.Name { // the writes report a storage that fails
		return
	}
	fmt.Fprintf(b.Log, "quord: %s is gone or in cold storage, so a new backup is taken\n", b.base.Path())
	b.noteBase(nil)
	b.due = time.Time{}
}

// noteGap makes a backup due. One that is running ends first: it is of use by itself, and the next one may be just as slow.
func (b *backups) noteGap() {
	b.takeCut()
	b.due, b.counts = time.Time{}, false
}

// takeCut returns the cursor of a new cut, or "". The caller begins a chain there.
func (b *backups) takeCut() (cursor string) {
	select {
	case cursor = <-b.cuts:
		b.counts = true
	default:
	}
	return cursor
}

// takeFailure reports whether a backup has failed since the last call.
func (b *backups) takeFailure() (failed bool) {
	failed, b.failed = b.failed, false
	return failed
}

// wait waits for the end of a backup whose context has ended.
func (b *backups) wait() {
	if b.ended != nil {
		<-b.ended
	}
}

// take takes a backup and deletes what is needless then. first tells that the one before has not failed.
func (b *backups) take(ctx context.Context, node client.Login, cuts chan<- string, first bool) outcome {
	o := backup.TakeOptions{To: b.To, Version: b.Version, Progress: b.Progress}
	o.AtCut = func(cursor string) {
		select {
		case cuts <- cursor:
		default: // it has begun again, and the earlier cursor leads there too
		}
	}
	taken, err := backup.Take(ctx, node, b.archive.bucket, o)
	deleted := 0
	if taken != nil && b.Keep > 0 {
		var unpruned error
		deleted, unpruned = taken.Prune(ctx, b.Keep, b.Log)
		err = errors.Join(err, unpruned, b.archive.prune(ctx))
	}
	switch {
	case ctx.Err() != nil, errors.Is(err, backup.ErrNoCursor) && first: // history was just switched on
	case errors.Is(err, bucket.ErrCredentials): // the follower ends with it
	case taken == nil:
		fmt.Fprintf(b.Log, "quord: a backup has failed, and is tried again: %v\n", err)
	case err != nil:
		fmt.Fprintf(b.Log, "quord: %v\n", err)
	}
	if taken != nil {
		b.Taken(taken, deleted)
	}
	return outcome{taken, err}
}

// prune deletes the files that no backup needs, the earliest first.
func (a *Archive) prune(ctx context.Context) error {
	var doubts strings.Builder
	s, err := a.survey(ctx, &doubts)
	if err != nil || len(s.bases) == 0 {
		return err
	}
	for doubt := range strings.Lines(doubts.String()) {
		if strings.Contains(doubt, "Z"+strings.TrimPrefix(a.folder, "changes")) { // a backup of this cluster, which may need them
			return fmt.Errorf("earlier changes are not deleted, because %s", strings.TrimSpace(strings.TrimPrefix(doubt, "quord:")))
		}
	}
	needed, ofRun, err := s.firstNeeded(ctx)
	if err != nil {
		return err
	}
	isNeedless := func(f file, unfinished bool) bool {
		return f.number < needed && (f.number < ofRun[f.run] || unfinished && f.until < s.bases[len(s.bases)-1].earliest)
	}
	folders, err := a.folders(ctx, 0)
	for i := 0; i < len(folders) && err == nil && folders[i] <= folderOf(needed); i++ {
		err = a.pruneFolder(ctx, folders[i], isNeedless)
	}
	return errors.Join(err, a.pruneIndexes(ctx, needed))
}

// firstNeeded returns the number of the first file that a backup may need. The last file always stays, because the next one continues it.
// Another follower may have later changes under lower numbers, so each run also has a number of its own.
func (s *survey) firstNeeded(ctx context.Context) (needed int64, ofRun map[uint32]int64, err error) {
	chains, first, err := s.needed(ctx)
	if err != nil || len(s.chains) == 0 {
		return 0, nil, err
	}
	if len(chains) == 0 { // no file has the history of a backup yet
		chains, first = s.chains[:1], 0
	}
	needed, ofRun = chains[len(chains)-1].files[max(first, 0)].number, map[uint32]int64{}
	for _, run := range byRun(s.files) {
		inChain := func(f file) bool { return slices.ContainsFunc(chains, func(c chain) bool { return c.has(f) }) }
		if ofRun[run[0].run] = needed; run[0].number >= needed || slices.ContainsFunc(run, inChain) {
			continue
		}
		switch own, err := s.firstOfRun(ctx, run); {
		case err == nil:
			ofRun[run[0].run] = own
		case !isLost(err):
			return 0, nil, err
		}
	}
	return needed, ofRun, nil
}

// firstOfRun returns the number of the first file of a run that a backup may need.
func (s *survey) firstOfRun(ctx context.Context, run []file) (int64, error) {
	last, err := s.load(ctx, run[len(run)-1], onlyHeader)
	if err != nil {
		return 0, err
	}
	for _, b := range slices.Backward(s.bases) {
		if b.cursor.History != last.to.History {
			continue
		}
		if has(&b.cursor, &last.to) {
			return last.number + 1, nil
		}
		i, err := s.start(ctx, run, &b)
		return run[max(i, 0)].number, err
	}
	if !slices.Contains(s.former, last.to.History) && last.until > s.chains[0].last().until { // its first backup may be under way
		return 0, nil
	}
	return last.number + 1, nil
}

// pruneFolder deletes the needless files of a folder.
func (a *Archive) pruneFolder(ctx context.Context, folder string, isNeedless func(f file, unfinished bool) bool) error {
	names, err := a.names(ctx, folder)
	if err != nil {
		return err
	}
	for _, err := range ahead(ctx, len(names), func(ctx context.Context, i int) (_ struct{}, err error) {
		name, unfinished := strings.CutSuffix(names[i], bucket.Unfinished)
		if f, ok := parseName(name); ok && isNeedless(f, unfinished) {
			err = a.bucket.Delete(ctx, path.Join(a.folder, folder, names[i]))
		}
		return
	}) {
		if err != nil {
			return fmt.Errorf("delete earlier changes in %s: %w", a.Path(), err)
		}
	}
	return nil
}
