package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/tabletime"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// observeAgain is the interval at which a quiescent tablet checks the clocks while a step of its time waits for
// confirmation.
const observeAgain = 5 * time.Second

// clockKey holds the tabletime.Seen of the wall clock: Offset and Since, 8 bytes each.
var clockKey = []byte("nclock")

// ResumeClock continues the observation of the wall clock by the node's last process. Without it, no clock would be
// steady after a restart, and the time of tablets without recent writes would stay behind for minutes. A new
// observation is written to the store, without an fsync.
func ResumeClock(s kv.Store, now Now) (w tabletime.JumpDetector, err error) {
	b, err := s.Get(clockKey)
	switch {
	case err == nil && len(b) == 16:
		seen := tabletime.Seen{Offset: int64(binary.BigEndian.Uint64(b)), Since: time.Duration(binary.BigEndian.Uint64(b[8:]))}
		w = tabletime.Resume(seen, now.Mono, now.Wall)
		if w != (tabletime.JumpDetector{}) {
			return w, nil
		}
	case err != nil && !errors.Is(err, kv.ErrNotFound):
		return w, fmt.Errorf("read the observation of the wall clock: %w", err)
	}
	w.Observe(now.Mono, now.Wall, now.Synced)
	seen := w.Seen()
	value := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(seen.Offset)), uint64(seen.Since))
	_, err = s.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: clockKey, Value: value}}}, false)
	return w, err
}

// observeClocks moves the time of a tablet led here towards the clocks of its replicas. It returns when a quiescent
// tablet needs the next call.
func (c *Core) observeClocks(p *tabletState) (again time.Duration) {
	done := p.group.ObserveClocks(c.now.Mono, c.clocks.Of)
	if done.Step > time.Minute {
		c.log.Debug("tablet time stepped", "tablet", p.id, "by", done.Step)
	}
	if done.Unconfirmed {
		return c.now.Mono + observeAgain
	}
	return tablet.Never
}

// awaitsTime updates the time of a tablet led here, which may be outdated after a quiescent period or an election. It reports whether
// commands must wait until the time is confirmed. The registry and `quord set time now` never wait. A transaction may end too,
// because the time cannot be set while keys are locked.
func (c *Core) awaitsTime(p *tabletState, commands []request.Command) bool {
	g := p.group
	if g.Quiescent() || !p.led || g.AwaitsTime() {
		c.observeClocks(p)
	}
	if !g.AwaitsTime() {
		return false
	}
	c.touch(p) // withdraws the lease
	endsTransaction := statemachine.IsStep(commands) && commands[0].Spec != txn.FetchCommand
	return p.id != System && routeOf(commands) != eval.ToTime && !endsTransaction
}

// checkClocksSoon makes all tablets led here check the clocks soon, including quiescent ones.
func (c *Core) checkClocksSoon() {
	soon := c.now.Mono + observeAgain
	for _, p := range c.tablets {
		if p.led && p.tickAt > soon {
			c.ticks.set(p, soon)
		}
	}
}
