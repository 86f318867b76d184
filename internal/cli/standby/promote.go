package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/moment"
)

// Promotion makes a standby writable.
type Promotion struct {
	Login client.Login
	// Plan returns the plan for the end of the archive. It is nil if the user has named no source.
	Plan func() (*archive.Plan, error)
	// Force promotes a cluster that is not one whole moment. DryRun only returns the moment that the follower has recorded.
	Force, DryRun bool
	// Loaded is that of Options.
	Loaded func(users string)
	backup.Progress

	cluster *backup.Cluster
	standing
}

// Promote promotes the cluster. It can be repeated, also after a crash.
func (p *Promotion) Promote(ctx context.Context) (r Result, err error) {
	if p.cluster, err = backup.Connect(ctx, p.Login); err != nil {
		return r, err
	}
	defer p.cluster.Close()
	if p.standing, err = askStanding(ctx, p.cluster); err != nil {
		return r, err
	}
	switch {
	case p.role == 0:
		return r, errors.New("the cluster is no standby of `quord standby follow`, and takes writes")
	case p.DryRun:
		r = p.recorded()
		r.Promoted = !p.role.IsStandby()
		return r, p.checkLimits(ctx)
	}
	// An earlier command may have died while it changed the role. A node that has been away also catches up with the registry.
	if err := raise(ctx, p.cluster, p.role); err != nil {
		return r, err
	}
	if err := p.readRegistry(ctx, p.cluster); err != nil {
		return r, err
	}
	if !p.role.IsStandby() {
		return p.complete(ctx, p.recorded())
	}
	if err := p.checkLimits(ctx); err != nil {
		return r, err
	}
	if p.record != nil && !p.record.Paused {
		answer, err := p.askFollower(ctx)
		if answer.Warning != "" {
			quoted := strconv.Quote(answer.Warning)
			fmt.Fprintf(p.Log, "quord: warning: %s\n", quoted[1:len(quoted)-1])
		}
		if err == nil {
			p.standing, err = askStanding(ctx, p.cluster)
		}
		switch {
		case err != nil:
			return r, fmt.Errorf("%w\nthe follower may still promote the cluster: repeat the command", err)
		case !p.role.IsStandby():
			return p.complete(ctx, Result{At: timeOf(answer.TimeMillis), Whole: answer.Whole})
		case answer.Ended && !p.Force:
			return r, errors.New("the follower has not promoted the cluster, and its output says why: want --force to take the keys as they are")
		}
		fmt.Fprintln(p.Log, "quord: the follower has ended, or does not answer")
	}
	if p.Plan != nil && p.record != nil {
		return p.withArchive(ctx)
	}
	return p.asItIs(ctx)
}

// checkLimits refuses a limit that is far too low while the follower still runs, so that the user can raise it and repeat the command. It
// warns of other exceeded limits, because the follower's output may have no reader.
func (p *Promotion) checkLimits(ctx context.Context) error {
	if !p.role.IsStandby() {
		return nil
	}
	l := limits{cluster: p.cluster, log: p.Log, said: map[string]bool{}}
	err := l.judge(ctx, false, func(backup.Keyspace) bool { return true }) // only the follower knows the limits of the source
	switch {
	case err == nil:
	case p.Force || p.DryRun:
		fmt.Fprintf(p.Log, "quord: warning: %v\n", err)
	default:
		return fmt.Errorf("%w\nthe cluster is not promoted: want --force to accept that", err)
	}
	return nil
}

func timeOf(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis)
}

// recorded returns the moment that the follower has recorded last.
func (p *Promotion) recorded() Result {
	if p.record == nil {
		return Result{}
	}
	return Result{At: timeOf(p.record.TimeMillis)}
}

