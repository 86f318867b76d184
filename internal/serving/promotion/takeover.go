package promotion

import (
	"errors"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

// Of two followers, the one that has started later goes on. So a follower that its supervisor starts again and again would end each
// promotion that reads the archive itself. Such a promotion therefore repeats a message without a request, which keeps followers away.

// isTakeover reports whether a message of Promote says that it takes the place of the follower.
func isTakeover(m *admin.Promotion) bool { return m != nil && m.Request == 0 }

// announceTakeover keeps followers away until stop is called.
func announceTakeover(h Host) (stop func(), err error) {
	message := admin.Promotion{Beat: 1}
	if err := h.Record(admin.PromotionParameter, message); err != nil {
		return nil, err
	}
	h = h.Lasting()
	stopBeats := h.Beside(func(h Host) {
		for h.Sleep(2*beatEvery) == nil {
			message.Beat++
			_ = h.Record(admin.PromotionParameter, message) // the promotion reports the trouble of the cluster
		}
	})
	return func() {
		stopBeats()
		_ = h.Record(admin.PromotionParameter, nil) // the next follower removes a message that stays
	}, nil
}

var errTakeover = errors.New("`quord standby promote` is reading the archive in the place of this follower")

// yieldToTakeover returns errTakeover while a promotion reads the archive. It removes the message of one that has died.
func yieldToTakeover(h Host) error {
	var first *admin.Promotion
	var seen time.Time // when first arrived
	for {
		silent := first != nil && h.Now().Sub(seen) >= silence // only a later answer counts, because this process or its node may have stalled
		records, err := h.Records()
		switch {
		case err != nil || !isTakeover(records.Promotion):
			return err
		case first == nil:
			first, seen = records.Promotion, h.Now()
		case *records.Promotion != *first:
			return errTakeover
		case silent:
			return h.Record(admin.PromotionParameter, nil)
		}
		if err := h.Sleep(beatEvery); err != nil {
			return err
		}
	}
}
