package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
)

// A backup that a timer takes during a restore lacks keys. During a restore of all keys it is refused. During one of some keys it is
// taken, because programs go on. But it must not take the place of the backup that is being restored.

// askUnfinished returns the restore that the cluster has recorded, or nil.
func askUnfinished(ctx context.Context, c *target.Quord) (*admin.Restore, error) {
	var s admin.Status
	err := c.Ask(ctx, &s, "QUORD.STATUS")
	return s.Backups.Restore, err
}

func unfinishedError(r *admin.Restore) error {
	return fmt.Errorf("the restore of %q is unfinished: continue it, or give it up with `quord restore --abandon`", r.Name)
}

// reasonToSpare returns why a backup that has just ended must delete no earlier one, or nil. r was unfinished at its beginning, or is nil.
func reasonToSpare(ctx context.Context, c *target.Quord, r *admin.Restore) (err error) {
	if r == nil {
		r, err = askUnfinished(ctx, c)
	}
	switch {
	case err != nil:
		return fmt.Errorf("look for an unfinished restore: %w", err)
	case r != nil:
		return unfinishedError(r)
	}
	return nil
}

// checkChoice refuses a backup that was chosen as the latest one, if it may have been taken during an unfinished restore.
func (r *restoring) checkChoice(unfinished *admin.Restore) error {
	b := r.backup
	isLatest := b.folder != "" && b.origin == ""
	if !isLatest || b.Cluster != r.cluster.ID() {
		return nil
	}
	for u := unfinished; u != nil && !u.IsWhole(); u = u.Earlier {
		begun, _, _ := strings.Cut(u.Name, " ")
		if begun != b.Name {
			return fmt.Errorf("the restore of %q is unfinished, so the latest backup may lack its keys: name the folder %s to continue it, "+
				"or give it up with `quord restore --abandon`", u.Name, b.bucket.Path(begun))
		}
	}
	return nil
}

// maxUnfinished is the number of unfinished restores that fit into one parameter of the registry.
const maxUnfinished = 3

// among returns the unfinished restore with the same choice of keys, or nil. A new restore continues or replaces that one.
func among(s selection.Keys, unfinished *admin.Restore) *admin.Restore {
	for u := unfinished; u != nil; u = u.Earlier {
		if u.IsWhole() == s.All() && strings.Contains(u.Name, markOf(s)) {
			return u
		}
	}
	return nil
}

// others returns the restores that stay unfinished after one of these keys, and their number. A restore of all keys leaves none.
func others(s selection.Keys, unfinished *admin.Restore) (_ *admin.Restore, n int) {
	if unfinished == nil || s.All() {
		return nil, 0
	}
	other := *unfinished
	other.Earlier, n = others(s, unfinished.Earlier)
	if among(s, unfinished) == unfinished {
		return other.Earlier, n
	}
	other.KeyspaceExcess, other.ExcessOnlyIn = 0, "" // it does not run
	return &other, n + 1
}

// checkBeside returns an error if a restore of these keys must not be recorded beside the unfinished ones.
func checkBeside(s selection.Keys, unfinished *admin.Restore) error {
	if unfinished.IsWhole() && !s.All() { // its end would make the cluster look complete
		return unfinishedError(unfinished)
	}
	if rest, n := others(s, unfinished); n >= maxUnfinished {
		return fmt.Errorf("the cluster keeps track of at most %d restores, and %w", maxUnfinished, unfinishedError(rest))
	}
	return nil
}

// without returns the unfinished restores but one.
func without(unfinished, ended *admin.Restore) *admin.Restore {
	switch {
	case unfinished == nil:
		return nil
	case sameJob(unfinished, ended):
		return unfinished.Earlier
	}
	other := *unfinished
	other.Earlier = without(unfinished.Earlier, ended)
	return &other
}

// recordProgress records this restore as the latest unfinished one.
func (r *restoring) recordProgress(ctx context.Context, done admin.Restore) error {
	return changeUnfinished(ctx, r.cluster, func(unfinished *admin.Restore) (*admin.Restore, error) {
		done.Earlier, _ = others(r.Only, unfinished)
		return &done, checkBeside(r.Only, unfinished)
	})
}

// recordEnd removes a restore from the unfinished ones.
func recordEnd(ctx context.Context, c *target.Quord, ended *admin.Restore) error {
	return changeUnfinished(ctx, c, func(unfinished *admin.Restore) (*admin.Restore, error) { return without(unfinished, ended), nil })
}

// changeUnfinished replaces the record of the unfinished restores by the result of change, unless that returns an error.
//
// Several restores may run at once. The read and the write belong to one attempt, and another restore writes the record only in an
// attempt of its own. So if it comes between them, the cluster refuses the write, and both are repeated.
func changeUnfinished(ctx context.Context, c *target.Quord, change func(*admin.Restore) (*admin.Restore, error)) error {
	return c.Try(ctx, func(node *client.Client) error {
		var s admin.Status
		if err := node.Ask(ctx, &s, "QUORD.STATUS"); err != nil {
			return err
		}
		changed, err := change(s.Backups.Restore)
		if err != nil {
			return err
		}
		b, err := json.Marshal(changed)
		if err == nil {
			_, err = node.Do(ctx, "QUORD.BACKUP", "RECORD", "RESTORE", b)
		}
		return err
	})
}
