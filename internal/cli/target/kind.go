package target

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
)

// Kind tells what a copy may do after an error.
type Kind int

const (
	// Final means that the copy cannot go on. It is also the kind of nil.
	Final Kind = iota
	// Refused means that the server has answered, and would give the same answer again. Other commands may succeed.
	Refused
	// Passing means that the servers cannot execute the command at present. They may have applied a write nevertheless.
	Passing
	// Unreachable means that this node is down, starting or stopping. Another one may execute the command.
	Unreachable
	// Superseded means that another attempt of the job has begun.
	Superseded
	// MayBeLate means that the command has got no answer, so the node may still execute it.
	MayBeLate
)

var passingCodes = []string{"UNCERTAIN", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "BUSY", "MASTERDOWN"}

// KindOf returns the kind of an error.
func KindOf(err error) Kind {
	switch code := client.Code(err); {
	case client.MayBeLate(err):
		return MayBeLate
	case errors.Is(err, client.ErrUnreachable), errors.Is(err, client.ErrClosed), errors.Is(err, client.ErrUnresolved):
		return Unreachable
	case code == "SUPERSEDED":
		return Superseded
	case slices.Contains(passingCodes, code), errors.Is(err, deployment.ErrChanged), errors.Is(err, deployment.ErrIncomplete):
		return Passing
	case code != "":
		return Refused
	}
	return Final
}

// MayPass reports whether a new attempt may succeed after an error.
func MayPass(err error) bool { return KindOf(err) >= Passing }

// IsLost reports whether an error means that the node is out of reach.
func IsLost(err error) bool { return KindOf(err) == Unreachable || KindOf(err) == MayBeLate }

// IsForbidden reports whether an error means that the job may write at no node of the cluster.
func IsForbidden(err error) bool {
	return client.Code(err) == client.ReadOnly || errors.Is(err, ErrNoAttempt) || errors.As(err, new(declined))
}

// RetryPause is the time between two calls of Retry's function.
const RetryPause = 200 * time.Millisecond

// Retry calls try as long as that asks for it, and returns its last error. It gives up when patience has passed since the first failure.
func Retry(ctx context.Context, patience time.Duration, try func() (again bool, err error)) error {
	again, err := try()
	for until := time.Now().Add(patience); again && time.Now().Before(until); again, err = try() {
		if err := client.Pause(ctx, RetryPause); err != nil {
			return err
		}
	}
	return err
}
