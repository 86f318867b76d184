package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
)

// Mirror is a server that gets the states of a standby.
type Mirror interface {
	// Copy brings the server to a state. It can be repeated after an error, and IsTemporary reports whether that may pass.
	Copy(ctx context.Context, s *State) error
	IsTemporary(err error) bool
	// Finish follows the last Copy. It returns an error that names what the server lacks.
	Finish(ctx context.Context, s *State) error
	// Cluster returns the id of the server's cluster, or "" if it is not Quord.
	Cluster() string
	// Only returns the keys that the server gets.
	Only() selection.Keys
}

// State is one moment of the source. It is valid during a call of a Mirror.
type State struct {
	Time time.Time
	// Last tells that the latest look at the archive has found no later moment.
	Last bool
	// Keys has the keys, libraries and indexes. Omitted tells that it omits some keys.
	Keys    keycopy.Private
	Omitted bool
	// Policies holds the keyspaces and users as items of package parts.
	Policies []byte
	// Changed has the keys that have changed since the last successful Copy, by database. With All, any other may differ too.
	Changed [record.Databases]map[string]keycopy.Change
	All     bool
	// NewIndexes tells that the definitions of the indexes have changed since then.
	NewIndexes bool
	// Doubts tells Finish why the source may have later writes. The texts name no keys or places.
	Doubts []string
}

const (
	// pollEvery is the interval at which a standby looks for files.
	pollEvery = time.Second
	// maxChanged is the number of changed keys from which a standby compares all keys instead.
	maxChanged = 1 << 20
	// overtaken is the silence of its own branch, or the lead of another one, in milliseconds, at which a standby looks at the others.
	overtaken = 30_000
	// stale is the age at which the last moment of a standby shows that the follower lags or has ended.
	stale = idleEvery + 2*time.Second
)

// errCutOff means that the archive goes on, but not after the last file of a standby.
var errCutOff = errors.New("the archive has a gap")

// standby holds all keys at the end of a file.
type standby struct {
	*Archive
	backup.Progress
	to      Mirror
	lookout *lookout

	policies []byte // see State

	store *scratch.Server
	base  base
	last  *loaded   // without its content; nil if no file follows the backup
	time  int64     // of the keys in the store
	atEnd bool      // see State.Last
	heard time.Time // of the last file, or of the last look for another branch

	// changed holds the keys that the mirror lacks, and all tells that any other may differ, too.
	changed keycopy.Changes
	all     bool
	indexes bool // see State.NewIndexes
	// broken is why the store cannot go on, or nil. partial tells that it has half of a transaction.
	broken  error
	partial bool
}

// Standby keeps a server at the end of the archive from a plan for that on, until ctx ends. Then it copies the rest, and returns the moment
// that the server has. With once, it ends after the first copy.
func (p *Plan) Standby(ctx context.Context, to Mirror, once bool, progress backup.Progress) (_ time.Time, err error) {
	s := &standby{Archive: p.archive, Progress: progress, to: to}
	defer func() { err = errors.Join(err, s.close()) }()
	if s.lookout, err = newLookout(ctx, p, to.Cluster(), s.Log); err != nil {
		return time.Time{}, err
	}
	if err := s.load(ctx, p); err != nil {
		return time.Time{}, err
	}
	if err := s.copy(ctx); err != nil {
		return time.Time{}, fmt.Errorf("%w\nthe target may have some of the keys: the same command continues", err)
	}
	if once {
		return time.UnixMilli(s.time), s.omitted()
	}
	rest := context.WithoutCancel(ctx) // the end of ctx interrupts no command
	reading, writing := trouble{log: s.Log}, trouble{log: s.Log}
	for polls := new(poller); ctx.Err() == nil; _ = client.Pause(ctx, pollEvery) { // the condition notices an interrupted pause
		before := s.time
		err := polls.poll(ctx, s)
		s.atEnd = err == nil && s.time == before
		if errors.Is(err, bucket.ErrCredentials) {
			return s.endWith(rest, err)
		} else if err != nil && ctx.Err() == nil {
			reading.note(err)
			_ = client.Pause(ctx, retryPause) // the loop ends with ctx
		} else if err == nil {
			reading.end("the standby follows the archive again")
		}
		switch err := s.copy(rest); {
		case err == nil:
			writing.end("the target is written again")
			s.Show(fmt.Sprintf("the standby is at %s, %v behind", show(s.time), time.Since(time.UnixMilli(s.time)).Round(time.Second)))
		case !to.IsTemporary(err):
			return time.Time{}, notOneMoment(err)
		default:
			s.all = true // the target may have lost keys
			writing.note(err)
		}
		if err := s.lookout.watch(ctx, s.time); err != nil {
			return s.endWith(rest, err)
		}
	}
	return s.finish(rest)
}

