package driver

import "github.com/quorddb/quord/internal/redis/request"

// A node without others gains nothing from a write that arrives during a sync, so the Driver holds it back. The next turn then answers the
// writes of that sync at once, and the held writes share an entry with those that arrive until the next Submit.

// HoldsWrites reports whether the writes that arrive now are held back.
func (d *Driver) HoldsWrites() bool {
	return d.syncs() && d.schedule.Meanwhile.HoldsWrites() && !d.overdue
}

// ReleasesWrites reports whether the next Submit passes held writes to the core. The caller then has to call it, also without new requests.
func (d *Driver) ReleasesWrites() bool { return len(d.held) > 0 && !d.HoldsWrites() }

// Submit passes requests to the core, after the writes that need no longer be held. It returns the number of writes that the core has got.
// It may overwrite reqs.
func (d *Driver) Submit(reqs []*request.Request) (writes int) {
	if d.state == Ahead {
		panic("driver: input while the core is ahead of the disk")
	}
	if d.HoldsWrites() {
		reqs = d.Hold(reqs)
	} else if len(d.held) > 0 {
		reqs = append(d.held, reqs...)
		d.held = nil // the end of a request may cause another Submit
		defer d.reuse(reqs)
	}
	for _, r := range reqs {
		if r.Write {
			writes++
		}
	}
	alone := len(reqs) == 1 && writes == 1
	atOnce := alone && d.Polled()
	if len(reqs) > 0 {
		d.alone, d.dryRuns = alone, d.core.DryRuns()
	}
	d.core.Submit(reqs)
	if atOnce {
		d.core.BeginWrites()
	}
	return writes
}

// reuse keeps the memory of released writes for the next sync.
func (d *Driver) reuse(released []*request.Request) {
	clear(released)
	if d.held == nil {
		d.held = released[:0]
	}
}

// Hold keeps the writes among requests for a later Submit. It returns the others, in the memory of reqs.
func (d *Driver) Hold(reqs []*request.Request) []*request.Request {
	others := reqs[:0]
	for _, r := range reqs {
		if !r.Write {
			others = append(others, r)
			continue
		}
		d.held = append(d.held, r)
	}
	clear(reqs[len(others):])
	return others
}

// TakeHeld removes the held writes, and returns them. The core has not seen them.
func (d *Driver) TakeHeld() []*request.Request {
	held := d.held
	d.held = nil
	return held
}

// Polled reports whether the node has nothing to do but answer polls, one at a time: the latest write came alone, and a dry run has since found no change.
// Submit then begins the next single write at once, so that a poll needs no turn. Writes that come together still share a dry run or an entry.
func (d *Driver) Polled() bool {
	return d.alone && d.core.DryRuns() > d.dryRuns && d.state == Ready && !d.HasWork()
}
