package promotion

import (
	"cmp"
	"fmt"

	"github.com/quorddb/quord/internal/base/admin"
)

// Discard is the number of --discard-writes, or 0 without that flag. With the number N, a cluster begins the period N+1.
//
// A supervisor may start a command line with the flag again when programs use the cluster: after the promotion, or after the user has given up.
// So each number counts for one try in a cluster, whether that succeeds or not.
type Discard int64

// FirstDiscard is the flag without a number.
const FirstDiscard Discard = 1

// String returns the flag as the user types it.
func (d Discard) String() string {
	if d == FirstDiscard {
		return "--discard-writes"
	}
	return fmt.Sprint("--discard-writes=", int64(d))
}

// dueDiscard returns the only number that counts. A recovery may have set the registry back, so the role sets a minimum.
func (s standing) dueDiscard() Discard { return Discard(max(s.discarded+1, s.role.Period())) }

// maxSkipped bounds the numbers that a mistyped one uses up.
const maxSkipped = 20

// use returns 0 if a number is used up, and an error if it is too high. Unless it is a dry run, even such a number is used up afterwards,
// because it would count later.
func (s *standing) use(d Discard, dryRun bool) (Discard, error) {
	due := s.dueDiscard()
	if d < due {
		return 0, nil
	}
	if !dryRun && d <= due+maxSkipped {
		s.discarded = int64(d)
	}
	if d > due {
		return 0, fmt.Errorf("%s is not for this cluster: want %s", d, s.dueDiscard())
	}
	return d, nil
}

// Use records a try in the cluster, unless it is a dry run. It returns d if the number counts, and that even with an error if the cluster
// cannot become a standby now. The caller calls it before all other steps that may fail.
func (d Discard) Use(h Host, dryRun bool) (Discard, error) {
	var s standing
	var unfit error
	s.lowest, s.role, unfit = h.Raise(0) // a node that has been away first catches up with the registry
	if err := s.readRegistry(h); err != nil {
		return 0, d.Unrecorded(err, dryRun)
	}
	before := s.discarded
	counted, refusal := s.use(d, dryRun)
	if s.discarded != before {
		if err := h.Record(admin.DiscardedParameter, s.discarded); err != nil {
			return 0, d.Unrecorded(cmp.Or(unfit, err), dryRun)
		}
	}
	if counted == 0 && refusal == nil {
		h.Logf("%s is used up in this cluster, and has no effect", d)
		return 0, nil
	}
	return counted, cmp.Or(refusal, unfit)
}

// Unrecorded adds a warning to an error that has kept Use from recording the try.
func (d Discard) Unrecorded(err error, dryRun bool) error {
	if dryRun {
		return err
	}
	return fmt.Errorf("%w\nthis try of %s is not recorded, so a later one may delete keys: if you give up, stop the command's supervisor", err, d)
}
