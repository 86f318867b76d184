package standby

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/backup"
)

// Of two followers, the one that has started later goes on. So a follower that its supervisor starts again and again would end each
// promotion that reads the archive itself. Such a promotion therefore repeats a message without a request, which keeps followers away.

// isTakeover reports whether a message of Promote says that it takes the place of the follower.
func isTakeover(m *admin.Promotion) bool { return m != nil && m.Request == 0 }

// announceTakeover keeps followers away until stop is called.
func announceTakeover(ctx context.Context, c *backup.Cluster) (stop func(), err error) {
	message := admin.Promotion{Beat: 1}
	if err := tell(ctx, c, asking, &message); err != nil {
		return nil, err
	}
	own := c.Another()
	beating, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for pause(beating, 2*beatEvery) {
			message.Beat++
			_ = tell(beating, own, asking, &message) // the promotion reports the trouble of the cluster
		}
	})
	return func() {
		cancel()
		running.Wait()
		own.Close()
		briefly, cancel := context.WithTimeout(context.WithoutCancel(ctx), silence)
		defer cancel()
		_ = tell(briefly, c, asking, nil) // the next follower removes a message that stays
	}, nil
}

var errTakeover = errors.New("`quord standby promote` is reading the archive in the place of this follower")

// yieldToTakeover returns errTakeover while a promotion reads the archive. It removes the message of one that has died.
func yieldToTakeover(ctx context.Context, c *backup.Cluster) error {
	var first *admin.Promotion
	var seen time.Time // when first arrived
	for {
		silent := first != nil && time.Since(seen) >= silence // only a later answer counts, because this process or its node may have stalled
		records, err := askRecords(ctx, c)
		switch {
		case err != nil || !isTakeover(records.Promotion):
			return err
		case first == nil:
			first, seen = records.Promotion, time.Now()
		case *records.Promotion != *first:
			return errTakeover
		case silent:
			return tell(ctx, c, asking, nil)
		}
		if !pause(ctx, beatEvery) {
			return errors.New("interrupted")
		}
	}
}
