package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/migrate"
	"github.com/quorddb/quord/internal/cli/moment"
	"github.com/quorddb/quord/internal/redis/record"
)

// Options describe a standby.
type Options struct {
	// Source is the id of the cluster that the archive comes from.
	Source string
	// Only chooses the keys.
	Only backup.Selection
	// Replace allows a server that has keys. DeleteSurplus deletes the chosen ones that the source lacks.
	Replace, DeleteSurplus bool
	// Users and Keyspaces copy those too. Loaded is then called with the users that were stored, as a users.acl.
	Users, Keyspaces bool
	Loaded           func(users string)
	// DryRun drops all writes.
	DryRun bool
	backup.Progress

	// role is set by Follow and Promote. earlier is the record of the period's last follower, or nil. discard would give that record up.
	role    role.Role
	earlier *admin.Standby
	discard Discard
	// sourceMaxMemory is the maxmemory that the source had at its backup, or 0.
	sourceMaxMemory int64
}

// switchOver names the event at which programs begin to use the server.
func (o *Options) switchOver() string {
	if o.role != 0 {
		return "the promotion"
	}
	return "Ctrl-C"
}

const (
	// lookEvery is the interval at which the server is asked for its evictions, and told its moment.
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
	cluster  *backup.Cluster // nil unless the server is Quord
	policies *policies       // nil unless users or keyspaces are copied
	limits   *limits         // nil unless the server has the role of a standby
	status   *status         // nil unless the server has taken the record

	ready           bool // the first copy has ended
	promotes        bool // the copy is that of a promotion
	looked, retried time.Time
}

// Open checks that the server of a login can be the standby, and prepares it. The caller calls Close unless there is an error.
func Open(ctx context.Context, login client.Login, o Options) (*Target, error) {
	t := &Target{o: o, Counts: migrate.NewProgress(o.Log, o.Show), retried: time.Now()}
	writer := login
	writer.Marked = o.role == 0 && !o.DryRun
	t.server = &migrate.Target{Deployment: deployment.New(writer), Database: migrate.AllDatabases, DryRun: o.DryRun}
	t.keys = &migrate.Mirror{
		Match: o.Only.Match, NoFunctions: !o.Only.All(), NoIndexes: !o.Only.HasIndexes(), Replace: o.Replace, DeleteSurplus: o.DeleteSurplus,
		Exclusive: o.role != 0, OnlyCopies: o.earlier != nil,
	}
	for database := range uint8(record.Databases) {
		if o.Only.HasDatabase(database) {
			t.keys.Databases = append(t.keys.Databases, int(database))
		}
	}
	if err := t.open(ctx, login); err != nil {
		return nil, errors.Join(err, t.Close(ctx, err))
	}
	return t, nil
}

func (t *Target) open(ctx context.Context, login client.Login) error {
	source, withPolicies := fmt.Sprintf("%.8s", t.o.Source), t.o.Users || t.o.Keyspaces
	var unrecorded error
	t.cluster, unrecorded = backup.Connect(ctx, login) // a Redis refuses, and the next step reports other errors
	switch {
	case unrecorded != nil && t.o.role != 0:
		return unrecorded
	case unrecorded != nil && withPolicies:
		return fmt.Errorf("--users and --keyspaces need a cluster of Quord: %w", unrecorded)
	case unrecorded != nil && t.o.DeleteSurplus && mayBeQuord(unrecorded): // at the source, all of the latest keys would be surplus
		return fmt.Errorf("--delete-surplus needs an answer to QUORD.RING, to make sure that the target is not the source: %w", unrecorded)
	case t.Cluster() == t.o.Source:
		return fmt.Errorf("%s belongs to the cluster that the archive comes from: want --addr of the standby", login.Addr)
	}
	if err := t.keys.Open(ctx, source, t.server, t.Counts); err != nil || t.o.DryRun {
		return err
	}
	if t.cluster == nil {
		return nil
	}
	first, job := admin.Standby{Source: source, Keyspaces: t.o.Keyspaces}, "standby of "+source
	if r := t.o.role; r != 0 {
		first.Period, first.Users, first.NoIndexes = r.Period(), t.o.Users, t.o.Only.NoIndexes
		first.StartedMillis = time.Now().UnixMilli()
		job, t.server.Job = r.Job("policies"), r.Job(keysWork)
	}
	if e := t.o.earlier; e != nil {
		first.TimeMillis, first.CopyingMillis, first.Problem = e.TimeMillis, e.CopyingMillis, e.Problem
		first.StartedMillis = max(first.StartedMillis, e.StartedMillis+1) // the earlier one may have had another clock
	}
	t.cluster.Begin(job)
	t.status, unrecorded = newStatus(ctx, t.cluster, first, t.o.Log)
	switch {
	case unrecorded != nil && t.o.role != 0, client.Code(unrecorded) == client.ReadOnly:
		return unrecorded
	case unrecorded != nil && t.o.Keyspaces: // their limits would hold twice
		return fmt.Errorf("--keyspaces needs nodes of this version, and the right to QUORD.BACKUP: %w", unrecorded)
	case unrecorded != nil:
		fmt.Fprintf(t.o.Log, "quord: warning: the status of the target will not show its lag: %v\n", unrecorded)
	}
	if t.o.role != 0 {
		t.limits = &limits{cluster: t.cluster, sourceMaxMemory: t.o.sourceMaxMemory, log: t.o.Log, said: map[string]bool{}}
	}
	if withPolicies {
		t.policies = &policies{Options: t.o, cluster: t.cluster, copied: t.keys.Copied(), said: map[string]bool{}}
	}
	return nil
}

