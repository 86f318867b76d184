package server

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// A pipeline takes several requests if it is long, or if it arrives in pieces. At a crowded coordinator each would wait in the whole queue.
// No request would time out, but go-redis would, and then send the applied commands again. So after one long wait, the writes that the
// client has sent meanwhile pass the queue. A bulk load has this head start only once, because its input never ends.

const (
	// longWait is the time of a request to the coordinator that earns a head start.
	longWait = 500 * time.Millisecond
	// urgentWaves is how many waves of writes a head start lasts. That is enough for 10,000 short commands.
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

// endHeadStart precedes the last replies of a batch, so that it sees no commands which the client sends after these.
func (c *session) endHeadStart() {
	if c.headStart.earned && !c.moreBuffered() && c.input.Waiting() == 0 {
		c.headStart = headStart{}
	}
}
