package archive

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/history"
)

// FollowOptions describe the work of Follow.
type FollowOptions struct {
	// Every is the interval of the backups.
	Every time.Duration
	// Keep is the number of backups that stay, with the changes since the earliest one; 0 means all.
	Keep int
	// To encrypts the files unless it is empty.
	To backup.Recipients
	// Version is that of this binary.
	Version string
	// Taken is called for each backup, with the number of earlier ones that were deleted.
	Taken func(b *backup.Backup, deleted int)
	backup.Progress
}

const (
	// block is how long a node waits for a change, and readTimeout how long Follow waits for the node.
	block       = 250 * time.Millisecond
	readTimeout = 15 * time.Second
	// readPause follows a reply with less than fullReply bytes, because each one asks all tablets.
	readPause = 100 * time.Millisecond
	fullReply = 256 << 10
	// retryPause follows a failure, and farewell bounds the work after the end of the context.
	retryPause = time.Second
	farewell   = 10 * time.Second
	// causesEvery is the interval at which Follow tries whether the cluster's format has been raised to one with causes.
	causesEvery = time.Minute
)

var errOtherCluster = errors.New("the node belongs to another cluster now")

// Follow writes the changes of a node's cluster to an archive, and takes backups, until ctx ends. It continues after the last file that is
// there. Once it has begun, it outlasts failures of nodes and of the storage, and ends only if one of them refuses it.
func Follow(ctx context.Context, node client.Login, to bucket.Bucket, o FollowOptions) error {
	for {
		err := follow(ctx, node, to, o)
		if !errors.Is(err, errOtherCluster) {
			return err
		}
		fmt.Fprintf(o.Log, "quord: %v, as after `quord recover`: that gets its own archive\n", err)
	}
}

// follower is the work of Follow for one cluster.
type follower struct {
	FollowOptions
	node    client.Login
	cluster *target.Quord
	files   *writer
	backups *backups
	watch   *watch
	trouble trouble
	changes int64
	// causesDue is the time before which it asks for no causes, because a node has refused them.
	causesDue time.Time
}

func follow(ctx context.Context, node client.Login, to bucket.Bucket, o FollowOptions) error {
	c, err := target.Connect(ctx, node)
	if err != nil {
		return err
	}
	defer c.Close()
	status, err := checkHistory(ctx, c)
	if err != nil {
		return err
	}
	a := &Archive{bucket: to, folder: archiveOf(c.ID())}
	f := &follower{FollowOptions: o, node: node, cluster: c, watch: newWatch(status), trouble: trouble{log: o.Log}}
	f.files = &writer{Archive: a, cluster: c.ID(), to: o.To, log: o.Log, put: f.putter(a)}
	f.backups = &backups{FollowOptions: o, archive: a, watch: f.watch}
	if err := f.resume(ctx); err != nil {
		return err
	}
	// The last file is stored after the end of ctx.
	storing, stopStoring := context.WithCancel(context.WithoutCancel(ctx))
	defer stopStoring()
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { time.AfterFunc(farewell, stopStoring) })
	var watching sync.WaitGroup
	second := c.Another()
	watching.Go(func() { f.watch.run(ctx, second, o.Log) })
	for ctx.Err() == nil && err == nil {
		err = f.step(ctx, storing)
	}
	cancel()
	watching.Wait()
	f.backups.wait()
	if len(f.files.entries) > 0 && !errors.As(err, new(*fileError)) {
		err = errors.Join(err, f.files.flush(storing))
	}
	f.files.awaitIndexes()
	return errors.Join(err, f.files.wait())
}

// resume continues after the last file, if that is intact, and learns when the next backup is due.
func (f *follower) resume(ctx context.Context) error {
	s, err := f.files.survey(ctx, f.Log)
	if err != nil || len(s.chains) == 0 {
		return err
	}
	last := s.chains[0].last()
	f.files.next = file{number: last.number + 1, until: last.until, more: last.more}
	l, err := s.load(ctx, last, onlyHeader)
	if isLost(err) {
		fmt.Fprintf(f.Log, "quord: %v\n", err)
		f.gap("its last file cannot be continued")
		return nil
	}
	if err != nil {
		return err
	}
	f.files.begin(l.To, l.header)
	fmt.Fprintf(f.Log, "quord: %s continues after %s\n", s.Path(), show(last.until))
	p, err := s.begin(ctx, s.chains[0].files, anyBase)
	if p != nil {
		if taken := p.Backup().Time; time.Until(taken) < setBack*time.Millisecond { // otherwise its clock was ahead, and a backup is due
			f.backups.due = taken.Add(f.Every)
		}
		f.backups.noteBase(p.Backup())
	}
	if isLost(err) { // the next backup is taken at once
		return nil
	}
	return err
}

