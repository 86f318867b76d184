package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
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
	// The replay ends before the first transaction after limit, or before the one at a position.
	limit  int64
	before *history.Position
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

// begin returns a plan for some files with the latest backup that fits and belongs to them, or nil.
func (s *survey) begin(ctx context.Context, files []file, fits func(*base) bool) (*Plan, error) {
	for _, b := range s.bases {
		if !fits(&b) {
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

func (s *survey) planAt(ctx context.Context, at int64) (*Plan, error) {
	why := "it lies after the end of the archive; --at latest restores that"
	for _, c := range s.chains {
		end := reaching(c.files, at, true)
		if end < 0 {
			continue
		}
		p, err := s.begin(ctx, c.files[:end+1], func(b *base) bool { return b.time <= at })
		if p != nil && slices.ContainsFunc(p.files, func(f file) bool { return f.until > c.files[end].until+setBack }) {
			return nil, fmt.Errorf("%s cannot be found, because the clocks were set back since the backup: want a position of `quord changes`, or latest", show(at))
		}
		if p != nil {
			p.Time, p.limit = time.UnixMilli(at), at
		}
		if p != nil || err != nil {
			return p, err
		}
		why = "it lies in a gap of the archive"
	}
	if n := len(s.bases); n > 0 && at < s.bases[n-1].time {
		why = "it lies before the earliest backup"
	}
	return nil, s.refusal(ctx, show(at)+" cannot be restored: "+why)
}

// planLatest never returns an earlier moment than that of the last file, because the user would not expect to lose more.
func (s *survey) planLatest(ctx context.Context) (*Plan, error) {
	var files []file
	if len(s.chains) > 0 {
		files = whole(s.chains[0].files)
	}
	if len(s.bases) > 0 && (len(s.chains) == 0 || s.bases[0].earliest > s.chains[0].last().until) { // a backup since the last file
		return &Plan{Time: time.UnixMilli(s.bases[0].time), archive: s.Archive, base: s.bases[0]}, nil
	}
	p, err := s.begin(ctx, files, func(*base) bool { return true })
	if err != nil {
		return nil, err
	}
	if p == nil {
		return nil, s.refusal(ctx, "the latest changes cannot be restored: no complete backup leads to them")
	}
	p.Time = time.UnixMilli(max(files[len(files)-1].until, p.base.time))
	return p, nil
}

// planBefore depends on no clock.
func (s *survey) planBefore(ctx context.Context, at history.Position) (*Plan, error) {
	for _, c := range s.chains {
		i, err := s.search(ctx, c.files, at)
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
		p, err := s.begin(ctx, c.files[:i+1], func(b *base) bool { return s.endsBefore(b, l, n) })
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

// endsBefore reports whether a backup has nothing from a transaction of a file on.
func (s *survey) endsBefore(b *base, l *loaded, transaction int) bool {
	to, err := s.cursor(l, l.To)
	to.Inside = history.Inside{}
	return err == nil && covers(&to, &b.cursor) &&
		!slices.ContainsFunc(l.transactions[transaction:], func(t history.Transaction) bool { return b.cursor.Has(t.Position) })
}

// search returns the index of the first file whose end lies behind a position, or the number of files.
func (s *survey) search(ctx context.Context, files []file, at history.Position) (int, error) {
	low, high := 0, len(files)
	for low < high {
		i := (low + high) / 2
		l, err := s.load(ctx, files[i], onlyHeader)
		for ; isLost(err) && i > low; l, err = s.load(ctx, files[i], onlyHeader) { // the moment may not need it
			i--
		}
		if isLost(err) {
			low = (low+high)/2 + 1
			continue
		}
		if err != nil {
			return 0, err
		}
		to, err := s.cursor(l, l.To)
		if err != nil {
			return 0, err
		}
		if to.Has(at) {
			high = i
		} else {
			low = (low+high)/2 + 1
		}
	}
	return low, nil
}

// each calls visit for each file, with those of its transactions that the backup lacks and that lie before the moment.
func (p *Plan) each(ctx context.Context, visit func(*loaded) error) error {
	good := int64(0) // the end of the last whole file
	for l, err := range p.archive.read(ctx, nil, p.files, allEntries) {
		if isLost(err) {
			return lostAfter(err, good, p.base.time)
		}
		if err != nil {
			return err
		}
		l.transactions = slices.DeleteFunc(l.transactions, func(t history.Transaction) bool { return p.base.cursor.Has(t.Position) })
		end := slices.IndexFunc(l.transactions, func(t history.Transaction) bool {
			return t.Time > p.limit || p.before != nil && t.Position == *p.before
		})
		if end >= 0 {
			l.transactions = l.transactions[:end]
		}
		if err := visit(l); err != nil || end >= 0 {
			return err
		}
		if !l.more {
			good = l.until
		}
	}
	return nil
}

// lostAfter explains the error of a file that follows a time, in the replay of a backup.
func lostAfter(err error, good, backupTime int64) error {
	advice := "no moment from this backup up to the next one can be restored, but the backup itself can"
	if good >= backupTime {
		advice = fmt.Sprintf("the moments from there up to the next backup cannot be restored; the last one before is %q", show(good))
	}
	return errors.Join(err, errors.New(advice))
}
