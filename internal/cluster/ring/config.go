package ring

import (
	"fmt"
	"time"
)

// Bounds that no configuration may exceed.
const (
	// MaxTokens is the maximum number of tokens of one node.
	MaxTokens = 1024
	// MaxList is the maximum length of a successor list, and so of the list in a message.
	MaxList = 128
)

// Config holds the settings of a ring. A zero field takes its value from LAN. All nodes of a ring must agree on Bits
// and Successors; the other fields may differ between nodes.
type Config struct {
	// Bits is m, the width of an identifier: 1 to 256. Default 256.
	Bits int
	// Successors is r, the minimum length of a successor list: 1 to MaxSuccessors. The ring survives as long as one of
	// any r successive tokens is alive. It needs r+1 principals, so the first node needs that many tokens. Default 16.
	Successors int
	// DistinctNodes is the number of other nodes that a successor list must reach, if the ring has as many. The list
	// then may grow beyond Successors, because tokens of a single machine fail together. It should be at least the
	// number of replicas. Default 4.
	DistinctNodes int
	// MaxSuccessors is the maximum length of a successor list, up to MaxList. Default 4 times Successors, at most
	// MaxList.
	MaxSuccessors int
	// Proximity is s: the owner of the ideal finger and its first s-1 successors are candidates, and the one with the
	// lowest measured round trip becomes the finger. 1 is plain Chord. At most MaxList. Default 16.
	Proximity int

	// StabilizeEvery is the interval between two stabilizations of one token. A node stabilizes its tokens in a few
	// groups, so that it wakes rarely. Default 1 s.
	StabilizeEvery time.Duration
	// QueryTimeout is the time to wait for the answer to one protocol message. Default 500 ms.
	QueryTimeout time.Duration
	// Attempts is the number of times a query is sent before its token counts as dead. Default 3.
	Attempts int
	// SuspectTimeout replaces QueryTimeout times Attempts if the connection to the node is known to be down. Default
	// 150 ms.
	SuspectTimeout time.Duration
	// Nudge is the delay before a token stabilizes after its successor has reported a changed list. It lets changes
	// travel back along the ring faster than one token per interval. Values of StabilizeEvery or more disable these
	// reports, as in plain Chord. Default StabilizeEvery/32.
	Nudge time.Duration
	// Settle is the time after a predecessor's death during which its arc has no owner. Live tokens between the new
	// predecessor and this one, which may not have detected the death yet, get this time to claim it. Default
	// StabilizeEvery plus Attempts+1 times QueryTimeout.
	Settle time.Duration
	// DeadFor is the time for which lookups avoid a node that did not answer; any message from the node ends it.
	// Default StabilizeEvery.
	DeadFor time.Duration
	// Backoff is the maximum of the random pause after a Busy answer, and the minimum pause before a failed join is
	// retried. Default 100 ms.
	Backoff time.Duration

	// MergeEvery is the mean interval between two searches for another ring; see SetMergeContacts. Default 4 times
	// StabilizeEvery.
	MergeEvery time.Duration

	// HopTimeout is the time to wait for one hop of an iterative lookup before trying another node. Default 500 ms.
	HopTimeout time.Duration
	// LookupTimeout is the time after which a lookup fails, unless the caller sets another one. It should be longer
	// than the detection of a failure plus Settle. Default 10 s.
	LookupTimeout time.Duration
	// HopLimit is the maximum number of messages to other nodes in one attempt of a lookup: 1 to 255. Default 64.
	HopLimit int
	// MaxLookups is the maximum number of lookups in flight at one node. Default 1024.
	MaxLookups int
}

// Local returns the preset for nodes on one machine.
func Local() Config {
	return Config{
		QueryTimeout: 300 * time.Millisecond, Attempts: 3, SuspectTimeout: 50 * time.Millisecond,
		Backoff: 50 * time.Millisecond, HopTimeout: 250 * time.Millisecond, LookupTimeout: 6 * time.Second,
		Proximity: 1,
	}.withDefaults()
}

// LAN returns the preset for nodes of one data centre, which is the default.
func LAN() Config { return Config{}.withDefaults() }

func (c Config) withDefaults() Config {
	set(&c.Bits, MaxBits)
	set(&c.Successors, 16)
	set(&c.DistinctNodes, 4)
	set(&c.MaxSuccessors, min(4*c.Successors, MaxList))
	set(&c.Proximity, 16)
	set(&c.StabilizeEvery, time.Second)
	set(&c.QueryTimeout, 500*time.Millisecond)
	set(&c.Attempts, 3)
	set(&c.SuspectTimeout, 150*time.Millisecond)
	set(&c.Nudge, c.StabilizeEvery/32)
	set(&c.Settle, c.StabilizeEvery+time.Duration(c.Attempts+1)*c.QueryTimeout)
	set(&c.DeadFor, c.StabilizeEvery)
	set(&c.Backoff, 100*time.Millisecond)
	set(&c.MergeEvery, 4*c.StabilizeEvery)
	set(&c.HopTimeout, 500*time.Millisecond)
	set(&c.LookupTimeout, 10*time.Second)
	set(&c.HopLimit, 64)
	set(&c.MaxLookups, 1024)
	return c
}

func set[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// Validate returns an error that names the first invalid field and its allowed range. Zero fields are valid.
func (c Config) Validate() error {
	c = c.withDefaults()
	for _, f := range []struct {
		name           string
		value, low, hi int
	}{
		{"Bits", c.Bits, 1, MaxBits},
		{"Successors", c.Successors, 1, MaxList},
		{"DistinctNodes", c.DistinctNodes, 1, MaxList},
		{"MaxSuccessors", c.MaxSuccessors, c.Successors, MaxList},
		{"Proximity", c.Proximity, 1, MaxList},
		{"Attempts", c.Attempts, 1, 10},
		{"HopLimit", c.HopLimit, 1, 255},
		{"MaxLookups", c.MaxLookups, 1, 1 << 20},
	} {
		if f.value < f.low || f.value > f.hi {
			return fmt.Errorf("ring: %s is %d: want %d to %d", f.name, f.value, f.low, f.hi)
		}
	}
	for _, f := range []struct {
		name  string
		value time.Duration
	}{
		{"StabilizeEvery", c.StabilizeEvery},
		{"QueryTimeout", c.QueryTimeout},
		{"SuspectTimeout", c.SuspectTimeout},
		{"Nudge", c.Nudge},
		{"Settle", c.Settle},
		{"DeadFor", c.DeadFor},
		{"Backoff", c.Backoff},
		{"MergeEvery", c.MergeEvery},
		{"HopTimeout", c.HopTimeout},
		{"LookupTimeout", c.LookupTimeout},
	} {
		if f.value < time.Millisecond || f.value > time.Hour {
			return fmt.Errorf("ring: %s is %v: want 1ms to 1h", f.name, f.value)
		}
	}
	return nil
}
