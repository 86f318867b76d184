package core

import (
	"errors"
	"sort"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/serving/scrub"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Undetected damage persists, and a second replica may become damaged in the meantime. So each node continuously reads
// all of its stored data: scrubBytes every scrubEvery, which is 28 GB a day.

const (
	scrubEvery = 250 * time.Millisecond
	scrubBytes = 80 << 10
	// ignoreAfterRepair is how long after a repair the scrub ignores unreadable blocks of the same replica.
	ignoreAfterRepair = 10 * time.Minute
)

// scrubbing is the state of the scrub. The system group follows the last tablet.
type scrubbing struct {
	scrub.Progress
	at      time.Duration // time of the next read
	reading bool          // a part is being read
}

// tickScrub reads the next part of the stored data.
func (c *Core) tickScrub() {
	s := &c.scrub
	if c.now.Mono < s.at {
		return
	}
	s.at = c.members.NextPeriod(scrubEvery)
	if s.reading {
		return
	}
	if c.Format().Has(format.StoredScrub) && !c.disk.full {
		s.Save(func(w *kv.Write) {
			c.turn.add(w)
			c.turn.sync = true // a node without writes may never sync otherwise
		})
	}
	// Skip tablets that this node does not hold or that are being repaired.
	for range len(c.tablets) + 1 {
		p := c.tablet(s.Tablet)
		if p == nil || p.group == nil || !p.group.Initialized() || p.group.Corruption() != nil {
			c.scrubNext()
			continue
		}
		c.scrubPart(p)
		return
	}
}

// scrubPart reads the next part of a replica. Another goroutine waits for the disk, if the store has one.
func (c *Core) scrubPart(p *tabletState) {
	s, g := &c.scrub, p.group
	scrubber, slots, next := g.Scrubber(), g.Slots(), s.Cursor
	var done bool
	var err error
	run := c.inBackground
	if _, hasDisk := c.store.(kv.Fetcher); !hasDisk {
		run = func(read, done func()) { read(); done() }
	}
	s.reading = true
	run(func() { next, done, err = scrubber.Scrub(next, scrubBytes) }, func() {
		s.reading = false
		if p.group != g || g.Slots() != slots {
			return // the part is read again
		}
		unreadable := errors.Is(err, kv.ErrCorrupt) && !errors.Is(err, record.ErrChecksum)
		switch {
		case unreadable && p.repairedAt > 0 && c.now.Mono < p.repairedAt+ignoreAfterRepair:
			// The damaged block may hold only data that the repair has replaced, but scans still read it.
		case errors.Is(err, kv.ErrCorrupt):
			g.NoteCorruption(err)
			c.noteCorruption(p)
		case err != nil:
			c.fail(err)
			return
		}
		if done {
			c.scrubNext()
		} else {
			s.Advance(next)
		}
	})
}

// scrubNext moves on to the next tablet, and after the last one checks the registry.
func (c *Core) scrubNext() {
	s := &c.scrub
	if s.Tablet != System {
		next := System
		if i := sort.Search(len(c.tablets), func(i int) bool { return c.tablets[i].id > s.Tablet }); i < len(c.tablets) {
			next = c.tablets[i].id
		}
		s.Begin(next)
		return
	}
	s.EndRound(c.now.Wall)
	if damaged, err := c.members.CheckStored(); err != nil {
		c.fail(err)
	} else if damaged {
		c.repairs.corruptFound++
	}
}
