package promotion

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

// Result is the state in which a follower or a promotion leaves a cluster.
type Result struct {
	// At is the moment of the source that the cluster has; zero if that is unknown. Whole tells that it has exactly the keys of that moment.
	At    time.Time
	Whole bool
	// Promoted tells that the cluster takes the writes of clients.
	Promoted bool
}

// The kinds of a follower's work. Each is a job with attempts of its own.
const keysWork, policiesWork = "keys", "policies"

const (
	// maxTries bounds the tries of the first copy, of the last one, and of the promotion. tryAgain is the pause between them.
	maxTries = 10
	tryAgain = time.Second
)

// Follower decides when a Copier may write, and promotes the cluster if that is asked for.
type Follower struct {
	host   Host // has no job, so it outlasts the role
	copier Copier
	terms  *Terms
	record Recorder

	moment  Moment
	begun   bool // it has an attempt for the keys, and no command of that has failed
	sent    bool // the promotion was sent within its latest attempt
	verdict Verdict
	answer  admin.Promotion // the listener's latest one

	mu      sync.Mutex
	state   state
	request *admin.Promotion
}

// Follow keeps a standby at the end of an archive, until the user interrupts it or a promotion asks. t has passed Become.
func Follow(h Host, c Copier, t *Terms) (Result, error) {
	f := &Follower{host: h, copier: c, terms: t}
	if err := f.start(); err != nil {
		return Result{}, err
	}
	stop := func() {}
	if t.Takeover == nil {
		stop = h.Lasting().Beside(f.listen) // the last copy may take long
	}
	at, err := c.Run(f)
	stop()
	return f.end(at, err)
}

// start makes the record that of this follower.
func (f *Follower) start() error {
	t := f.terms
	if err := t.CheckMoment(f.host); err != nil {
		return err
	}
	records, err := f.copier.Open(t)
	if err != nil {
		return err
	}
	first := &f.record.present
	*first = admin.Standby{
		Source: t.Source, Keyspaces: t.Keyspaces, Users: t.Users, NoIndexes: t.NoIndexes, Period: t.Role.Period(), StartedMillis: f.host.Now().UnixMilli(),
	}
	if e := t.Earlier; e != nil {
		first.TimeMillis, first.CopyingMillis, first.Problem = e.TimeMillis, e.CopyingMillis, e.Problem
		first.StartedMillis = max(first.StartedMillis, e.StartedMillis+1) // the earlier one may have had another clock
	}
	check := f.inherit
	return f.record.start(records, t.Role.Job(policiesWork), func(b admin.Backups) error {
		err := check(b)
		check = f.checkRecord
		return err
	})
}

// inherit looks at the record that the follower is about to replace. The earlier follower may have gone on since Terms.Earlier was read.
// If it has passed the end of the archive, the registry refuses the new record.
func (f *Follower) inherit(b admin.Backups) error {
	switch r, own := b.Standby, &f.record.present; {
	case !r.IsRole() || r.Period != own.Period:
	case r.StartedMillis >= own.StartedMillis:
		return errOvertaken
	case r.Latest() > own.Latest() && r.Latest() <= f.terms.End.UnixMilli():
		own.TimeMillis, own.CopyingMillis = r.TimeMillis, r.CopyingMillis
	}
	return nil
}

// errOvertaken ends one of two followers. Otherwise each would supersede the other's attempt, and compare all keys, again and again.
var errOvertaken = errors.New("another `quord standby` has taken over this cluster: only one follower may run. To go on here, stop the other one and its unit")

// checkRecord returns errOvertaken if a later follower has started.
func (f *Follower) checkRecord(b admin.Backups) error {
	if r, own := b.Standby, &f.record.present; r.IsRole() && r.Period >= own.Period && r.StartedMillis > own.StartedMillis {
		f.enter(overtaken)
		return errOvertaken
	}
	return nil
}

// MayPass reports whether Copy may succeed after an error.
func (f *Follower) MayPass(err error) bool {
	s, _ := f.current()
	return s < replaced && (errors.Is(err, errUnreachable) || f.host.MayPass(err))
}

// persist calls step, and again after an error that may pass. So the failure of a node ends neither a follower nor a promotion.
func (f *Follower) persist(step func() error) error {
	for try := 1; ; try++ {
		err := step()
		if err == nil || try == maxTries || !f.MayPass(err) {
			return err
		}
		f.host.Logf("%v; trying again", err)
		if f.host.Sleep(tryAgain) != nil {
			return err
		}
	}
}

// Copy brings the cluster to a moment.
func (f *Follower) Copy(m Moment) error {
	f.moment = m
	if s, _ := f.current(); s == following {
		return f.copy()
	}
	if err := f.persist(f.copy); err != nil {
		return err
	}
	f.enter(following)
	if f.terms.Takeover != nil {
		f.accept(f.terms.Takeover)
	}
	return nil
}

