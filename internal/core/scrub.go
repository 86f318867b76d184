package core

import (
	"errors"
	"time"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/tablet"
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

// scrub is the position of the scrub.
type scrub struct {
	at      time.Duration // time of the next read
	tablet  int           // index of the next tablet; the system group follows the last one
	cursor  tablet.Cursor // position within the tablet
	rounds  uint64        // completed passes over all data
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
	// Skip tablets that this node does not hold or that are being repaired.
	for range len(c.tablets) + 1 {
		p := c.system
		if s.tablet < len(c.tablets) {
			p = c.tablets[s.tablet]
		}
		if p.group == nil || !p.group.Initialized() || p.group.Corruption() != nil {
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
	scrubber, slots, next := g.Scrubber(), g.Slots(), s.cursor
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
		s.cursor = next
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
		}
	})
}

// scrubNext moves on to the next tablet, and after the last one checks the registry.
func (c *Core) scrubNext() {
	s := &c.scrub
	s.cursor = tablet.Cursor{}
	s.tablet++
	if s.tablet > len(c.tablets) {
		s.tablet = 0
		s.rounds++
		if damaged, err := c.members.CheckStored(); err != nil {
			c.fail(err)
		} else if damaged {
			c.repairs.corruptFound++
		}
	}
}
