package promotion

import (
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
)

// Tablets is a connection that sends QUORD.STANDBY. Both methods return the lowest and the highest role of a tablet.
type Tablets interface {
	Roles() (lowest, highest role.Role, err error)
	// Raise first raises each lower role. Afterwards the node's copy of the registry is current.
	Raise(to role.Role) (lowest, highest role.Role, err error)
}

// Host is the process, real or simulated, of a follower or a promotion, with one connection to the cluster. That connection repeats a
// command at another node if its own fails.
type Host interface {
	Now() time.Time
	Random() uint64
	// Sleep returns an error if the user interrupts the process, as the commands do.
	Sleep(d time.Duration) error
	// Lasting returns the same connection for work that the user cannot interrupt.
	Lasting() Host
	// Beside runs fn with a connection of its own. stop interrupts it, and waits for its end.
	Beside(fn func(Host)) (stop func())

	// Logf prints a line for the user, and Show replaces the status line. Describe returns a moment in the user's time zone.
	Logf(format string, args ...any)
	Show(line string)
	Describe(moment time.Time) string

	Tablets
	// Records returns the node's copy, which may be old.
	Records() (admin.Backups, error)
	// Record sets the parameter of a field of admin.Backups. nil clears it.
	Record(parameter string, value any) error
	// Begin makes the following commands part of a job, or of none if that is empty. It begins an attempt, and the connection begins another
	// one whenever that is superseded, or a command has failed. check, unless it is nil, gets the current records after each beginning.
	// Its error ends the command.
	Begin(job string, check func(admin.Backups) error) error

	// MayPass reports whether a new attempt may succeed after an error, also after one of a Copier. Forbids reports whether the job may
	// not write at all.
	MayPass(err error) bool
	Forbids(err error) bool
}

// Copier has the keys of an archive, and a connection on which it writes them. That connection repeats nothing.
type Copier interface {
	// Open prepares the copy. It returns the connection for the follower's record, on which the users and keyspaces are copied too.
	Open(t *Terms) (Host, error)
	// Run loads the archive, and calls f.Copy for each of its moments, until Stop or an interruption. After an error that may pass it goes on,
	// except at the first and the last moment. Then it calls f.Finish. It returns the moment that the cluster has, or zero.
	Run(f *Follower) (time.Time, error)
	// Stop makes Run copy the rest and end. The listener may call it during any other method.
	Stop()

	// Begin begins the attempt to which the keys and the commands of Tablets belong.
	Begin(job string) error
	Tablets
	// Copy gives the cluster the keys of the present moment. With all, it compares each key. It returns admin.Standby.Problem.
	Copy(all bool) (problem string, err error)
	// Finish follows the last Copy. With a request, it also copies what has waited for the promotion, if the keys are whole or the request
	// is forced.
	Finish(request *admin.Promotion) Verdict
	// Release follows the promotion. It stores the user of the follower, which may take the rights of its connections.
	Release() error
}

// Verdict describes a cluster after the last copy.
type Verdict struct {
	// Whole tells that it has exactly the keys of the moment.
	Whole bool
	// Problem is that of admin.Standby, and Warnings are for admin.Promotion.
	Problem  string
	Warnings []string
	// Err is why a promotion has to be forced.
	Err error
}
