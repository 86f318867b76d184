package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
)

// While keys move to other slots, their tablets refuse QUORD.STORE, and keyspaces do not change. A move may take hours, so it does not
// count against the patience.

// lookEvery is the interval at which a restore that waits asks for the status.
const lookEvery = time.Second / 2

// keysMove reports whether a move is under way that nothing holds up. Then it tells the user that the restore waits.
func (r *restoring) keysMove(ctx context.Context) bool {
	var s admin.Status
	if err := r.cluster.Ask(ctx, &s, "QUORD.STATUS"); err != nil || s.Move == nil || s.Move.Problem != "" || s.Tablets.Unavailable > 0 {
		return false
	}
	if !r.waited {
		r.waited = true
		fmt.Fprintln(r.Log, "quord: the restore waits while the cluster moves keys to other slots")
	}
	r.Show(fmt.Sprintf("waiting: %d of about %d keys have moved", s.Move.Moved, s.Move.Keys))
	return true
}

// awaitMove waits as long as keysMove holds. It sends no writes, because a node retries a refused one, and that delays those of others.
func (r *restoring) awaitMove(ctx context.Context) (err error) {
	for err == nil && r.keysMove(ctx) {
		err = client.Pause(ctx, lookEvery)
	}
	return err
}

// changeLayout executes a command that waits for the end of a move, or begins one.
func (r *restoring) changeLayout(ctx context.Context, command ...any) error {
	for {
		if err := r.awaitMove(ctx); err != nil {
			return err
		}
		if _, err := r.cluster.Do(ctx, command...); target.KindOf(err) != target.MayBeLate || !r.keysMove(ctx) {
			return err
		}
	}
}
