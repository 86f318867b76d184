package blocking

import (
	"errors"
	"math"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// firstCheck and lastCheck are the shortest and the longest pause before WAIT asks the leaders again.
const firstCheck, lastCheck = time.Millisecond, 50 * time.Millisecond

// Replicas executes WAIT. It waits until want replicas besides the leader have all writes of the client on disk, and returns their number.
// It waits at most for timeout; 0 means forever.
//
// An acknowledged write is on a majority of the replicas, but only the leaders know how many that are. So Replicas always asks them.
func Replicas(h fanout.Host, s Session, want int64, timeout time.Duration) (n int64, err error) {
	until := deadline(h.Now(), timeout)
	s.SetBlocked(true)
	defer s.SetBlocked(false)
	positions := map[uint32]int64{}
	for pause := firstCheck; ; pause = min(2*pause, lastCheck) {
		if !s.HasHints() {
			n, err = storedBy(h, positions)
		}
		if err != nil || n >= want || h.Now() >= until {
			return n, err
		}
		err = fanout.Sleep(h, h.Now()+pause)
		if errors.Is(err, ErrTimeout) {
			return n, nil
		}
		if err != nil {
			return 0, err
		}
	}
}

// storedBy returns how many replicas besides the leader have each tablet on disk up to its position, at least. It sets the positions
// of tablets that have none to the present ones.
func storedBy(h fanout.Host, positions map[uint32]int64) (int64, error) {
	ask := func(p *fanout.Part[struct{}]) *request.Request {
		return p.Request(request.AnyLayout, request.NewCommand(command.Stored(positions[p.Slots.Tablet()])...))
	}
	least := int64(math.MaxInt64)
	for w := fanout.NewWalk(fanout.Tablets(h.Slots()), struct{}{}); w.Left() > 0; {
		for _, p := range w.Step(h, fanout.AskLeaders, fanout.InFlight, ask) {
			stored, err := fanout.Parse(p.Last, command.ParseStored)
			if err != nil {
				return 0, err
			}
			positions[p.Slots.Tablet()], least = stored.Position, min(least, stored.Replicas)
			w.Pass(p)
		}
	}
	return least, nil
}
