package server

import (
	"sync/atomic"

	"github.com/quorddb/quord/internal/redis/request"
)

// answerer is the source of the answer to a read.
type answerer uint8

const (
	byReplica answerer = iota // this node's replica, without a question to others
	byLeader
	byQuorum
	byCopy // this node's copy of a hot value
)

var answererNames = [...]string{byReplica: "replica", byLeader: "leader", byQuorum: "quorum", byCopy: "copy"}

// levels are the kinds of levels.
var levels = [...]request.Kind{request.Leader, request.Quorum, request.Session, request.Stale}

// readCounts counts the reads of clients by level and answerer.
type readCounts [len(levels)][len(answererNames)]atomic.Uint64

// ReadMetrics counts the reads of clients at one level.
type ReadMetrics struct {
	// Level is the kind of the level: "leader", "quorum", "session" or "stale".
	Level string
	// By is "replica" if this node's replica has answered, as the leader or not, "leader" if the leader was asked, "quorum" if
	// several replicas were, and "copy" if the copy of a hot value has answered.
	By    string
	Count uint64
}

func (c *readCounts) load() (all []ReadMetrics) {
	for _, kind := range levels {
		for by, name := range answererNames {
			if n := c[kind][by].Load(); n > 0 {
				all = append(all, ReadMetrics{kind.String(), name, n})
			}
		}
	}
	return all
}

func (c *readCounts) reset() {
	for _, kind := range levels {
		for by := range answererNames {
			c[kind][by].Store(0)
		}
	}
}

// readCount counts the reads of a batch. Consecutive ones of one kind are added together.
type readCount struct {
	last *atomic.Uint64
	n    uint64
}

func (c *readCount) add(to *atomic.Uint64, n int) {
	if to != c.last {
		c.end()
		c.last = to
	}
	c.n += uint64(n)
}

func (c *readCount) end() {
	if c.n > 0 {
		c.last.Add(c.n)
		c.n = 0
	}
}
