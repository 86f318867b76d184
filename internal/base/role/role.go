// Package role tells whether a tablet belongs to a standby.
//
// Each tablet records its Role in its own log, and splits and snapshots carry it. A role only rises, so a late command of a stalled node
// cannot bring an earlier one back. Each time that a cluster is made a standby, a new period begins.
//
// A standby takes only writes that belong to an attempt (QUORD.ATTEMPT), and lets only the jobs of its follower begin attempts. Each
// change of the role supersedes all attempts. So no follower can write after the promotion, or in a later period. Imports and restores
// also send QUORD.FOLLOW. Their writes outside of an attempt, and the beginning of each attempt, then carry the Mark of a role.
//
// The registry has a copy of the role, which follows when all tablets have it. A hint carries the role that its node knew from there.
//
// The package is pure.
package role

import (
	"math"
	"strconv"
	"strings"
)

// Role is 0 for a tablet that was never a standby. In period p it is 2p-1 for a standby, and 2p after the promotion.
type Role int64

// Max bounds a role.
const Max Role = 1 << 40

// Standby returns the role of a standby in a period, from 1 on.
func Standby(period int64) Role { return Role(2*period - 1) }

// Period returns the period of a role.
func (r Role) Period() int64 { return int64(r+1) / 2 }

// IsStandby reports whether the role refuses the writes of clients.
func (r Role) IsStandby() bool { return r%2 == 1 }

// IsPromoted reports whether the role is that of a former standby.
func (r Role) IsPromoted() bool { return r > 0 && !r.IsStandby() }

// Promoted returns the role after the promotion of the period.
func (r Role) Promoted() Role { return Role(2 * r.Period()) }

const followerJobs = "standby period "

// Job returns the name of a job of the period's follower. The follower has one for each kind of its work.
func (r Role) Job(work string) string {
	return followerJobs + strconv.FormatInt(r.Period(), 10) + ": " + work
}

// IsOfFollower reports whether a job is one of Job. Such a job must not write without an attempt.
func IsOfFollower(job string) bool { return strings.HasPrefix(job, followerJobs) }

// IsOfRestore reports whether a job is one of `quord restore --follow`.
func IsOfRestore(job string) bool {
	return strings.HasPrefix(job, "import archive:") || strings.HasPrefix(job, "standby of ")
}

// marks is the number of different marks. Two roles have the same one if 128 promotions lie between them.
const marks = 256

// MaxAttempt is the highest attempt of a job. The numbers above it are marks.
const MaxAttempt uint32 = math.MaxUint32 - marks

// Mark returns the number that stands in the place of an attempt in the writes of a connection with QUORD.FOLLOW. No job begins it. It
// holds in each tablet that has this role and is no standby.
func (r Role) Mark() uint32 { return math.MaxUint32 - uint32(r%marks) }

// IsMark reports whether an attempt is a Mark.
func IsMark(attempt uint32) bool { return attempt > MaxAttempt }

const errStandby = "READONLY this cluster is a standby, and only its present `quord standby follow` writes to it"

// RefusalOfMark returns the error reply for a write with a mark, or "".
func (r Role) RefusalOfMark(mark uint32) string {
	switch {
	case r.IsStandby():
		return errStandby
	case mark != r.Mark():
		return "READONLY this cluster is no longer a standby: it refuses followers, and each import or restore that began before its promotion"
	}
	return ""
}

// Refusal returns the error reply if a job may not begin an attempt, or "".
func (r Role) Refusal(job string) string {
	switch {
	case r == 0 && !IsOfFollower(job):
	case r.IsStandby() && !strings.HasPrefix(job, r.Job("")):
		return errStandby
	case !r.IsStandby() && (IsOfRestore(job) || IsOfFollower(job)):
		return "READONLY this cluster is no longer a standby, and takes no follower: see `quord standby follow --discard-writes`"
	}
	return ""
}
