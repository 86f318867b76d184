package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/migrate"
	"github.com/quorddb/quord/internal/cli/moment"
)

// Result is the state in which Follow or Promote leave a cluster.
type Result struct {
	// At is the moment of the source that the cluster has; zero if that is unknown. Whole tells that it has exactly the keys of that moment.
	At    time.Time
	Whole bool
	// Promoted tells that the cluster takes the writes of clients.
	Promoted bool
	// Followed tells that Follow has given the cluster the role of a standby, or has found it so.
	Followed bool
	// Counts are those of the latest comparison of all keys, or nil.
	Counts *migrate.Progress
}

// Follow makes a cluster a standby, and keeps it at the end of an archive until ctx ends or Promote asks. o chooses no keys.
// d is a result of Discard.Use.
func Follow(ctx context.Context, login client.Login, p *archive.Plan, o Options, d Discard) (Result, error) {
	c, err := connect(ctx, login)
	if err != nil {
		return Result{}, err
	}
	defer c.Close()
	if !o.DryRun {
		if err := yieldToTakeover(ctx, c); err != nil {
			return Result{}, err
		}
	}
	o.Source = p.Backup().Cluster
	if err := become(ctx, c, &o, d); err != nil {
		return Result{}, err
	}
	if err := abandonRestores(ctx, c, &o); err != nil {
		return Result{Followed: true}, err
	}
	r, err := follow(ctx, c, login, p, o, nil)
	r.Followed = true
	return r, err
}

func connect(ctx context.Context, login client.Login) (*backup.Cluster, error) {
	c, err := backup.Connect(ctx, login)
	if err != nil {
		return nil, fmt.Errorf("%w\nthe target must be a cluster of Quord: `quord restore --follow` writes to other servers", err)
	}
	return c, nil
}

// follower is the archive.Mirror of a cluster that has the role of a standby.
type follower struct {
	*Target
	plain     *backup.Cluster // has no job, so it outlasts the role
	listener  *listener
	begun     bool     // it has an attempt for the keys
	overtaken bool     // the record is that of another follower
	warnings  []string // see admin.Promotion.Warning
	Result
}

// follow runs a follower. With a request, it promotes the cluster after its first copy.
func follow(ctx context.Context, c *backup.Cluster, login client.Login, p *archive.Plan, o Options, request *admin.Promotion) (Result, error) {
	if err := o.checkMoment(p.Time, request); err != nil {
		return Result{}, err
	}
	o.Replace, o.DeleteSurplus = true, true
	o.sourceMaxMemory, _ = strconv.ParseInt(p.Backup().Settings["maxmemory"], 10, 64) // 0 if it is unknown
	t, err := Open(ctx, login, o)
	if err != nil {
		return Result{}, err
	}
	t.promotes = request != nil
	following, end := context.WithCancel(ctx)
	defer end()
	f := &follower{Target: t, plain: c, listener: &listener{cluster: c.Another(), role: o.role, end: end, request: request}}
	if !o.DryRun && request == nil {
		f.listener.start(ctx)
	}
	at, err := p.Standby(following, f, o.DryRun, o.Progress)
	f.At, f.Result.Counts = at, t.Counts
	if f.overtaken { // without the advice to repeat the command
		err = errOvertaken
	}
	if f.Promoted && err != nil {
		fmt.Fprintf(o.Log, "quord: warning: %v\n", err)
		err = nil
	}
	return f.Result, errors.Join(err, f.close(context.WithoutCancel(ctx)))
}

// checkMoment returns an error if the end of the archive would set the standby back. A forced promotion only gets a warning.
func (o *Options) checkMoment(end time.Time, request *admin.Promotion) error {
	if o.earlier == nil || end.UnixMilli() >= o.earlier.Latest() {
		return nil
	}
	behind := fmt.Sprintf("the archive ends at %s, and the standby has changes until %s", moment.Format(end), moment.Format(timeOf(o.earlier.Latest())))
	switch {
	case request == nil:
		return fmt.Errorf("%s: want a complete archive, or %s to lose the later changes", behind, o.discard)
	case !request.Force:
		return fmt.Errorf("%s: want a complete archive, --force without SOURCE to keep the later changes, or SOURCE and --force to lose them", behind)
	}
	fmt.Fprintf(o.Log, "quord: warning: %s, so it is set back\n", behind)
	return nil
}