// step reads a reply of the feed, or waits for the cut at which it begins.
func (f *follower) step(ctx, storing context.Context) error {
	f.backups.tend(ctx, f.cluster.Login(), f.files.cursor != "")
	if f.backups.fatal != nil {
		return f.backups.fatal
	}
	if f.files.cursor == "" {
		return f.awaitCut(ctx)
	}
	before := len(f.files.entries)
	switch err := f.read(ctx); {
	case ctx.Err() != nil:
		return nil
	case client.Code(err) == history.Gap:
		if len(f.files.entries) > 0 {
			if err := f.files.flush(storing); err != nil {
				return err
			}
		}
		defer f.gap(err.Error())
		return f.files.wait()
	case err != nil:
		return f.retry(ctx, storing, err)
	}
	f.trouble.end("the changes are read again")
	small := len(f.files.entries)-before < fullReply
	if p := f.watch.takePolicies(); p != nil {
		f.files.entries = p.append(f.files.entries)
	}
	if f.files.isDue(time.Now()) {
		if err := f.files.flush(storing); err != nil {
			return err
		}
		f.Show(fmt.Sprintf("following: %d changes, until %s", f.changes, show(f.files.next.until)))
	}
	if small {
		_ = client.Pause(ctx, readPause) // the caller notices the end of ctx
	}
	return nil
}

// read adds the next reply of the feed to the file.
func (f *follower) read(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	value, err := f.ask(limited)
	if err != nil && limited.Err() != nil {
		return f.cluster.Blame(fmt.Errorf("no node has given any within %v; `quord status` names the tablets without a majority", readTimeout))
	}
	if err != nil {
		return err
	}
	r, err := history.ParseReply(value)
	if err != nil {
		return err
	}
	for _, t := range r.Transactions {
		f.changes += int64(len(t.Commands))
	}
	return f.files.add(&r)
}

// ask returns the next reply of the feed, with the causes if the node has them.
func (f *follower) ask(ctx context.Context) (any, error) {
	args := []any{"QUORD.CHANGES", f.files.cursor, "BLOCK", block.Milliseconds()}
	if !time.Now().Before(f.causesDue) {
		value, err := f.cluster.Do(ctx, append(args, "WITHCAUSES")...)
		if client.Code(err) != "ERR" {
			return value, err
		}
		f.causesDue = time.Now().Add(causesEvery)
	}
	return f.cluster.Do(ctx, args...)
}

// retry prepares another try after the feed has failed, or returns why there is none.
func (f *follower) retry(ctx, storing context.Context, err error) error {
	if code := client.Code(err); code == "ERR" || code == "NOPERM" || errors.Is(err, history.ErrReply) {
		return fmt.Errorf("read the changes: %w", err)
	}
	f.trouble.note(fmt.Errorf("read the changes: %w", err))
	if len(f.files.entries) > 0 {
		if err := f.files.flush(storing); err != nil {
			return err
		}
	}
	f.cluster.Next()
	_ = client.Pause(ctx, retryPause) // the caller notices the end of ctx
	return f.checkNode(ctx)
}

// checkNode returns an error if the user's node refuses the login, or belongs to another cluster.
func (f *follower) checkNode(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, client.DialTimeout)
	defer cancel()
	c, err := target.Connect(ctx, f.node)
	if code := client.Code(err); code == "WRONGPASS" || code == "NOAUTH" {
		return err
	}
	if err != nil {
		return nil //nolint:nilerr // other nodes may answer
	}
	defer c.Close()
	if c.ID() != "" && c.ID() != f.cluster.ID() {
		return errOtherCluster
	}
	return nil
}

// gap ends the chain. The next one begins at the cut of a backup.
func (f *follower) gap(why string) {
	fmt.Fprintf(f.Log, "quord: the archive has a gap after %s, and goes on with a new backup: %s\n", show(f.files.next.until), why)
	f.files.cursor = ""
	f.watch.noteGap()
	f.backups.noteGap()
}

// awaitCut begins a chain if a backup has made its cut.
func (f *follower) awaitCut(ctx context.Context) error {
	if cursor := f.backups.takeCut(); cursor != "" {
		f.files.next.until, f.files.next.more = 0, false
		f.files.begin(cursor, nil)
		return nil
	}
	if client.Pause(ctx, readPause) != nil || !f.backups.takeFailure() {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if _, err := checkHistory(limited, f.cluster); errors.Is(err, errHistoryOff) {
		return err
	}
	return f.checkNode(ctx)
}

// putter returns the function that stores files. If the first one fails, the destination is more likely wrong. It tries the others again.
func (f *follower) putter(a *Archive) func(context.Context, file, []byte) error {
	works, trouble := false, trouble{log: f.Log}
	return func(ctx context.Context, file file, data []byte) error {
		for {
			err := a.bucket.Put(ctx, file.in(a.folder), data)
			if err == nil {
				works = true
				trouble.end("the changes are written again")
				f.watch.noteStored(file.until)
				return nil
			}
			if !works || ctx.Err() != nil || errors.Is(err, bucket.ErrCredentials) {
				return a.problem(file, fmt.Errorf("write it: %w", err))
			}
			trouble.note(fmt.Errorf("write to %s: %w", a.Path(), err))
			_ = client.Pause(ctx, retryPause) // the next round notices the end of ctx
		}
	}
}
