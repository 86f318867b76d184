package history

import "slices"

// Cause is the reason for a DEL that no client has asked for. The numbers are stored: never change them, only add new ones.
type Cause uint8

// The causes. All other commands, and all that were recorded before format.CausesOfRemovals, have NoCause.
const (
	NoCause Cause = iota
	// Expired: the key's own time had passed, whether the leader's search or a write has found that.
	Expired
	// Evicted: the key has made room for others.
	Evicted
	// Damaged: the only replica could not read a key that was due to expire or to be evicted.
	Damaged
)

var causeNames = []string{Expired: "expired", Evicted: "evicted", Damaged: "damaged"}

// MaxValue is the length of the longest string whose expiry has its value. It is part of the log format.
const MaxValue = 1 << 10

// String returns the word in a reply. It is empty for NoCause, and for a cause of a later version.
func (c Cause) String() string {
	if int(c) >= len(causeNames) {
		return ""
	}
	return causeNames[c]
}

// causeNamed reverses String. It returns NoCause for a word of a later version.
func causeNamed(word string) Cause { return Cause(max(slices.Index(causeNames, word), 0)) }