// finish copies the rest.
func (s *standby) finish(ctx context.Context) (time.Time, error) {
	s.Show("copying the rest")
	s.heard = time.Time{} // whatever is the latest moment now, the target gets it
	unread := s.advance(ctx)
	if s.partial {
		return time.Time{}, notOneMoment(unread)
	}
	if err := s.copy(ctx); err != nil {
		return time.Time{}, notOneMoment(err)
	}
	state := s.state()
	if unread != nil {
		state.Doubts = append(state.Doubts, "the follower cannot read the rest of the archive, which may have later moments")
		unread = fmt.Errorf("%w\nthe target has the moment %s, and the archive may have later ones", unread, show(s.time))
	}
	if age := time.Since(time.UnixMilli(s.time)); age.Abs() > stale {
		doubt := fmt.Sprintf("the target has the moment %s, but it is %s: `quord backup --follow` lags or has ended, or a clock is wrong. "+
			"Unless the writers were paused before that moment, acknowledged writes are missing", show(s.time), show(time.Now().UnixMilli()))
		fmt.Fprintf(s.Log, "quord: warning: %s\n", doubt)
		state.Doubts = append(state.Doubts, doubt)
	}
	elsewhere := s.lookout.check(ctx, s.time)
	if elsewhere != nil {
		state.Doubts = append(state.Doubts, "another archive may have later changes: see the output of the follower")
	}
	return time.UnixMilli(s.time), errors.Join(unread, s.omitted(), elsewhere, s.to.Finish(ctx, state))
}

// endWith ends a standby that cannot go on. It is no switch-over, so the mirror is not finished.
func (s *standby) endWith(ctx context.Context, reason error) (time.Time, error) {
	if err := s.copy(ctx); err != nil || s.partial {
		return time.Time{}, notOneMoment(errors.Join(reason, err))
	}
	return time.UnixMilli(s.time), reason
}

func notOneMoment(err error) error {
	return fmt.Errorf("%w\nthe target is not one moment: unless programs use it already, repeat the command. `quord restore` needs --replace for that", err)
}

func (s *standby) close() error {
	if s.store == nil {
		return nil
	}
	return s.store.Close()
}

// load replaces the store by one with the moment of a plan. After an error the former one stays.
func (s *standby) load(ctx context.Context, p *Plan) (err error) {
	next := &standby{Archive: s.Archive, Progress: s.Progress, to: s.to, lookout: s.lookout, base: p.base, all: true}
	if next.store, err = scratch.OpenForReplay(); err != nil {
		return err
	}
	named := 0
	next.store.Tolerate(func(k scratch.Spoiled) {
		if isChosen(s.to.Only(), k) && named < maxNamed {
			named++
			fmt.Fprintf(s.Log, "quord: a change cannot be replayed, so the target keeps what it has of %v\n", k)
		}
	})
	ledgers := false
	err = p.Backup().Each(ctx, s.Progress, func(item parts.Item) error {
		ledgers = ledgers || item.Kind == parts.LeafItem
		if item.Kind == parts.KeyspaceItem || item.Kind == parts.UsersItem {
			next.policies = item.Append(next.policies)
		}
		return load(next.store, item)
	})
	if err == nil {
		err = p.each(ctx, next.replay)
	}
	if err == nil {
		err = next.store.EndReplay()
	}
	if err != nil {
		return errors.Join(err, next.close())
	}
	if ledgers {
		fmt.Fprintln(s.Log, "quord: the backup has ledgers, which a standby does not get")
	}
	next.time = p.Time.UnixMilli()
	err = s.close()
	*s = *next
	return err
}

