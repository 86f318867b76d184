package limits

import (
	"errors"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// In each tick, another goroutine counts this many stored keys of one tablet, or this many bytes.
	countedKeys  = 4096
	countedBytes = 2 << 20
	// maxOrders bounds the entries that one tick proposes.
	maxOrders = 256
	// countAgain is the pause after a count has met damage.
	countAgain = 10 * time.Second
)

// counting gives the tablets that this node leads the prefixes with limits, and counts the keys that they have already.
type counting struct {
	prefixes []slot.Keyspace
	wanted   bool // a tablet may have something to do

	// The count under way, or nil.
	count   *statemachine.HalfCount
	tablet  *led
	reading bool // another goroutine uses it
	stopped bool
}

// concerns reports whether a tablet has other prefixes, or has not counted all.
func (c *counting) concerns(t *led) bool {
	tally := t.group.Room().Tally()
	return tally.Differs(c.prefixes) || !tally.Complete()
}

// count takes the next step for each tablet.
func (k *Keeper) count() {
	c := &k.counting
	if !c.wanted {
		return
	}
	c.wanted = false
	orders := 0
	for _, t := range k.tablets {
		if !c.concerns(t) {
			continue
		}
		c.wanted, k.due = true, min(k.due, max(t.countAfter, k.now))
		switch room := t.group.Room(); {
		case t.group.Applied() < t.order || !t.group.Format().Has(format.KeyspaceLimits) || orders == maxOrders:
		case room.Tally().Differs(c.prefixes) || !t.found.Empty():
			if t.order = room.Order(k.now, &quota.Order{Prefixes: c.prefixes, Found: t.found}); t.order > 0 {
				t.found, orders = quota.Found{}, orders+1
			}
			k.cfg.Touch(t.id)
		case c.count == nil && k.now >= t.countAfter:
			var err error
			if c.count, err = room.CountPrefixes(); err != nil {
				k.cfg.Fail(err)
				return
			}
			c.tablet = t
		}
	}
	if c.count != nil {
		c.wanted, k.due = true, k.now
		k.countSome()
	}
}

// countSome continues the count under way, unless it is no longer needed.
func (k *Keeper) countSome() {
	c := &k.counting
	t, count := c.tablet, c.count
	switch {
	case c.reading:
		return
	case t.group == nil || t.group.Room().Tally().Complete():
		k.endCount()
		return
	}
	c.reading = true
	var all bool
	var err error
	k.cfg.Background(func() { all, err = count.Next(countedKeys, countedBytes) }, func() {
		if c.reading = false; !all && err == nil && !c.stopped {
			return
		}
		if k.endCount(); err != nil {
			t.countAfter = k.now + countAgain
			k.failed(t, err)
		} else if all {
			t.found = count.Order().Prefixes
		}
	})
}

// Stop closes the snapshot of the count under way, as soon as no goroutine reads it.
func (k *Keeper) Stop() {
	if k.counting.stopped = true; k.counting.count != nil && !k.counting.reading {
		k.endCount()
	}
}

func (k *Keeper) endCount() {
	c := &k.counting
	if err := c.count.Close(); err != nil {
		k.cfg.Fail(err)
	}
	c.count, c.tablet = nil, nil
}

// failed notes that the keys of a tablet could not be read.
func (k *Keeper) failed(t *led, err error) {
	switch {
	case !errors.Is(err, kv.ErrCorrupt):
		k.cfg.Fail(err)
	case t.group != nil:
		t.group.NoteCorruption(err)
		k.cfg.Touch(t.id)
	}
}
