package standby

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/serving/promotion"
)

// copier is the promotion.Copier of an archive.
type copier struct {
	ctx     context.Context // of the command, and during Run that of the archive's latest call
	plain   *target.Quord
	login   client.Login
	plan    *archive.Plan
	options Options

	to        *Target // nil before Open
	state     *archive.State
	following context.Context
	stop      func()
}

func (c *copier) Open(t *promotion.Terms) (_ promotion.Host, err error) {
	o := c.options
	o.Source, o.Users, o.Keyspaces, o.Only.NoIndexes = c.plan.Backup().Cluster, t.Users, t.Keyspaces, t.NoIndexes
	o.Replace, o.DeleteSurplus, o.terms = true, true, t
	o.sourceMaxMemory, _ = strconv.ParseInt(c.plan.Backup().Settings["maxmemory"], 10, 64) // 0 if it is unknown
	if c.to, err = open(c.ctx, c.login, c.plain.Another(), o); err != nil {
		return nil, err
	}
	c.following, c.stop = context.WithCancel(c.ctx)
	return newHost(c.ctx, c.to.cluster, o.Progress), nil
}

func (c *copier) close() error {
	if c.to == nil {
		return nil
	}
	c.stop()
	return c.to.disconnect()
}

func (c *copier) Run(f *promotion.Follower) (time.Time, error) {
	return c.plan.Standby(c.following, mirror{c.to, c, f}, false, c.options.Progress)
}

func (c *copier) Stop() { c.stop() }

// mirror passes the states of the archive to a follower, which then calls the copier.
type mirror struct {
	*Target
	copier   *copier
	follower *promotion.Follower
}

func (m mirror) IsTemporary(err error) bool { return m.follower.MayPass(err) }

func (m mirror) Copy(ctx context.Context, s *archive.State) error {
	m.copier.ctx, m.copier.state = ctx, s
	err := m.follower.Copy(momentOf(s))
	if err == nil {
		m.noteCopied(s)
	}
	return err
}

func (m mirror) Finish(ctx context.Context, s *archive.State) error {
	m.copier.ctx, m.copier.state = ctx, s
	return m.follower.Finish()
}

func (c *copier) Begin(job string) error {
	return c.to.leaveAfter(c.ctx, c.to.server.Begin(c.ctx, job))
}

func (c *copier) Roles() (lowest, highest role.Role, err error) {
	return parseRoles(c.to.server.Do(c.ctx, 0, "QUORD.STANDBY"))
}

func (c *copier) Raise(to role.Role) (lowest, highest role.Role, err error) {
	return parseRoles(c.to.server.Do(c.ctx, 0, "QUORD.STANDBY", int64(to)))
}

func (c *copier) Copy(all bool) (problem string, err error) {
	c.state.All = c.state.All || all
	err = c.to.copy(c.ctx, c.state)
	return c.problem(), err
}

func (c *copier) problem() string { return cmp.Or(c.to.problem(c.state), c.to.limits.problem()) }

func (c *copier) Finish(request *admin.Promotion) promotion.Verdict {
	t, s := c.to, c.state
	err := t.keys.Finish(c.ctx, s.Keys)
	v := promotion.Verdict{Whole: err == nil && !s.Omitted, Warnings: slices.Clone(s.Doubts)}
	var unfit error
	if request != nil && (v.Whole || request.Force) {
		err = errors.Join(err, t.policies.finish(c.ctx))
		unfit = t.limits.check(c.ctx, s.Policies)
	}
	if err != nil || !v.Whole {
		v.Warnings = append(v.Warnings, "the cluster lacks something of that moment, which the output of the follower names")
	}
	if unfit != nil {
		v.Warnings = append(v.Warnings, t.limits.problem()+": the output of the follower has the details")
	}
	v.Problem, v.Err = c.problem(), errors.Join(err, unfit)
	return v
}

func (c *copier) Release() error { return c.to.policies.storeOwnUser(c.ctx) }
