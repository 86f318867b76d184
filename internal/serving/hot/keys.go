package hot

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// Host is the node. Any goroutine may call its methods, and none of them blocks.
type Host interface {
	// Now returns the time on the monotonic clock.
	Now() time.Duration
	// Format returns the format of the cluster, and Slots its tablets.
	Format() format.Number
	Slots() *slot.Map
	// HasReplica reports whether this node has a replica of a tablet that it can read.
	HasReplica(tablet uint32) bool
	// Submit starts requests. One goroutine ends all those that get replies.
	Submit(reqs []*request.Request)
}

// Config configures Keys.
type Config struct {
	// MaxBytes bounds the memory of all copies.
	MaxBytes int64
	// MaxValue is the result of eval.View.MaxValue.
	MaxValue int
}

// Keys holds the hot keys of a node, and the copies of their values.
type Keys struct {
	cfg    Config
	host   Host
	sketch sketch
	costly costlyKeys

	fetching atomic.Int32 // fetches under way
	fetches  atomic.Uint64
	// found and missed count the reads that copies have answered, of keys that existed or did not.
	found, missed atomic.Uint64
}

// New returns Keys with an empty sketch.
func New(cfg Config, host Host) *Keys { return &Keys{cfg: cfg, host: host} }

// Count counts the keys of a command that a Sampler has picked. It retains no argument.
func (k *Keys) Count(database uint8, spec *eval.Spec, args [][]byte) {
	if spec.First == 0 {
		return
	}
	now := k.host.Now()
	spec.EachKey(database, args, func(database uint8, key []byte) bool {
		k.sketch.add(now, database, key, spec.IsWrite())
		return true
	})
}

// Read appends the reply to a command at the level stale if a copy not older than age can give it. Otherwise it returns out and false,
// and the caller sends the command to the tablet. In both cases it may start a fetch.
func (k *Keys) Read(out []byte, cmd *request.Command, age time.Duration) (_ []byte, ok bool) {
	key, ok := onlyKey(cmd)
	if !ok {
		return out, false
	}
	e := k.sketch.find(hashOf(cmd.Database, key), cmd.Database, key)
	if e == nil {
		return out, false
	}
	slots := k.host.Slots()
	tablet := slots.TabletOf(cmd.Database, key)
	if k.host.HasReplica(tablet) || slots.Layout().HasTwoPlaces(cmd.Database, key) || !k.host.Format().Has(format.HotCopies) { // a leader of format 1 does not know _value
		e.drop()
		return out, false
	}
	now := k.host.Now()
	if !e.isHot(now) {
		return out, false
	}
	v := e.value.Load()
	if e.wantsFetch(v, now, age) {
		k.fetch(e, slots, tablet, now)
	}
	if v == nil || !v.answers(now, age) {
		return out, false
	}
	out, ok = v.evaluate(out, cmd, key, now, k.cfg.MaxValue)
	switch {
	case !ok:
	case v.exists:
		k.found.Add(1)
	default:
		k.missed.Add(1)
	}
	return out, ok
}

// onlyKey returns the key of a command that reads nothing but the value of one key.
func onlyKey(cmd *request.Command) (key []byte, ok bool) {
	s := cmd.Spec
	first, last, _ := s.KeyRange(cmd.Args)
	if first != last || s.Flags&(eval.ReadOnly|eval.NeedsReplica) != eval.ReadOnly || s.Eval == nil || s.Blocking != nil || cmd.UsesOtherKeys() {
		return nil, false
	}
	return cmd.Args[first], true
}

// drop frees the copy of an entry.
func (e *entry) drop() {
	if e.value.Load() != nil {
		e.value.Store(nil)
	}
}
