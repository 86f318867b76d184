package pipeline

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
)

// A session looks for the work of all its commands. One that has failed without a request must not stop the node.
func TestARefusedCommandWasNotSent(t *testing.T) {
	p := Plan{calls: []call{{place: place{run: &Run{}}}}}
	p.EachSent(0, func(cmd *request.Command) { t.Errorf("%q was sent", cmd.Args) })
}
