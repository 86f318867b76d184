// Package format numbers the formats of a cluster. A format covers all bytes that nodes store and send, and the evaluation
// of log entries: their changes, replies, error texts, random choices, costs and limits. Replicas compare these, so two
// versions can share a tablet only if they agree on all of them.
//
// The registry holds the format of the cluster, which only the operator raises. Each tablet follows by an entry in its own
// log, so that all its replicas change at the same position. Until then, a newer version behaves exactly like the one that
// introduced the format, and the cluster can return to that version. ADR 29 has the rules for a change.
//
// The package is pure.
package format

import (
	"errors"
	"fmt"
)

// Number is the number of a format. A version knows all formats up to its newest.
type Number uint32

// The formats.
const (
	// One is the oldest format that this version can serve.
	One Number = 1
	// Two adds the formats of tablets, further commands and options, and corrections. The files named format1.go hold the
	// differences.
	Two Number = 2

	// Newest is the newest format that this version knows, and that of a new cluster.
	Newest = Two
)

// VersionOfOne is the only version whose newest format is One. Its nodes do not report their version.
const VersionOfOne = "5870921"

// ErrUnknown is wrapped by errors about intact data that only a newer version understands. Such data is not damaged: a
// replica that meets it stops, and nothing is repaired or skipped.
var ErrUnknown = errors.New("start a newer version")

// Check returns an error that wraps ErrUnknown if this version does not know the format.
func (n Number) Check() error {
	if n > Newest {
		return fmt.Errorf("format %d is in use, and this version knows formats up to %d: %w, which knows format %d", n, Newest, ErrUnknown, n)
	}
	return nil
}

// Unknown returns an error that wraps ErrUnknown, for something that no format up to Newest has, such as "the kind 12 of an entry".
func Unknown(what string) error {
	return fmt.Errorf("%s is unknown to this version, which knows formats up to %d: %w, which knows format %d or later", what, Newest, ErrUnknown, Newest+1)
}
