package registry

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/unicode15"
)

// Kind classifies a refusal, for programs. It is an error itself, so that errors.Is(err, ErrStale) works. The numbers
// are part of the format.
type Kind uint8

// The kinds of refusals.
const (
	// ErrInvalid: a value of the command is invalid in any registry.
	ErrInvalid Kind = 1
	// ErrNotInitialised: there is no cluster yet.
	ErrNotInitialised Kind = 2
	// ErrInitialised: the cluster exists already; Init succeeds only once.
	ErrInitialised Kind = 3
	// ErrUnknown: the node is not a member.
	ErrUnknown Kind = 4
	// ErrRemoved: the node was removed, and its identity cannot be used again.
	ErrRemoved Kind = 5
	// ErrOtherKey: the key does not match the node's identifier, or another key is recorded for the node.
	ErrOtherKey Kind = 6
	// ErrTokenTaken: another member has a token at the same position on the ring.
	ErrTokenTaken Kind = 7
	// ErrOldBoot: the node has started again since. The command comes from an earlier process or from a copy of its
	// data directory.
	ErrOldBoot Kind = 8
	// ErrTransition: the member's state does not allow this transition.
	ErrTransition Kind = 9
	// ErrTooMany: a bound of the registry is reached.
	ErrTooMany Kind = 10
	// ErrFormat: the node does not know the format in use, or a member does not know the requested one.
	ErrFormat Kind = 11
	// ErrFixed: the setting cannot be changed.
	ErrFixed Kind = 12
	// ErrStale: the ring or the registry has changed since the caller read it; retry with the present one.
	ErrStale Kind = 13
	// ErrLast: the last member cannot leave the cluster.
	ErrLast Kind = 14
	// ErrAmbiguous: the prefix matches several members.
	ErrAmbiguous Kind = 15
	// ErrJoinToken: the join token does not admit the node.
	ErrJoinToken Kind = 16
	// ErrAttempt: Command.IfAttempt does not hold.
	ErrAttempt Kind = 17
)

var kindNames = [...]string{
	ErrInvalid: "impossible value", ErrNotInitialised: "no cluster yet", ErrInitialised: "cluster exists already",
	ErrUnknown: "not a member", ErrRemoved: "removed from the cluster", ErrOtherKey: "another key", ErrTokenTaken: "token taken",
	ErrOldBoot: "started again since", ErrTransition: "impossible change of state", ErrTooMany: "too many", ErrFormat: "format unknown",
	ErrFixed: "setting is fixed", ErrStale: "ring has changed", ErrLast: "last member", ErrAmbiguous: "ambiguous",
	ErrJoinToken: "join token refused", ErrAttempt: "another attempt",
}

// Error returns a short text for the kind.
func (k Kind) Error() string {
	if int(k) < len(kindNames) && kindNames[k] != "" {
		return kindNames[k]
	}
	return fmt.Sprintf("refusal %d", uint8(k))
}

// Error is a refusal: a Kind for programs, and a text for people.
type Error struct {
	Kind Kind   `json:"kind"`
	Text string `json:"text"`
}

// Error returns the text.
func (e *Error) Error() string { return e.Text }

// Unwrap returns the kind.
func (e *Error) Unwrap() error { return e.Kind }

func refuse(k Kind, format string, args ...any) *Error {
	return &Error{Kind: k, Text: unicode15.Sprintf(format, args...)}
}