// Copy implements archive.Mirror.
func (f *follower) Copy(ctx context.Context, s *archive.State) error {
	if err := f.prepare(ctx, s.Time); err != nil {
		return err
	}
	if err := f.Target.Copy(ctx, s); err != nil {
		return err
	}
	f.listener.noteReady()
	return nil
}

// errOvertaken ends one of two followers. Otherwise each would supersede the other's attempt, and compare all keys, again and again.
var errOvertaken = errors.New("another `quord standby` has taken over this cluster: only one follower may run. To go on here, stop the other one and its unit")

// prepare precedes the writes of a moment.
func (f *follower) prepare(ctx context.Context, at time.Time) error {
	if f.o.DryRun {
		return nil
	}
	records, err := askRecords(ctx, f.plain)
	if err != nil {
		return err
	}
	if r, own := records.Standby, &f.status.stored; r.IsRole() {
		setsBack := !f.begun && r.Latest() > max(at.UnixMilli(), own.Latest()) // an earlier follower has gone on while this one was loading
		if f.overtaken = setsBack || r.StartedMillis > own.StartedMillis; f.overtaken {
			return errOvertaken
		}
		if !f.promotes && isTakeover(records.Promotion) {
			err := yieldToTakeover(ctx, f.plain)
			if f.overtaken = errors.Is(err, errTakeover); err != nil {
				return err
			}
			return f.prepare(ctx, at) // the promotion may have changed the record before it has ended
		}
	}
	if !f.begun { // only now, because that supersedes the attempt of a follower which may still run
		if err := f.server.BeginAttempt(ctx, f.server.Job); err != nil {
			return err
		}
		if f.begun = f.server.Attempt() != 0; !f.begun {
			return client.ErrNoAttempt
		}
	}
	return f.status.announce(ctx, at)
}

// Finish implements archive.Mirror. It promotes the cluster if that was asked for.
func (f *follower) Finish(ctx context.Context, s *archive.State) error {
	err := f.keys.Finish(ctx, s.Keys)
	f.Whole = err == nil && !s.Omitted
	request := f.listener.accepted()
	var unfit error
	if request != nil && (f.Whole || request.Force) {
		err = errors.Join(err, f.policies.finish(ctx))
		unfit = f.limits.check(ctx, s.Policies)
	}
	f.status.update(ctx, s.Time, cmp.Or(f.problem(s), f.limits.problem()), false)
	f.warnings = s.Doubts
	if err != nil || !f.Whole {
		f.warnings = append(f.warnings, "the cluster lacks something of that moment, which the output of the follower names")
	}
	if unfit != nil {
		err = errors.Join(err, unfit)
		f.warnings = append(f.warnings, f.limits.problem()+": the output of the follower has the details")
	}
	switch {
	case request == nil:
		return err
	case !request.Force && (err != nil || !f.Whole):
		return errors.Join(err, errors.New("the cluster is not promoted: want --force to accept that"))
	}
	failed := promoteTablets(ctx, f.plain, f.o.role, func(command ...any) (any, error) { return f.server.Do(ctx, 0, command...) })
	f.Promoted = failed == nil
	return errors.Join(err, failed)
}

// close records how the follower has ended, and disconnects.
func (f *follower) close(ctx context.Context) (err error) {
	replaced := f.listener.stop()
	switch {
	case f.o.DryRun:
	case f.overtaken:
		f.listener.answered.Request = 0 // the other follower answers
	case f.Promoted:
		f.cluster.Begin("")
		if err = f.policies.storeOwnUser(ctx); err == nil { // until then the record tells Promote that this is missing
			err = f.status.store(ctx, nil)
		}
		if err != nil {
			f.warnings = append(f.warnings, "the follower has failed after the tablets became writable, and its output says why")
			err = fmt.Errorf("%w\nthe cluster takes writes, but its promotion is unfinished: repeat `quord standby promote`", err)
		}
	case replaced:
		err = errors.New("another command has promoted the cluster, or has made it a standby anew")
	default:
		last := f.status.present
		last.Paused = true
		err = f.status.store(ctx, &last)
	}
	f.listener.answer(ctx, f.Result, strings.Join(f.warnings, "; "))
	return errors.Join(err, f.disconnect())
}
