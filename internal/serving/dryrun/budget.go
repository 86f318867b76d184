package dryrun

import (
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/zeebo/xxh3"
)

// A dry run that gives up is wasted. So each kind of write has a token bucket, in which time is the token. A wasted run takes wasteFactor
// times its work from it, and at least leastCharge, because to give up takes time too. A run that saves a log entry pays for several
// wasted ones.
const (
	wasteFactor = 100
	leastCharge = 40 * time.Millisecond
	reward      = 8 * leastCharge
	capacity    = 16 * leastCharge
	// kinds is the number of buckets. Kinds with the same hash share one.
	kinds = 1024
)

// budget holds the time at which each bucket is empty. The bucket has filled since then, up to its capacity.
type budget [kinds]time.Duration

// bucket returns the bucket of a command. Its kind is its name with that of its script, or those of all commands of a transaction.
func (b *budget) bucket(c *request.Command) *time.Duration {
	var kind uint64
	c.Each(func(s *eval.Spec, _ uint8, args [][]byte) {
		if kind = xxh3.HashStringSeed(s.Name, kind); s.IsScript() && len(args) > 1 {
			kind ^= xxh3.Hash(args[1])
		}
	})
	return &b[kind%kinds]
}

// allows reports whether a command may have a dry run now.
func (b *budget) allows(c *request.Command, now time.Duration) bool { return *b.bucket(c) <= now }

// charge notes that a run has given up at a command, after some work.
func (b *budget) charge(c *request.Command, work int, now time.Duration) {
	empty := b.bucket(c)
	*empty = max(*empty, now-capacity) + max(wasteFactor*time.Duration(work), leastCharge)
}

// reward notes that a command has changed nothing.
func (b *budget) reward(c *request.Command) {
	empty := b.bucket(c)
	*empty = max(*empty-reward, -capacity)
}