// askFollower asks the follower to promote the cluster, and returns its last answer when it has ended, is silent, or has restarted.
func (p *Promotion) askFollower(ctx context.Context) (answer admin.Promotion, err error) {
	defer func() { // a message that stays has no effect
		briefly, cancel := context.WithTimeout(context.WithoutCancel(ctx), silence)
		defer cancel()
		_ = errors.Join(tell(briefly, p.cluster, asking, nil), tell(briefly, p.cluster, answering, nil))
	}()
	request := admin.Promotion{Request: 1 + rand.Int64N(1<<52), Force: p.Force}
	p.Show("asking the follower")
	var started int64 // the start of the follower that has answered
	for heard := time.Now(); !answer.Ended && time.Since(heard) < silence; request.Beat++ {
		if err := tell(ctx, p.cluster, asking, &request); err != nil {
			return answer, err
		}
		if !pause(ctx, beatEvery) {
			return answer, errors.New("interrupted")
		}
		records, err := askRecords(ctx, p.cluster)
		if err != nil {
			return answer, err
		}
		if a := records.Promoting; a != nil && a.Request == request.Request && *a != answer {
			answer, heard = *a, time.Now()
			p.Show("the follower copies the rest")
		}
		if r := records.Standby; r != nil && answer.Request != 0 {
			if started = cmp.Or(started, r.StartedMillis); r.StartedMillis > started { // each life in a crash loop may answer
				break
			}
		}
	}
	return answer, nil
}

// withArchive takes the place of the follower.
func (p *Promotion) withArchive(ctx context.Context) (Result, error) {
	stop, err := announceTakeover(ctx, p.cluster)
	if err != nil {
		return Result{}, err
	}
	defer stop()
	// A follower that is starting now may have missed the announcement, and must count as the earlier one.
	p.record.StartedMillis = max(p.record.StartedMillis, time.Now().Add(silence).UnixMilli())
	plan, err := p.Plan()
	if err != nil {
		return Result{}, fmt.Errorf("%w\nwith --force and no SOURCE, the command takes the keys that the cluster has", err)
	}
	o := Options{
		Source: plan.Backup().Cluster, Only: backup.Selection{NoIndexes: p.record.NoIndexes}, Users: p.record.Users, Keyspaces: p.record.Keyspaces,
		Loaded: p.Loaded, Progress: p.Progress, role: p.role, earlier: p.record,
	}
	if source := fmt.Sprintf("%.8s", o.Source); source != p.record.Source {
		return Result{}, fmt.Errorf("this standby follows the cluster %s, and the archive is of %s", p.record.Source, source)
	}
	return follow(ctx, p.cluster, p.Login, plan, o, &admin.Promotion{Force: p.Force})
}

// asItIs promotes the cluster with the keys that it has. That needs Force even if the follower has ended at a whole moment, because the
// archive may have later writes.
func (p *Promotion) asItIs(ctx context.Context) (Result, error) {
	r := p.recorded()
	if !p.Force {
		why := "the cluster is not one whole moment, because it may have parts of the changes after " + moment.Format(r.At)
		switch {
		case r.At.IsZero():
			why = "the cluster is not one whole moment, because its first copy is unfinished"
		case p.record.Paused && p.record.CopyingMillis == 0:
			why = "the follower has ended at the moment " + moment.Format(r.At) + ", and only the archive can tell what the cluster lacks"
		}
		return Result{}, errors.New(why + ": want SOURCE, or --force to take the keys as they are")
	}
	if p.record != nil && (p.record.Users || p.record.Keyspaces) {
		fmt.Fprintln(p.Log, "quord: warning: only the archive has the W of the keyspaces, and the user of the follower: set these yourself")
	}
	c := client.New(p.cluster.Login(), time.Minute)
	defer c.Close()
	if err := c.BeginAttempt(ctx, p.role.Job(keysWork)); err != nil { // no follower writes to any tablet afterwards
		return Result{}, err
	}
	if err := promoteTablets(ctx, p.cluster, p.role, func(command ...any) (any, error) { return c.Do(ctx, command...) }); err != nil {
		return Result{}, err
	}
	return p.complete(ctx, r)
}

// complete ends a promotion that has reached a tablet. The end of the record puts the limits of keyspaces in force.
func (p *Promotion) complete(ctx context.Context, r Result) (Result, error) {
	if err := raise(ctx, p.cluster, p.role.Promoted()); err != nil {
		return Result{}, fmt.Errorf("%w\nsome tablets take writes already: repeat the command", err)
	}
	if r.Promoted = true; p.record == nil {
		return r, nil
	}
	if p.record.Users && !p.role.IsStandby() {
		const lacking = "the promotion is unfinished, so the user of the follower may lack the password and rights of the source"
		if !p.Force {
			return r, errors.New(lacking + ": set these yourself, and then repeat the command with --force")
		}
		fmt.Fprintf(p.Log, "quord: warning: %s\n", lacking)
	}
	_, err := p.cluster.Do(ctx, "QUORD.BACKUP", "STANDBY", "null")
	return r, err
}
