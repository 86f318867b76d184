package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/history"
)

// Moment is the moment of a restore. The zero value is the latest one.
type Moment struct {
	// Time is the time of the latest transactions that are restored.
	Time time.Time
	// Before is the position of the first transaction that is not.
	Before *history.Position
}

// Plan holds a backup, and the files that lead from it to a moment.
type Plan struct {
	// Time is that of the moment. For a position it is that of its transaction.
	Time time.Time

	archive *Archive
	base    base
	files   []file
	// The replay has the transactions up to the time limit, or ends before the one at a position.
	limit  int64
	before *history.Position
	// reach is the cursor of the latest moment: that of the last file, or that of the backup if it has all of that.
	reach history.Cursor
	// last is the header of the last file of the latest moment, or nil.
	last *loaded
}

// Backup returns the backup at which the replay begins.
func (p *Plan) Backup() *backup.Backup { return p.base.Backup }

// CheckTarget returns why the cluster of a node would refuse the restore of the moment, so that it is not built in vain.
func (p *Plan) CheckTarget(ctx context.Context, node client.Login, o backup.RestoreOptions) error {
	return p.base.CheckTarget(ctx, node, o, p.archive.named)
}

// Plan returns the plan for a moment, or an error with the moments that are possible.
func (a *Archive) Plan(ctx context.Context, m Moment, log io.Writer) (p *Plan, err error) {
	s, err := a.survey(ctx, log)
	switch {
	case err != nil:
	case m.Before != nil:
		p, err = s.planBefore(ctx, *m.Before)
	case m.Time.IsZero():
		p, err = s.planLatest(ctx)
	default:
		p, err = s.planAt(ctx, m.Time.UnixMilli())
	}
	if err != nil {
		return nil, err
	}
	if p.Backup().Locked() {
		return nil, fmt.Errorf("%s is encrypted: want --identity with the file of its private key", p.Backup().Path())
	}
	return p, nil
}

// HasTime reports whether its Time names the same backup and changes. The latest moment may have transactions after its time.
func (p *Plan) HasTime(ctx context.Context) bool {
	timed, err := p.archive.Plan(ctx, Moment{Time: p.Time}, io.Discard)
	if err != nil || timed.base.Name != p.base.Name {
		return false
	}
	var counts [2]int // both choose from the feed since the same backup
	for i, plan := range []*Plan{p, timed} {
		err = errors.Join(err, plan.each(ctx, func(l *loaded) error {
			counts[i] += len(l.transactions)
			return nil
		}))
	}
	return err == nil && counts[0] == counts[1]
}

// begin returns a plan for some files with the latest backup that fits and belongs to them, or nil.
func (s *survey) begin(ctx context.Context, files []file, fits func(*base) (bool, error)) (*Plan, error) {
	for _, b := range s.bases {
		ok, err := fits(&b)
		if err != nil {
			return nil, err
		}
		if !ok {
			continue
		}
		i, err := s.start(ctx, files, &b)
		if err != nil {
			return nil, err
		}
		if i >= 0 {
			return &Plan{archive: s.Archive, base: b, files: files[i:], limit: math.MaxInt64}, nil
		}
	}
	return nil, nil //nolint:nilnil // the caller knows why
}

func anyBase(*base) (bool, error) { return true, nil }

