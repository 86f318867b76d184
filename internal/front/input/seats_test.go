package input

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/base/loop"
)

// Sessions get seats in the order of their arrival, and one that is stuck holds up the others for no longer than its lease.
func TestSeatsGoRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seats := NewSeats(2)
		var got [6]chan *Seat
		for i := range got {
			got[i] = make(chan *Seat, 1)
			task := (*loop.Loop)(nil).NewTask(loop.Client)
			task.Start(func() { got[i] <- seats.Take(task) })
			synctest.Wait()
		}
		var seated []*Seat
		want := func(when string, n int) {
			t.Helper()
			synctest.Wait()
			for len(seated) < len(got) && len(got[len(seated)]) > 0 {
				seated = append(seated, <-got[len(seated)])
			}
			if len(seated) != n {
				t.Fatalf("%s, the first %d sessions have had a seat, want %d", when, len(seated), n)
			}
		}
		want("at first", 2)
		time.Sleep(seatLease / 2)
		seats.Give(seated[1])
		want("after one has finished", 3)
		time.Sleep(seatLease / 2)
		want("after the lease of the first", 4)
		seats.Give(seated[0])
		want("after the first has finished without a seat", 4)
		time.Sleep(seatLease)
		want("after two more leases", 6)
	})
}
