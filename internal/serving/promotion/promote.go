package promotion

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

// Promotion makes a standby writable.
type Promotion struct {
	Host
	// Archive sets Source and End of some terms, and returns their copier. It is nil if the user has named no source.
	Archive func(*Terms) (Copier, error)
	// CheckLimits returns an error if a limit would evict copied keys.
	CheckLimits func() error
	// Force promotes a cluster that is not one whole moment. DryRun only returns the moment that the follower has recorded.
	Force, DryRun bool

	standing
}

// sourceAdvice follows each advice to force a promotion.
const sourceAdvice = "unless the follower runs, name the archive as SOURCE: --force alone leaves out the writes that only the archive has"

// Promote promotes the cluster. It can be repeated, also after a crash.
func (p *Promotion) Promote() (r Result, err error) {
	if p.standing, err = askStanding(p); err != nil {
		return r, err
	}
	switch {
	case p.role == 0:
		return r, errors.New("the cluster is no standby of `quord standby follow`, and takes writes")
	case p.DryRun:
		r = p.recorded()
		r.Promoted = !p.role.IsStandby()
		return r, p.checkLimits()
	}
	// An earlier command may have died while it changed the role. A node that has been away also catches up with the registry.
	if err := raise(p, p.role); err != nil {
		return r, err
	}
	if err := p.readRegistry(p); err != nil {
		return r, err
	}
	if !p.role.IsStandby() {
		return p.complete(p.recorded())
	}
	if err := p.checkLimits(); err != nil {
		return r, err
	}
	if p.record != nil && !p.record.Paused {
		answer, err := p.askFollower()
		if answer.Warning != "" {
			quoted := strconv.Quote(answer.Warning)
			p.Logf("warning: %s", quoted[1:len(quoted)-1])
		}
		if err == nil {
			p.standing, err = askStanding(p)
		}
		switch {
		case err != nil:
			return r, fmt.Errorf("%w\nthe follower may still promote the cluster: repeat the command", err)
		case !p.role.IsStandby() && answer.TimeMillis == 0:
			return p.complete(p.recorded())
		case !p.role.IsStandby():
			return p.complete(Result{At: timeOf(answer.TimeMillis), Whole: answer.Whole})
		case answer.Ended && !p.Force && p.Archive == nil:
			return r, errors.New("the follower has not promoted the cluster, and its output says why: want --force to take the keys as they are\n" + sourceAdvice)
		}
		p.Logf("the follower has ended, or does not answer")
	}
	if p.Archive != nil && p.record != nil {
		return p.withArchive()
	}
	return p.asItIs()
}

// checkLimits refuses a limit that is far too low while the follower still runs, so that the user can raise it and repeat the command. It
// warns of other exceeded limits, because the follower's output may have no reader.
func (p *Promotion) checkLimits() error {
	if !p.role.IsStandby() {
		return nil
	}
	err := p.CheckLimits()
	switch {
	case err == nil:
	case p.Force || p.DryRun:
		p.Logf("warning: %v", err)
	default:
		return fmt.Errorf("%w\nthe cluster is not promoted: want --force to accept that\n%s", err, sourceAdvice)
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
func (p *Promotion) askFollower() (answer admin.Promotion, err error) {
	defer func() { // a message that stays has no effect
		h := p.Lasting()
		_ = errors.Join(h.Record(admin.PromotionParameter, nil), h.Record(admin.PromotingParameter, nil))
	}()
	request := admin.Promotion{Request: 1 + int64(p.Random()%(1<<52)), Force: p.Force}
	p.Show("asking the follower")
	var started int64 // the start of the follower that has answered
	// The silence is counted in beats. While this process or its node stalls, the follower has nothing to answer.
	for heard := int64(0); !answer.Ended && request.Beat-heard < int64(silence/beatEvery); request.Beat++ {
		if err := p.Record(admin.PromotionParameter, request); err != nil {
			return answer, err
		}
		if err := p.Sleep(beatEvery); err != nil {
			return answer, err
		}
		records, err := p.Records()
		if err != nil {
			return answer, err
		}
		if a := records.Promoting; a != nil && a.Request == request.Request && *a != answer {
			answer, heard = *a, request.Beat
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
func (p *Promotion) withArchive() (Result, error) {
	stop, err := announceTakeover(p)
	if err != nil {
		return Result{}, err
	}
	defer stop()
	// A follower that is starting now may have missed the announcement, and must count as the earlier one.
	p.record.StartedMillis = max(p.record.StartedMillis, p.Now().Add(silence).UnixMilli())
	t := &Terms{
		Users: p.record.Users, Keyspaces: p.record.Keyspaces, NoIndexes: p.record.NoIndexes,
		Role: p.role, Earlier: p.record, Takeover: &admin.Promotion{Force: p.Force},
	}
	c, err := p.Archive(t)
	if err != nil {
		return Result{}, fmt.Errorf("%w\nwith --force and no SOURCE, the command takes the keys that the cluster has", err)
	}
	if t.Source != p.record.Source {
		return Result{}, fmt.Errorf("this standby follows the cluster %s, and the archive is of %s", p.record.Source, t.Source)
	}
	return Follow(p.Host, c, t)
}

// asItIs promotes the cluster with the keys that it has. That needs Force even if the follower has ended at a whole moment, because the
// archive may have later writes.
func (p *Promotion) asItIs() (Result, error) {
	r := p.recorded()
	switch {
	case p.record == nil:
		p.Logf("warning: no follower has begun to copy, so SOURCE has no effect: to get the keys of the archive, run `quord standby follow` first")
	case p.Force:
		p.Logf("warning: without SOURCE, the cluster does not get the writes that only the archive has")
	}
	if !p.Force {
		why := "the cluster is not one whole moment, because it may have parts of the changes after " + p.Describe(r.At)
		switch {
		case r.At.IsZero():
			why = "the cluster is not one whole moment, because its first copy is unfinished"
		case p.record.Paused && p.record.CopyingMillis == 0:
			why = "the follower has ended at the moment " + p.Describe(r.At) + ", and only the archive can tell what the cluster lacks"
		}
		return Result{}, errors.New(why + ": want SOURCE, or --force to take the keys as they are")
	}
	if p.record != nil && (p.record.Users || p.record.Keyspaces) {
		p.Logf("warning: only the archive has the W of the keyspaces, and the user of the follower: set these yourself")
	}
	if err := p.promoteTablets(); err != nil {
		return Result{}, err
	}
	return p.complete(r)
}

// promoteTablets makes at least one tablet writable. It begins an attempt first, so that no follower still writes to the other ones.
func (p *Promotion) promoteTablets() error {
	err := p.Begin(p.role.Job(keysWork), nil)
	if err == nil {
		_, _, err = p.Raise(p.role.Promoted())
	}
	if failed := p.Begin("", nil); failed != nil || err == nil {
		return errors.Join(err, failed)
	}
	if _, highest, unknown := p.Roles(); unknown != nil || highest != p.role.Promoted() {
		return errors.Join(err, unknown)
	}
	return nil
}

// complete ends a promotion that has reached a tablet. The end of the record puts the limits of keyspaces in force.
func (p *Promotion) complete(r Result) (Result, error) {
	if err := raise(p, p.role.Promoted()); err != nil {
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
		p.Logf("warning: %s", lacking)
	}
	return r, p.Record(admin.StandbyParameter, nil)
}