// mayBeQuord reports whether an error of backup.Connect leaves the kind of the server open. Others do not know the command, or RESP3.
func mayBeQuord(err error) bool {
	return client.Code(err) == "NOPERM" || errors.Is(err, client.ErrUnreachable) || errors.Is(err, client.ErrClosed)
}

// Cluster implements archive.Mirror.
func (t *Target) Cluster() string {
	if t.cluster == nil {
		return ""
	}
	return t.cluster.ID()
}

// Only implements archive.Mirror.
func (t *Target) Only() backup.Selection { return t.o.Only }

// IsTemporary implements archive.Mirror.
func (t *Target) IsTemporary(err error) bool { return t.keys.IsTemporary(err) }

// Copy implements archive.Mirror.
func (t *Target) Copy(ctx context.Context, s *archive.State) error {
	restarted, err := t.keys.HasRestarted(ctx)
	if err != nil {
		return err
	}
	retries := isDue(&t.retried, retryEvery)
	t.policies.follow(ctx, s.Policies, retries) // first, so that new keys need not move to the slot of their keyspace
	if err := t.copyKeys(ctx, s, restarted, retries); err != nil || t.o.DryRun {
		return err
	}
	looks := isDue(&t.looked, lookEvery)
	if looks {
		t.keys.LookForEvictions(ctx)
		_ = t.policies.checkLimits(ctx, t.keys.KeepsSurplus()) // it fails only if the target does not answer, and Finish asks again
		t.limits.look(ctx, s.Policies)
	}
	problem := t.problem(s)
	t.status.update(ctx, s.Time, cmp.Or(problem, t.limits.problem()), looks)
	if t.promotes && !t.ready && problem != "" {
		fmt.Fprintf(t.o.Log, "quord: the copy as of %s is incomplete: %s\n", moment.Format(s.Time), problem)
	}
	if t.ready = t.ready || t.promotes; !t.ready {
		t.ready = true
		copied := "all keys as of " + moment.Format(s.Time) + " are copied, and the"
		if problem != "" {
			copied = fmt.Sprintf("the copy as of %s is incomplete: %s. The", moment.Format(s.Time), problem)
		}
		next := "press Ctrl-C before programs use the target"
		if t.o.role != 0 {
			next = "`quord standby promote` makes the cluster writable"
		}
		fmt.Fprintf(t.o.Log, "quord: %s changes are followed: %s\n", copied, next)
	}
	return nil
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
	for database, names := range s.Changed {
		if err := t.keys.Renew(ctx, s.Keys, database, names); err != nil {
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
	t.status.update(ctx, s.Time, t.problem(s), false)
	return err
}

// Close tells the server that the command ends, with an error or with nil.
func (t *Target) Close(ctx context.Context, failure error) error {
	ctx = context.WithoutCancel(ctx)
	err := t.status.end(ctx, failure != nil)
	if refused := t.policies.storeOwnUser(ctx); refused != nil { // last, because this connection may lose its rights
		err = errors.Join(refused, t.status.end(ctx, true))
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