// replay applies the transactions of a file to the store.
func (s *standby) replay(l *loaded) error {
	s.Show("replaying the changes until " + show(l.until))
	for _, p := range l.policies {
		if !has(&s.base.cursor, &l.from) || p.time >= s.base.Time.UnixMilli() {
			s.policies = slices.Clone(p.items)
		}
	}
	for _, t := range l.transactions {
		for i := range t.Commands {
			c := &t.Commands[i]
			if isOfLedger(c) || s.base.cursor.Has(t.Position) {
				continue
			}
			if err := s.store.Replay(c.Database, c.Args); err != nil {
				return err
			}
			if isOfIndexes(c) {
				s.indexes = true
			} else {
				s.note(c)
			}
		}
	}
	s.last, s.partial, s.heard = &loaded{file: l.file, header: l.header, to: l.to}, l.more, time.Now()
	if !l.more {
		s.time = s.base.timeAfter(l)
	}
	return nil
}

// note notes the keys of a change. One without any is a flush, a SWAPDB, or a change of functions.
func (s *standby) note(c *history.Command) {
	keys := keysOf(c)
	if s.all = s.all || len(keys) == 0 || s.changed.Count >= maxChanged; !s.all {
		s.changed.Note(int(c.Database), c.Args, keys)
	}
}

// advance brings the store to the end of the archive. If no files lead there, it begins again with another branch, or with a later backup once
// there is one.
func (s *standby) advance(ctx context.Context) error {
	looks := time.Since(s.heard) > overtaken*time.Millisecond
	err := s.readOn(ctx)
	if !s.isStuck(err) && !errors.Is(err, errCutOff) && (err != nil || !looks) {
		return err
	}
	s.heard = time.Now()
	if err == nil && !s.partial && s.endsWith(ctx, &s.base, s.last) {
		return nil
	}
	p, unplanned := s.Plan(ctx, Moment{}, s.Log)
	if err == nil && unplanned == nil && s.lacks(p) { // its own branch may have gone on meanwhile
		if err = s.readOn(ctx); err != nil && !s.isStuck(err) && !errors.Is(err, errCutOff) {
			return err
		}
	}
	switch {
	case unplanned != nil && err == nil:
		return fmt.Errorf("look for later changes: %w", unplanned)
	case unplanned != nil, s.isStuck(err) && (s.exceeds(p) || !s.isPassedBy(p)):
		return fmt.Errorf("%w\nthe standby waits for the next backup", err)
	case s.isStuck(err):
	case s.exceeds(p) && s.lacks(p):
		return fmt.Errorf("the standby and the latest moment of the archive, %s, each have changes that the other lacks", show(p.Time.UnixMilli()))
	case s.exceeds(p):
		return err
	case !s.lacks(p) && !s.partial && p.Time.UnixMilli() <= s.time+overtaken:
		return nil
	case !s.lacks(p) && !s.partial && s.last != nil && p.last != nil && covers(&s.last.to, &p.last.to) && covers(&p.last.to, &s.last.to):
		s.last, s.time = p.last, p.Time.UnixMilli() // another branch has the same changes
		return nil
	case err == nil:
		err = fmt.Errorf("the archive goes on elsewhere after %s", show(s.time))
	}
	fmt.Fprintf(s.Log, "quord: %v: the standby begins again with %s\n", err, p.Backup().Path())
	return s.load(ctx, p)
}

// isStuck reports whether an error of readOn is that of a file which cannot be replayed.
func (s *standby) isStuck(err error) bool { return s.broken != nil || isLost(err) }

// lacks reports whether the latest plan may have changes that the store has not. Of another history, it is the later one.
func (s *standby) lacks(p *Plan) bool {
	if p.reach.History != s.base.cursor.History || p.reach.History == 0 {
		return p.base.Name != s.base.Name
	}
	return slices.ContainsFunc(p.reach.Tablets, func(at history.Position) bool {
		return !s.base.cursor.Has(at) && (s.last == nil || !s.last.to.Has(at))
	})
}

// exceeds reports whether the store may have changes that the latest plan has not, so that this would set it back.
func (s *standby) exceeds(p *Plan) bool {
	own := s.base.cursor.Tablets
	if s.last != nil {
		own = slices.Concat(own, s.last.to.Tablets)
	}
	return p.reach.History == s.base.cursor.History && p.reach.History != 0 &&
		slices.ContainsFunc(own, func(at history.Position) bool { return !p.reach.Has(at) && !p.base.cursor.Has(at) })
}

