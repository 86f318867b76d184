package standby

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/migrate"
	"github.com/quorddb/quord/internal/cli/moment"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/serving/promotion"
)

// Options describe a standby.
type Options struct {
	// Source is the id of the cluster that the archive comes from.
	Source string
	// Only chooses the keys.
	Only selection.Keys
	// Replace allows a server that has keys. DeleteSurplus deletes the chosen ones that the source lacks.
	Replace, DeleteSurplus bool
	// Users and Keyspaces copy those too. Loaded is then called with the users that were stored, as a users.acl.
	Users, Keyspaces bool
	Loaded           func(users string)
	// DryRun drops all writes.
	DryRun bool
	backup.Progress

	// terms is nil unless the server has the role of a standby.
	terms *promotion.Terms
	// sourceMaxMemory is the maxmemory that the source had at its backup, or 0.
	sourceMaxMemory int64
}

// switchOver names the event at which programs begin to use the server.
func (o *Options) switchOver() string {
	if o.terms != nil {
		return "the promotion"
	}
	return "Ctrl-C"
}

const (
	// lookEvery is the interval at which the server is asked for its evictions and limits.
	lookEvery = 10 * time.Second
	// retryEvery is the interval at which refused keys, keyspaces and users are sent again.
	retryEvery = time.Minute
)

// Target is the server of a standby. It implements archive.Mirror.
type Target struct {
	// Counts are those of the latest comparison of all keys.
	Counts *migrate.Progress

	o        Options
	server   *migrate.Target
	keys     *migrate.Mirror
	cluster  *target.Quord       // nil unless the server is Quord
	policies *policies           // nil unless users or keyspaces are copied
	limits   *limits             // nil unless the server has the role of a standby
	status   *promotion.Recorder // nil unless the server has taken the record, and has no role

	ready           bool // the first copy has ended
	looked, retried time.Time
}

// Open checks that the server of a login can be the standby, and prepares it. The caller calls Close unless there is an error.
func Open(ctx context.Context, login client.Login, o Options) (*Target, error) {
	c, unknown := target.Connect(ctx, login) // a Redis refuses, and the next step reports other errors
	switch {
	case unknown != nil && (o.Users || o.Keyspaces):
		return nil, fmt.Errorf("--users and --keyspaces need a cluster of Quord: %w", unknown)
	case unknown != nil && o.DeleteSurplus && mayBeQuord(unknown): // at the source, all of the latest keys would be surplus
		return nil, fmt.Errorf("--delete-surplus needs an answer to QUORD.RING, to make sure that the target is not the source: %w", unknown)
	case !o.DryRun:
		login = target.Following(login)
	}
	return open(ctx, login, c, o)
}

// open is Open for any standby. It takes over c, which is nil unless the server is Quord.
func open(ctx context.Context, login client.Login, c *target.Quord, o Options) (*Target, error) {
	t := &Target{o: o, cluster: c, Counts: migrate.NewProgress(o.Log, o.Show), retried: time.Now()}
	if c != nil { // the user's node may have failed since
		login = login.At(c.Login().Addr)
	}
	if o.DryRun {
		login = target.Looking(login)
	}
	t.server = migrate.NewTarget(login, o.Only)
	t.server.DryRun, t.server.Cluster = o.DryRun, c
	if o.terms != nil {
		t.server.Limits = migrate.NoLimits
	} else if o.Keyspaces {
		t.server.Limits = migrate.ClusterLimit
	}
	t.keys = &migrate.Mirror{
		Replace: o.Replace, DeleteSurplus: o.DeleteSurplus,
		Exclusive: o.terms != nil, OnlyCopies: o.terms != nil && o.terms.Earlier != nil,
	}
	if err := t.prepare(ctx); err != nil {
		return nil, errors.Join(err, t.Close(ctx, err))
	}
	return t, nil
}

func (t *Target) prepare(ctx context.Context) error {
	if t.Cluster() == t.o.Source {
		return fmt.Errorf("%s belongs to the cluster that the archive comes from: want --addr of the standby", t.server.Name())
	}
	source := fmt.Sprintf("%.8s", t.o.Source)
	if err := t.keys.Open(ctx, source, t.server, t.Counts); err != nil || t.o.DryRun || t.cluster == nil {
		return err
	}
	if t.o.Users || t.o.Keyspaces {
		t.policies = &policies{Options: t.o, cluster: t.cluster, copied: t.keys.Copied()}
	}
	if t.o.terms != nil { // the follower keeps the record
		t.limits = &limits{cluster: t.cluster, sourceMaxMemory: t.o.sourceMaxMemory, log: t.o.Log}
		return nil
	}
	var unrecorded error
	first := admin.Standby{Source: source, Keyspaces: t.o.Keyspaces}
	t.status, unrecorded = promotion.NewRecorder(newHost(ctx, t.cluster, t.o.Progress), "standby of "+source, first)
	switch {
	case unrecorded == nil || target.IsForbidden(unrecorded):
		return unrecorded
	case t.o.Keyspaces: // their limits would hold twice
		return fmt.Errorf("--keyspaces needs nodes of this version, and the right to QUORD.BACKUP: %w", unrecorded)
	}
	fmt.Fprintf(t.o.Log, "quord: warning: the status of the target will not show its lag: %v\n", unrecorded)
	return nil
}

