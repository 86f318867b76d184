// Package format numbers the formats of a cluster. A format covers all bytes that nodes store and send, and the evaluation
// of log entries: their changes, replies, error texts, random choices, costs and limits. Replicas compare these, so two
// versions can share a tablet only if they agree on all of them.
//
// The registry holds the format of the cluster, which only the operator raises. Each tablet follows by an entry in its own
// log, so that all its replicas change at the same position. Until then, a newer version behaves exactly like the one that
// introduced the format, and the cluster can return to that version. Each difference between two formats is a Rule, and
// code asks Number.Has. ADR 29 tells how to make a change.
//
// The package is pure.
package format

import (
	"errors"
	"fmt"
	"slices"
)

// Number is the number of a format. A version knows all formats up to its newest.
type Number uint32

// The formats. Other packages do not compare them, but ask for a Rule.
const (
	two   Number = 2
	three Number = 3
	four  Number = 4
	five  Number = 5
	six   Number = 6
	seven Number = 7
	eight Number = 8

	// Oldest is the oldest format that this version can serve.
	Oldest Number = 1
	// Newest is the newest format that this version knows, and that of a new cluster.
	Newest = eight
)

// A Rule is one difference between two formats. rules.go has all of them.
type Rule struct {
	// Since is the first format that has the rule.
	Since Number
	// Change tells users what holds from that format on.
	Change string
}

var rules []*Rule

func define(since Number, change string) *Rule {
	r := &Rule{Since: since, Change: change}
	rules = append(rules, r)
	return r
}

// Changes returns the rules that a format has added.
func (n Number) Changes() []*Rule {
	return slices.DeleteFunc(slices.Clone(rules), func(r *Rule) bool { return r.Since != n })
}

// Has reports whether a rule holds in the format.
func (n Number) Has(r *Rule) bool { return n >= r.Since }

// Require returns nil if a rule holds in the format of a cluster, and otherwise the refusal of what, such as "a ledger". It is for
// refusals before a proposal: an entry that is evaluated gets the error of the old format.
func (n Number) Require(r *Rule, what string) error { return n.AtLeast(r.Since, what) }

// AtLeast is like Require for the first format of a rule.
func (n Number) AtLeast(needs Number, what string) error {
	if n >= needs {
		return nil
	}
	return fmt.Errorf("%s needs format %d, and the cluster uses format %d: when all nodes have this version, run `quord set format %d`",
		what, needs, n, Newest)
}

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