// isPassedBy reports whether a plan needs no file that follows the last one directly. Only a later backup leads past a file that cannot be
// replayed.
func (s *standby) isPassedBy(p *Plan) bool {
	switch {
	case p.base.Name == s.base.Name:
		return false
	case s.last == nil || p.reach.History != s.last.to.History:
		return true
	}
	return has(&p.base.cursor, &s.last.to) && !slices.ContainsFunc(p.files, func(f file) bool { return f.run == s.last.run && f.number == s.last.number+1 })
}

// readOn replays the files after the last one.
func (s *standby) readOn(ctx context.Context) error {
	if s.broken != nil {
		return s.broken
	}
	files, err := s.following(ctx)
	if err != nil || len(files) == 0 {
		return err
	}
	var previous *header
	if s.last != nil {
		previous = s.last.header
	}
	for l, unread := range s.read(ctx, previous, files, allEntries) {
		if err = unread; err == nil {
			s.broken = s.replay(l)
		}
		if err != nil || s.broken != nil {
			break
		}
	}
	if s.broken = errors.Join(s.broken, s.store.EndReplay()); s.broken != nil {
		s.partial = true
		return s.broken
	}
	return err
}

// following returns the files that continue the last one, up to the end of a transaction.
func (s *standby) following(ctx context.Context) (next []file, err error) {
	if s.last == nil {
		return s.afterBackup(ctx)
	}
	files, err := s.after(ctx, s.last.number+1)
	if err != nil {
		return nil, err
	}
	at, begins := s.last.file, false
	for len(files) > 0 && files[0].number == at.number+1 {
		n := 1
		for n < len(files) && files[n].number == files[0].number {
			n++
		}
		i := slices.IndexFunc(files[:n], func(f file) bool { return f.run == at.run })
		for j := 0; j < n && i < 0; j++ {
			l, err := s.Archive.load(ctx, files[j], onlyHeader)
			if err != nil {
				return whole(next), unless(len(whole(next)) > 0, err)
			}
			if begins = l.Previous == ""; l.Previous == at.name() {
				i = j
			}
		}
		if i < 0 {
			break
		}
		at, next, files = files[i], append(next, files[i]), files[n:]
	}
	if next = whole(next); len(next) == 0 && len(files) > 0 && (begins || files[0].number > at.number+1 || files[len(files)-1].until > at.until+overtaken) {
		return nil, fmt.Errorf("%w after %s", errCutOff, show(s.time))
	}
	return next, nil
}

// unless returns an error, or nil if it does not matter yet.
func unless(harmless bool, err error) error {
	if harmless {
		return nil
	}
	return err
}

// afterBackup is following for a backup that was later than all files.
func (s *standby) afterBackup(ctx context.Context) ([]file, error) {
	survey, err := s.survey(ctx, s.Log)
	if err != nil || len(survey.chains) == 0 {
		return nil, err
	}
	if b, err := survey.sinceLastFile(ctx); err != nil || b != nil && b.Name == s.base.Name {
		return nil, err
	}
	files := whole(survey.chains[0].files)
	i, err := s.start(ctx, files, &s.base)
	if i < 0 {
		return nil, errors.Join(err, fmt.Errorf("%w after %s", errCutOff, show(s.time)))
	}
	return files[i:], nil
}

// copy copies the changed keys to the mirror, unless the store has half of a transaction.
func (s *standby) copy(ctx context.Context) error {
	if s.partial {
		return nil
	}
	if err := s.to.Copy(ctx, s.state()); err != nil {
		return err
	}
	s.all, s.indexes, s.changed = false, false, keycopy.Changes{}
	return nil
}

// state describes the store for the mirror.
func (s *standby) state() *State {
	state := &State{Time: time.UnixMilli(s.time), Last: s.atEnd, Policies: s.policies, All: s.all, NewIndexes: s.indexes, Omitted: s.omitted() != nil}
	state.Keys.In = func(database int) keycopy.Ask {
		return func(ctx context.Context, commands [][]any) ([]any, error) {
			return s.store.Ask(ctx, database, commands)
		}
	}
	state.Keys.Omits, state.Keys.Indexes = s.store.IsSpoiled, s.store.Indexes
	state.Changed = s.changed.Keys
	return state
}

// omitted returns an error that names the chosen keys whose changes cannot be replayed, or nil.
func (s *standby) omitted() error {
	chosen := slices.DeleteFunc(s.store.Spoiled(), func(k scratch.Spoiled) bool { return !isChosen(s.to.Only(), k) })
	return spoiledError(chosen, "they are left as they were in the target")
}
