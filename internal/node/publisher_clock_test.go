package node

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// A node that was away sorts delayed messages by these times. One that is too early would overtake the messages of other nodes.
func TestTheTimeOfAMessageIsRightOnABusyMachine(t *testing.T) {
	threads := 4 * runtime.NumCPU()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(threads))
	wall := newPublisher(ident.NodeID{}, 0, nil, nil).hub.Wall
	var wg sync.WaitGroup
	for range threads {
		wg.Go(func() {
			before, middle := wall(0), wall(0)
			for range 200_000 {
				after := wall(0)
				if early := min(before, after) - middle; early > 100*time.Microsecond { // a step of the clock would last
					t.Errorf("one conversion of the same moment is %v earlier than its neighbours", early)
					return
				}
				before, middle = middle, after
			}
		})
	}
	wg.Wait()
}