// mayBeQuord reports whether an error of target.Connect leaves the kind of the server open. Others do not know the command, or RESP3.
func mayBeQuord(err error) bool {
	return client.Code(err) == "NOPERM" || target.IsLost(err)
}

// Cluster implements archive.Mirror.
func (t *Target) Cluster() string {
	if t.cluster == nil {
		return ""
	}
	return t.cluster.ID()
}

// Only implements archive.Mirror.
func (t *Target) Only() selection.Keys { return t.o.Only }

// IsTemporary implements archive.Mirror.
func (t *Target) IsTemporary(err error) bool { return target.MayPass(err) }

// Copy implements archive.Mirror.
func (t *Target) Copy(ctx context.Context, s *archive.State) error {
	if err := t.copy(ctx, s); err != nil || t.o.DryRun {
		return err
	}
	t.status.Update(momentOf(s), t.problem(s))
	t.noteCopied(s)
	return nil
}

func momentOf(s *archive.State) promotion.Moment { return promotion.Moment{At: s.Time, Last: s.Last} }

// copy is Copy without the record.
func (t *Target) copy(ctx context.Context, s *archive.State) error {
	restarted, err := t.keys.HasRestarted(ctx)
	if err != nil {
		return err
	}
	retries := isDue(&t.retried, retryEvery)
	t.policies.follow(ctx, s.Policies, retries) // first, so that new keys need not move to the slot of their keyspace
	if err := t.copyKeys(ctx, s, restarted, retries); err != nil || t.o.DryRun {
		return t.leaveAfter(ctx, err)
	}
	if isDue(&t.looked, lookEvery) {
		t.keys.LookForEvictions(ctx)
		_ = t.policies.checkLimits(ctx, t.keys.KeepsSurplus()) // it fails only if the target does not answer, and Finish asks again
		t.limits.look(ctx, s.Policies)
	}
	return nil
}

// leaveAfter returns an error of the keys. If their node may have failed, or may be cut off from the others, they go to another one next.
func (t *Target) leaveAfter(ctx context.Context, err error) error {
	if target.IsLost(err) || target.KindOf(err) == target.Passing {
		t.server.Leave(ctx)
	}
	return err
}

// noteCopied tells the user of the first copy.
func (t *Target) noteCopied(s *archive.State) {
	if t.ready {
		return
	}
	t.ready = true
	at, problem, next := moment.Format(s.Time), t.problem(s), "press Ctrl-C before programs use the target"
	if t.o.terms != nil {
		next = "`quord standby promote` makes the cluster writable"
	}
	switch promotes := t.o.terms != nil && t.o.terms.Takeover != nil; {
	case promotes && problem != "":
		fmt.Fprintf(t.o.Log, "quord: the copy as of %s is incomplete: %s\n", at, problem)
	case promotes:
	case problem != "":
		fmt.Fprintf(t.o.Log, "quord: the copy as of %s is incomplete: %s. The changes are followed: %s\n", at, problem, next)
	default:
		fmt.Fprintf(t.o.Log, "quord: all keys as of %s are copied, and the changes are followed: %s\n", at, next)
	}
}

// isDue reports whether an interval has passed since last. Then it begins the next one.
func isDue(last *time.Time, interval time.Duration) bool {
	if time.Since(*last) < interval {
		return false
	}
	*last = time.Now()
	return true
}

func (t *Target) copyKeys(ctx context.Context, s *archive.State, restarted, retries bool) error {
	if s.All || restarted {
		return t.keys.Compare(ctx, s.Keys)
	}
	for database, changes := range s.Changed {
		if err := t.keys.Renew(ctx, s.Keys, database, changes); err != nil {
			return err
		}
	}
	if s.NewIndexes {
		if err := t.keys.RenewIndexes(ctx, s.Keys); err != nil {
			return err
		}
	}
	if retries {
		return t.keys.Retry(ctx, s.Keys)
	}
	return nil
}

// problem returns admin.Standby.Problem.
func (t *Target) problem(s *archive.State) string {
	all := t.keys.Problems()
	if s.Omitted {
		all = append(all, "the changes of some keys cannot be replayed")
	}
	if t.policies != nil && t.policies.missing != nil {
		all = append(all, "users or keyspaces are not copied")
	}
	return strings.Join(all, ", ")
}

// Finish implements archive.Mirror.
func (t *Target) Finish(ctx context.Context, s *archive.State) error {
	err := errors.Join(t.keys.Finish(ctx, s.Keys), t.policies.finish(ctx))
	err = errors.Join(err, t.policies.checkLimits(ctx, t.keys.KeepsSurplus()))
	t.status.Update(momentOf(s), t.problem(s))
	return err
}

// Close tells the server that the command ends, with an error or with nil.
func (t *Target) Close(ctx context.Context, failure error) error {
	ctx = context.WithoutCancel(ctx)
	err := t.status.End(failure != nil)
	if refused := t.policies.storeOwnUser(ctx); refused != nil { // last, because this connection may lose its rights
		err = errors.Join(refused, t.status.End(true))
	}
	return errors.Join(err, t.disconnect())
}

func (t *Target) disconnect() error {
	if t.cluster != nil {
		t.cluster.Close()
	}
	t.server.Close()
	return t.keys.Close()
}
