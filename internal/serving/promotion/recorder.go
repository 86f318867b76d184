package promotion

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

const (
	// recordEvery is the interval at which the record gets the moment that the cluster has. It is also the pause after a failure.
	recordEvery = 10 * time.Second
	// staleAfter is the age of an archive's end from which its writer must lag. An idle source writes a file every ten seconds.
	staleAfter = 15 * time.Second
)

// Moment is a moment of the source. Last tells that the archive was read to its end just now, and has no later one.
type Moment struct {
	At   time.Time
	Last bool
}

// Recorder keeps the record from which the cluster's status and metrics describe the standby. Update and End of nil do nothing.
type Recorder struct {
	host            Host
	present, stored admin.Standby
	due             time.Time // of the next moment
	failed          time.Time // of the latest update, if that has failed
}

// NewRecorder stores the first record of a copy that has no role, within a job.
func NewRecorder(h Host, job string, first admin.Standby) (*Recorder, error) {
	r := &Recorder{present: first}
	if err := r.start(h, job, nil); err != nil {
		return nil, err
	}
	return r, nil
}

// start stores the first record. check is that of Host.Begin.
func (r *Recorder) start(h Host, job string, check func(admin.Backups) error) error {
	r.host = h.Lasting()
	if err := h.Begin(job, check); err != nil {
		return unrecorded(err)
	}
	return r.store()
}

func unrecorded(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("record the state of the standby: %w", err)
}

func (r *Recorder) store() error {
	if err := r.host.Record(admin.StandbyParameter, r.present); err != nil {
		r.failed = r.host.Now()
		return unrecorded(err)
	}
	r.stored, r.failed = r.present, time.Time{}
	return nil
}

// errUnreachable marks an error of the registry as one that may pass.
var errUnreachable = errors.New("unreachable")

// announce records a moment before its changes are copied. So whenever the follower dies, the next one can tell whether its archive lacks
// changes that the cluster has. With always, it also stores a record that has not changed.
func (r *Recorder) announce(at time.Time, always bool) error {
	switch {
	case at.UnixMilli() != r.stored.Latest() || !r.failed.IsZero():
		r.present.CopyingMillis, r.present.WaitingMillis = at.UnixMilli(), 0
	case !always:
		return nil
	}
	err := r.store()
	if err == nil || r.host.Forbids(err) {
		return err
	}
	return fmt.Errorf("%w (%w)", err, errUnreachable)
}

// Update follows the copy of a moment. It stores another problem at once, and the rest if that is due.
func (r *Recorder) Update(m Moment, problem string) {
	if r == nil {
		return
	}
	now := r.host.Now()
	r.present.TimeMillis, r.present.CopyingMillis, r.present.WaitingMillis, r.present.Problem = m.At.UnixMilli(), 0, 0, problem
	if m.Last && now.Sub(m.At) > staleAfter {
		r.present.WaitingMillis = now.UnixMilli()
	}
	if r.present == r.stored || now.Before(r.due) && problem == r.stored.Problem || now.Sub(r.failed) < recordEvery {
		return
	}
	r.due = now.Add(recordEvery)
	worked := r.failed.IsZero()
	if err := r.store(); err != nil && worked {
		r.host.Logf("%v; trying again", err)
	}
}

// End deletes the record of a copy that has no role, or notes a failure in it.
func (r *Recorder) End(failed bool) (err error) {
	switch {
	case r == nil:
	case failed:
		r.present.Ended = true
		err = r.store()
	default:
		err = r.remove()
	}
	if err != nil {
		return fmt.Errorf("%w\nthe target counts as a running standby until `quord restore --abandon`", err)
	}
	return nil
}

func (r *Recorder) remove() error { return unrecorded(r.host.Record(admin.StandbyParameter, nil)) }
