package peer

import (
	"encoding/binary"
	"time"
)

// measureEvery is the interval, in multiples of PingEvery, at which busy connections are also pinged to measure the
// round-trip time.
const measureEvery = 10

// sendKeepalives sends a ping on each connection without outgoing data for PingEvery, and from time to time on busy
// ones to measure the round-trip time. It closes connections without incoming data for Silence. This detects nodes that
// have disappeared without closing their connections. A pong also counts as data, so on an idle connection only one
// side needs to send pings.
func (t *Transport) sendKeepalives() {
	ticker := time.NewTicker(t.cfg.PingEvery)
	defer ticker.Stop()
	last := t.nanos()
	for {
		select {
		case <-ticker.C:
		case <-t.ctx.Done():
			return
		}
		now := t.nanos()
		// If this tick is late, the process was stopped or had no CPU time, and data may have arrived that is not yet
		// read. So do not close any connection before the next tick.
		late := now-last > 2*int64(t.cfg.PingEvery)
		last = now
		for _, c := range *t.live.Load() {
			if since := c.waiting.Load(); since != 0 && !late && now-since > int64(t.cfg.Silence) {
				c.close(ErrSilent)
				continue
			}
			if now-c.wrote.Load() > int64(t.cfg.PingEvery)*3/4 || now-c.asked > measureEvery*int64(t.cfg.PingEvery) {
				c.asked = now
				c.out.queueKeepalive(kindPing, now)
			}
		}
	}
}

// keepaliveTime decodes the payload of a ping or a pong.
func keepaliveTime(payload []byte) int64 { return int64(binary.BigEndian.Uint64(payload)) }
