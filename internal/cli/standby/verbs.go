package standby

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/migrate"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/serving/promotion"
)

// Result is the state in which Follow leaves a cluster.
type Result struct {
	promotion.Result
	// Followed tells that Follow has given the cluster the role of a standby, or has found it so.
	Followed bool
	// Counts are those of a dry run.
	Counts *migrate.Progress
}

func connect(ctx context.Context, login client.Login) (*target.Quord, error) {
	c, err := target.Connect(ctx, login)
	if err != nil {
		return nil, fmt.Errorf("%w\nthe target must be a cluster of Quord: `quord restore --follow` writes to other servers", err)
	}
	return c, nil
}

// UseDiscard calls d.Use for the cluster of a login.
func UseDiscard(ctx context.Context, login client.Login, d promotion.Discard, dryRun bool, log io.Writer) (promotion.Discard, error) {
	c, err := connect(ctx, login)
	if err != nil {
		return 0, d.Unrecorded(err, dryRun)
	}
	defer c.Close()
	return d.Use(newHost(ctx, c, backup.Progress{Log: log}), dryRun)
}

func sourceOf(p *archive.Plan) string { return fmt.Sprintf("%.8s", p.Backup().Cluster) }

// Follow makes a cluster a standby, and keeps it at the end of an archive until ctx ends or a promotion asks. o chooses no keys.
// d is a result of UseDiscard.
func Follow(ctx context.Context, login client.Login, p *archive.Plan, o Options, d promotion.Discard) (r Result, err error) {
	c, err := connect(ctx, login)
	if err != nil {
		return r, err
	}
	defer c.Close()
	if c.ID() == p.Backup().Cluster {
		return r, errors.New("the archive comes from this cluster: want --addr of the standby")
	}
	h := newHost(ctx, c, o.Progress)
	o.terms = &promotion.Terms{Source: sourceOf(p), End: p.Time, Users: o.Users, Keyspaces: o.Keyspaces, NoIndexes: o.Only.NoIndexes, DryRun: o.DryRun}
	countKeys := func() (int64, error) { return backup.CountKeys(ctx, c) }
	if err := promotion.Become(h, countKeys, o.terms, d); err != nil {
		return r, err
	}
	r.Followed = true
	if err := abandonRestores(h, o.terms); err != nil {
		return r, err
	}
	keys := &copier{ctx: ctx, plain: c, login: login, plan: p, options: o}
	defer func() { err = errors.Join(err, keys.close()) }()
	if !o.DryRun {
		r.Result, err = promotion.Follow(h, keys, o.terms)
		return r, err
	}
	if err := o.terms.CheckMoment(h); err != nil {
		return r, err
	}
	if _, err := keys.Open(o.terms); err != nil {
		return r, err
	}
	r.Counts = keys.to.Counts
	r.At, err = p.Standby(ctx, keys.to, true, o.Progress)
	return r, err
}

// Promotion makes a standby writable.
type Promotion struct {
	Login client.Login
	// Plan returns the plan for the end of the archive. It is nil if the user has named no source.
	Plan func() (*archive.Plan, error)
	// Force and DryRun are those of promotion.Promotion.
	Force, DryRun bool
	// Loaded is that of Options.
	Loaded func(users string)
	backup.Progress
}

// Promote promotes the cluster. It can be repeated, also after a crash.
func (p *Promotion) Promote(ctx context.Context) (promotion.Result, error) {
	c, err := target.Connect(ctx, p.Login)
	if err != nil {
		return promotion.Result{}, err
	}
	defer c.Close()
	keys := &copier{ctx: ctx, plain: c, login: p.Login, options: Options{Loaded: p.Loaded, Progress: p.Progress}}
	protocol := promotion.Promotion{Host: newHost(ctx, c, p.Progress), Force: p.Force, DryRun: p.DryRun, CheckLimits: func() error {
		l := limits{cluster: c, log: p.Log}
		return l.judge(ctx, false, func(backup.Keyspace) bool { return true }) // only the follower knows the limits of the source
	}}
	if p.Plan != nil {
		protocol.Archive = func(t *promotion.Terms) (_ promotion.Copier, err error) {
			if keys.plan, err = p.Plan(); err != nil {
				return nil, err
			}
			t.Source, t.End = sourceOf(keys.plan), keys.plan.Time
			return keys, nil
		}
	}
	r, err := protocol.Promote()
	return r, errors.Join(err, keys.close())
}
