package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
)

// A restore of some keys runs beside programs. It stores no scripts, libraries, keyspaces or ledgers, makes no client wait, and asks only
// about the keys of its selection. Every selection that is not All makes such a restore.

// hasKind reports whether items of a kind can be chosen. Users have a flag of their own.
func hasKind(s selection.Keys, kind parts.Kind) bool {
	if kind == parts.IndexesItem {
		return s.HasIndexes()
	}
	return s.All() || kind == parts.KeyItem || kind == parts.TimeItem || kind == parts.UsersItem
}

// placed returns a key of the backup with its database and name in the cluster. chosen is false if the selection lacks the key.
func placed(s selection.Keys, k parts.Key) (_ parts.Key, chosen bool) {
	if !s.Has(int(k.Database), k.Name) {
		return k, false
	}
	if k.Database = uint8(s.Place(int(k.Database))); s.IntoPrefix != "" {
		k.Name = []byte(s.Rename(string(k.Name)))
	}
	return k, true
}

// markOf returns the part of a restore's name that tells its selection. A restore continues only one with the same name.
func markOf(s selection.Keys) string {
	if s.All() {
		return ""
	}
	return admin.SomeKeys + s.Digest() + ")"
}

// replacing follows that mark if the restore overwrites keys. Another run that does not would leave the rest of them as they are.
const replacing = " --replace"

// spares reports whether the restore leaves the keys alone that the cluster has when their turn comes.
func (r *restoring) spares() bool {
	return !r.Only.All() && !r.Replace && r.format.Has(format.MissingKeys)
}

// findStartOfSome is findStart for a restore of some keys. Programs, evictions and other restores have gone on since an earlier run, so
// each run goes through all chosen keys.
func (r *restoring) findStartOfSome(ctx context.Context, unfinished *admin.Restore) error {
	if r.Only.MissingOnly {
		if err := r.format.Require(format.MissingKeys, "--missing-only"); err != nil {
			return err
		}
	}
	earlier := among(r.Only, unfinished)
	repeats := earlier != nil && sameJob(earlier, &r.done)
	if repeats && earlier.ShiftTTL == r.ShiftTTL {
		r.done.Name = earlier.Name
		return nil
	}
	if r.Replace || r.Only.MissingOnly {
		if repeats || !r.isGuessed() {
			return nil
		}
		keys, err := CountKeys(ctx, r.cluster)
		if err == nil && keys > 0 {
			err = r.guessedError(keys)
		}
		return err
	}
	found, err := r.findPresent(ctx)
	const ways = "--missing-only for the absent keys, --replace to overwrite the others too, or another place with --into-db or --into-prefix"
	switch {
	case err != nil || found == "":
		r.isEmpty = err == nil
		return err
	case repeats:
		return shiftError(earlier)
	case earlier != nil:
		return fmt.Errorf("the selection is not empty (%s), and its unfinished restore is another one, of %q: want that one (with its time for --at), or %s",
			found, earlier.Name, ways)
	}
	return fmt.Errorf("the selection is not empty (%s): want %s", found, ways)
}

var errFound = errors.New("a key is found")

// findPresent describes a key of the selection that the cluster has. It returns "" if there is none.
func (r *restoring) findPresent(ctx context.Context) (found string, err error) {
	for _, database := range databasesOf(r.Only) {
		ask := func(ctx context.Context, commands [][]any) ([]any, error) { return r.askIn(ctx, database, commands) }
		err = keycopy.Scan(ctx, ask, r.Only.TargetPattern(), func(names []string) error {
			i := slices.IndexFunc(names, r.Only.Covers)
			if i < 0 {
				return nil
			}
			found = "the cluster has the " + describe(parts.Key{Database: uint8(database), Name: []byte(names[i])})
			return errFound
		})
		if found != "" {
			return found, nil
		}
		if err != nil {
			return "", fmt.Errorf("look for keys of the selection in database %d: %w", database, err)
		}
	}
	return "", nil
}

// databasesOf returns the databases of the cluster that may get keys.
func databasesOf(s selection.Keys) (all []int) {
	for database := range record.Databases {
		if s.Into() == selection.AllDatabases || s.Into() == database {
			all = append(all, database)
		}
	}
	return all
}

// askIn sends reads to a database. An error reply is an error.
func (r *restoring) askIn(ctx context.Context, database int, commands [][]any) ([]any, error) {
	replies, err := read(ctx, r.cluster, append([][]any{{"SELECT", database}}, commands...))
	if err != nil {
		return nil, err
	}
	return replies[1:], nil
}

// read sends reads in one pipeline, and again after a failure that may pass. An error reply is an error.
func read(ctx context.Context, c *target.Quord, commands [][]any) (replies []any, err error) {
	err = target.Retry(ctx, c.Patience, func() (again bool, err error) {
		replies, err = c.Exchange(ctx, commands)
		for _, reply := range replies {
			if refusal, refused := reply.(client.ReplyError); refused {
				return target.KindOf(refusal) == target.Passing, refusal
			}
		}
		return false, err
	})
	return replies, err
}

// eachChosen calls visit for each part of the chosen keys, with the name and database that the key gets in the cluster.
func (r *restoring) eachChosen(ctx context.Context, what string, visit func(parts.Key) error) error {
	_, err := r.backup.read(ctx, r.Only, r.meter(what, 0, r.backup.Keys), r.chosen(visit))
	return err
}

// chosen turns a function for the parts of the chosen keys into one for all items.
func (r *restoring) chosen(visit func(parts.Key) error) func(parts.Item) error {
	return func(item parts.Item) error {
		if item.Kind != parts.KeyItem {
			return nil
		}
		k, err := item.Key()
		if err != nil {
			return err
		}
		if k, chosen := placed(r.Only, k); chosen {
			return visit(k)
		}
		return nil
	}
}

// countMissing is the dry run of a restore with MissingOnly. It takes the keys that the cluster has out of the result.
func (r *restoring) countMissing(ctx context.Context, restored *Restored) error {
	p, now := presence{cluster: r.cluster}, time.Now().UnixMilli()
	var cut int64 // the time of the following keys
	keys := r.chosen(func(k parts.Key) error {
		h, err := parts.ParseHead(k.Part)
		if err != nil || !h.Last || hasExpired(h, cut) || !r.ShiftTTL && hasExpired(h, now) {
			return err
		}
		return p.add(ctx, k)
	})
	_, err := r.backup.read(ctx, r.Only, r.meter("looking for the missing keys", 0, r.backup.Keys), func(item parts.Item) (err error) {
		if item.Kind == parts.TimeItem {
			cut, err = item.Time()
			return err
		}
		return keys(item)
	})
	if err == nil {
		err = p.flush(ctx)
	}
	restored.Stored, restored.Kept, restored.Examples = p.absent, p.present, p.examples
	restored.Expired = restored.Keys - p.absent - p.present
	return err
}
