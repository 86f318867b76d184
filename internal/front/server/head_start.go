package server

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// A pipeline takes several requests if it is long, or if it arrives in pieces. At a crowded coordinator each would wait in the whole queue.
// No request would time out, but go-redis would, and then send the applied commands again. So after one long wait, the writes that the
// client has sent meanwhile pass the queue. It gets no further head start until all its input is executed, so a bulk load gains little.

const (
	// longWait is how long a request to the coordinator must take to earn a head start.
	longWait = 500 * time.Millisecond
	// urgentWaves is how many waves of writes a head start lasts. That is mostly enough for 8,000 short commands on one key each.
	urgentWaves = 4
)

// headStart tells which writes of a session are request.Request.Urgent. It is reset when the session has no more input.
type headStart struct {
	earned bool
	waves  uint8 // that are left
}

// urgent reports whether the writes of the next wave pass the queue.
func (h *headStart) urgent() bool { return h.waves > 0 }

// ended counts a wave of requests that was submitted at begun.
func (h *headStart) ended(wave []*request.Request, begun time.Time) {
	for _, q := range wave {
		switch {
		case q.Urgent && h.urgent():
			h.waves--
			return
		case q.Coordinated && !h.earned && time.Since(begun) >= longWait:
			h.earned, h.waves = true, urgentWaves
			return
		}
	}
}

// endHeadStart runs before the last replies are flushed, so that the client's next pipeline is not taken for the rest of this one.
func (c *session) endHeadStart() {
	if c.headStart.earned && !c.moreBuffered() && c.input.Waiting() == 0 {
		c.headStart = headStart{}
	}
}