// copy is one try of Copy. After a failure, the next one begins an attempt and compares all keys, because a write may be late.
func (f *Follower) copy() error {
	if err := f.yield(); err != nil {
		return err
	}
	anew := !f.begun
	if anew { // only now, because that supersedes the attempt of a follower which may still run
		if err := f.copier.Begin(f.terms.Role.Job(keysWork)); err != nil {
			return err
		}
		f.sent = false
	}
	if err := f.record.announce(f.moment.At, anew); err != nil {
		return err
	}
	problem, err := f.copier.Copy(anew)
	if f.begun = err == nil; err != nil {
		return err
	}
	f.record.Update(f.moment, problem)
	return nil
}

// yield returns an error if another follower or a promotion has taken the place of this one.
func (f *Follower) yield() error {
	s, _ := f.current()
	h := f.host
	if s != loading { // an interruption leaves a whole moment
		h = h.Lasting()
	}
	for {
		records, err := h.Records()
		if err == nil {
			err = f.checkRecord(records)
		}
		switch r := records.Standby; {
		case err != nil || !r.IsRole() || r.Period != f.terms.Role.Period():
			return err
		case f.terms.Takeover != nil || !isTakeover(records.Promotion):
			return nil
		}
		err = yieldToTakeover(h) // the promotion may change the record before it ends
		if errors.Is(err, errTakeover) {
			f.enter(overtaken)
		}
		if err != nil {
			return err
		}
	}
}

// Finish follows the last Copy. It promotes the cluster if that was asked for.
func (f *Follower) Finish() error {
	_, request := f.current()
	if request == nil {
		f.judge(nil)
		return f.verdict.Err
	}
	if err := f.persist(func() error { return f.settle(f.promote(request)) }); err != nil {
		return err
	}
	f.enter(promoted)
	return f.verdict.Err
}

func (f *Follower) judge(request *admin.Promotion) {
	f.verdict = f.copier.Finish(request)
	f.record.Update(f.moment, f.verdict.Problem)
}

// promote makes all tablets writable within the attempt that has written the keys. So no tablet is promoted if another attempt has begun since.
func (f *Follower) promote(request *admin.Promotion) error {
	if !f.begun {
		if err := f.copy(); err != nil {
			return err
		}
	}
	f.begun = false
	f.judge(request)
	switch v := f.verdict; {
	case request.Force || v.Err == nil && v.Whole:
	case f.MayPass(v.Err):
		return v.Err
	default:
		return errors.Join(v.Err, errors.New("the cluster is not promoted: want --force to accept that\n"+sourceAdvice))
	}
	if _, _, err := f.copier.Roles(); err != nil { // a tablet that was set back has lost the attempt, and the others must not go ahead
		return err
	}
	f.sent = true
	_, _, err := f.copier.Raise(f.terms.Role.Promoted())
	return err
}

// settle returns the error of promote, or nil if the cluster is promoted with this follower's keys nevertheless. The command may have
// reached some tablets, or a rival may have promoted them. But a rival changes no key before the record is its own.
func (f *Follower) settle(failure error) error {
	if failure == nil || !f.sent {
		return failure
	}
	h, done := f.host.Lasting(), f.terms.Role.Promoted()
	_, highest, err := h.Roles()
	if err == nil && highest != done {
		return failure
	}
	if err == nil {
		err = raise(h, done)
	}
	var records admin.Backups
	if err == nil {
		records, err = h.Records()
	}
	if err != nil {
		return errors.Join(err, failure)
	}
	if r := records.Standby; r == nil || r.StartedMillis != f.record.present.StartedMillis {
		f.enter(replaced)
		return failure
	}
	return nil
}

// end records how the follower has ended, and answers the promotion. at and err are the results of Copier.Run.
func (f *Follower) end(at time.Time, err error) (Result, error) {
	s, request := f.current()
	r := Result{At: at, Whole: f.verdict.Whole, Promoted: s == promoted}
	switch s {
	case overtaken: // the other follower answers
		return Result{}, errOvertaken
	case replaced:
		r, err = Result{}, errors.Join(err, errors.New("another command has promoted the cluster, or has made it a standby anew"))
	case promoted:
		if err != nil {
			f.host.Logf("warning: %v", err)
		}
		err = f.release()
		f.answer.TimeMillis, f.answer.Whole = at.UnixMilli(), r.Whole
	default:
		f.record.present.Paused = true
		err = errors.Join(err, f.record.store())
	}
	if request != nil && f.terms.Takeover == nil {
		f.answer.Ended, f.answer.Warning = true, strings.Join(f.verdict.Warnings, "; ")
		_ = f.host.Lasting().Record(admin.PromotingParameter, f.answer) // the promotion notices the silence
	}
	return r, err
}

// release stores the follower's own user, and then deletes the record. Until then the record tells a promotion that this is missing.
func (f *Follower) release() error {
	err := f.record.host.Begin("", nil)
	if err == nil {
		err = f.copier.Release()
	}
	if err == nil {
		err = f.record.remove()
	}
	if err == nil {
		return nil
	}
	f.verdict.Warnings = append(f.verdict.Warnings, "the follower has failed after the tablets became writable, and its output says why")
	return fmt.Errorf("%w\nthe cluster takes writes, but its promotion is unfinished: repeat `quord standby promote`", err)
}
