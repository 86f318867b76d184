package promotion

import (
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

const (
	// beatEvery is the interval at which a promotion repeats its request. The follower looks for it half as often.
	beatEvery = 500 * time.Millisecond
	// silence is the time without a beat after which each side takes the other for dead.
	silence = 6 * time.Second
)

// listen ends the follower when a promotion asks for that, or when the cluster has got another role.
func (f *Follower) listen(h Host) {
	var last admin.Promotion
	var heard time.Time // when the request last changed
	for h.Sleep(2*beatEvery) == nil {
		records, err := h.Records()
		if err != nil { // the follower reports the trouble of the cluster
			continue
		}
		if s := records.Standby; s == nil || s.Period != f.terms.Role.Period() {
			if _, now, err := h.Roles(); err == nil && now != f.terms.Role {
				f.enter(replaced)
				f.copier.Stop()
				return
			}
		}
		if p := records.Promotion; p != nil && *p != last && !isTakeover(p) {
			if p.Request == last.Request && h.Now().Sub(heard) < silence { // one that a crash has left does not change
				f.answer.Request = p.Request
				f.accept(p)
			}
			last, heard = *p, h.Now()
		}
		if f.answer.Request != 0 && h.Now().Sub(heard) < silence {
			f.answer.Beat++
			_ = h.Record(admin.PromotingParameter, f.answer) // the promotion notices the silence
		}
	}
}
