//go:build testload

package node

import (
	"time"

	"github.com/quorddb/quord/internal/core"
)

// With the build tag testload, a node takes a twentieth of a processor for a whole one, and for a machine of its own. So a test can
// keep a tablet busy beside other tests. Ten seconds of that are enough for a split.
func init() {
	const speed = 20
	growth.Busy, growth.Lasting = 10*time.Second, 10*time.Second
	adjustProcessors = func(p core.Processors) core.Processors {
		worker := min(p.Worker*speed, 1)
		sessions := min(p.Sessions*float64(p.Lanes)*speed, 1-worker)
		return core.Processors{Lanes: 1, Worker: worker, Sessions: sessions, Idle: 1 - worker - sessions}
	}
}