func (s *survey) planAt(ctx context.Context, at int64) (*Plan, error) {
	ends, err := s.ends(at)
	if err != nil {
		return nil, err
	}
	why := "it lies after the end of the archive; --at latest restores that"
	for _, e := range ends {
		var doubted *base
		p, err := s.begin(ctx, s.chains[e.chain].files[:e.file+1], func(b *base) (bool, error) {
			if b.time > at {
				return false, nil
			}
			if after, err := s.isAfter(ctx, b, e, at); after || err != nil {
				return false, err
			}
			later, err := s.mayFollow(ctx, b, s.chains[e.chain].files)
			if later { // if its clock was right, an earlier backup leads to the same keys
				doubted = b
			}
			return !later, err
		})
		if err != nil {
			return nil, err
		}
		if p == nil && doubted != nil {
			return nil, fmt.Errorf("%s cannot be restored: no change follows the backup %s, so only a clock tells that it is not later. "+
				"Restore that backup without --at, or --at latest", show(at), doubted.Path())
		}
		if p == nil {
			why = "it lies in a gap of the archive"
			continue
		}
		if slices.ContainsFunc(whole(p.files[:len(p.files)-1]), func(f file) bool { return f.until >= at }) {
			return nil, ambiguous(at, "the clocks were set back since the backup")
		}
		late, err := s.lateFiles(ctx, s.chains[e.chain].files[e.file:], at)
		p.Time, p.limit, p.files = time.UnixMilli(at), at, slices.Concat(p.files, late)
		return p, err
	}
	if n := len(s.bases); n > 0 && at < s.bases[n-1].time {
		why = "it lies before the earliest backup"
	}
	return nil, s.refusal(ctx, show(at)+" cannot be restored: "+why)
}

// planLatest never returns an earlier moment than that of the last file, because the user would not expect to lose more.
func (s *survey) planLatest(ctx context.Context) (*Plan, error) {
	b, err := s.sinceLastFile(ctx)
	if err != nil {
		return nil, err
	}
	for _, doubt := range s.doubts {
		s.warn(doubt)
	}
	if b != nil {
		return &Plan{Time: time.UnixMilli(b.time), archive: s.Archive, base: *b, reach: b.cursor}, nil
	}
	var files []file
	if len(s.chains) > 0 {
		files = whole(s.chains[0].files)
	}
	p, err := s.begin(ctx, files, anyBase)
	if err != nil {
		return nil, err
	}
	if p == nil {
		return nil, s.refusal(ctx, "the latest changes cannot be restored: no complete backup leads to them")
	}
	last, err := s.tip(ctx, files)
	if isLost(err) {
		err = lostAfter(err, lastBefore(files), p.base.time)
	}
	if err != nil {
		return nil, err
	}
	if p.Time, p.reach, p.last = time.UnixMilli(p.base.timeAfter(last)), last.to, last; has(&p.base.cursor, &last.to) {
		p.reach = p.base.cursor
	}
	return p, nil
}

// lastBefore returns the time of the last whole file before the last one, or 0.
func lastBefore(files []file) int64 {
	if files = whole(files[:len(files)-1]); len(files) > 0 {
		return files[len(files)-1].until
	}
	return 0
}

// sinceLastFile returns the latest backup if it was taken after the last file, or nil.
func (s *survey) sinceLastFile(ctx context.Context) (*base, error) {
	if len(s.bases) == 0 {
		return nil, nil //nolint:nilnil // there is none
	}
	if len(s.chains) == 0 {
		return &s.bases[0], nil
	}
	files := s.chains[0].files
	l, lost := s.tip(ctx, files)
	err := lost
	for ; isLost(err) && !errors.Is(err, bucket.ErrCold) && len(files) > 1; l, err = s.tip(ctx, files) {
		files = files[:len(files)-1]
	}
	if errors.Is(err, bucket.ErrCold) && s.bases[0].earliest > s.chains[0].last().until { // the earlier files are there too
		s.doubt("only its time tells that %s is later than %v", s.bases[0].Path(), lost)
		return &s.bases[0], nil
	}
	if err != nil {
		return nil, err
	}
	last := s.endOf(l)
	last.time = s.chains[0].last().until
	seen := map[history.ID]bool{}
	for i := range s.bases {
		b := &s.bases[i]
		if seen[b.cursor.History] {
			continue
		}
		seen[b.cursor.History] = true
		later := has(&b.cursor, last.cursor) && b.earliest > last.time
		if b.cursor.History != last.cursor.History {
			later = s.isLater(end{b.Path(), &b.cursor, b.earliest}, last)
		}
		if later && lost != nil {
			s.doubt("only its time tells that %s is later than %v", b.Path(), lost)
		}
		if later {
			return b, nil
		}
	}
	return nil, nil //nolint:nilnil // there is none
}

// planBefore depends on no clock.
func (s *survey) planBefore(ctx context.Context, at history.Position) (*Plan, error) {
	for chain, c := range s.chains {
		i, err := s.bisectBack(ctx, c.files, func(l *loaded) bool { return l.to.Has(at) })
		if err != nil {
			return nil, err
		}
		if i == len(c.files) {
			continue
		}
		l, err := s.load(ctx, c.files[i], allEntries)
		if err != nil {
			return nil, err
		}
		n := slices.IndexFunc(l.transactions, func(t history.Transaction) bool { return t.Position == at })
		if n < 0 {
			continue
		}
		p, err := s.begin(ctx, c.files[:i+1], func(b *base) (bool, error) {
			if slices.ContainsFunc(l.transactions[n:], func(t history.Transaction) bool { return b.cursor.Has(t.Position) }) {
				return false, nil
			}
			after, err := s.isAfter(ctx, b, place{chain, i}, -1)
			return !after, err
		})
		if err != nil {
			return nil, err
		}
		if p == nil {
			return nil, s.refusal(ctx, fmt.Sprintf("the moment before %v cannot be restored: no complete backup leads to it", at))
		}
		p.Time, p.before = time.UnixMilli(l.transactions[n].Time), &at
		return p, nil
	}
	return nil, s.refusal(ctx, fmt.Sprintf("the archive has no change at the position %v; `quord changes` lists them", at))
}

// each calls visit for each file, with those of its transactions that the backup lacks and that lie before the moment.
func (p *Plan) each(ctx context.Context, visit func(*loaded) error) error {
	return p.eachFor(ctx, selection.Keys{}, io.Discard, visit)
}

// eachFor is each for a caller that needs only some keys. The last file that it visits also gets their late changes.
func (p *Plan) eachFor(ctx context.Context, only selection.Keys, log io.Writer, visit func(*loaded) error) error {
	good := int64(0)      // the end of the last whole file
	var late *lateChanges // nil up to the moment
	var last *loaded      // the file in which late begins
	exact := p.base.ClusterFormat.Has(format.BatchMoments)
	for l, err := range p.archive.read(ctx, nil, p.files, allEntries) {
		if isLost(err) {
			return lostAfter(err, good, p.base.time)
		}
		if err != nil {
			return err
		}
		all := l.transactions
		l.transactions = all[:0]
		for _, t := range all {
			switch {
			case p.base.cursor.Has(t.Position):
				if t.Time-setBack > p.limit {
					return ambiguous(p.limit, fmt.Sprintf("the backup has the change %v of %s", t.Position, show(t.Time)))
				}
			case late != nil:
				late.add(&t)
			case t.Time > p.limit || p.before != nil && t.Position == *p.before:
				late, last = &lateChanges{limit: p.limit, end: t.Position, only: only, exact: exact}, l
				late.add(&t)
			default:
				l.transactions = append(l.transactions, t)
			}
		}
		if late != nil {
			continue
		}
		if err := visit(l); err != nil {
			return err
		}
		if !l.more {
			good = l.until
		}
	}
	if late == nil {
		return nil
	}
	if p.before == nil {
		chosen, err := late.choose(log)
		if err != nil {
			return err
		}
		last.transactions = append(last.transactions, chosen...)
	}
	return visit(last)
}

// lostAfter explains the error of a file that follows a time, in the replay of a backup.
func lostAfter(err error, good, backupTime int64) error {
	advice := "no moment from this backup up to the next one can be restored, but the backup itself can"
	if good >= backupTime {
		advice = fmt.Sprintf("the moments from there up to the next backup cannot be restored; the last one before is %q", show(good))
	}
	return errors.Join(err, errors.New(advice))
}
