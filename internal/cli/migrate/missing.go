package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// missing is a Mirror's account of the keys that the target has refused or evicted. An import counts them anew in each comparison. A
// mirror may run for months without one, so it keeps the names.
type missing struct {
	refused map[changedKey]error // with the reasons; at most maxRefused
	tooMany bool                 // there are others
	// named holds the refused keys that the log has named, so that a key which changes every second is named once.
	named map[changedKey]bool

	refusedIndexes error // at their latest copy

	evictions  *evictionWatch // since the latest comparison began
	hasEvicted bool           // since then
}

// maxRefused bounds the refused keys that a Mirror remembers, and sends again. If there are more, Finish compares all keys.
const maxRefused = 10_000

var (
	errEvicted    = errors.New("the target has evicted it")
	errIncomplete = errors.New("the target has evicted or changed a part of it")
)

func describeKey(k changedKey) string {
	return fmt.Sprintf("%.*q in database %d", maxShownName, k.name, k.database)
}

// refuse notes a key that cannot be copied, and names it at once.
func (r *Mirror) refuse(_ context.Context, database int, name string, reason error) error {
	k := changedKey{database, name}
	if len(r.refused) < maxRefused {
		r.refused[k] = reason
	} else {
		r.tooMany = true
	}
	if r.named[k] || len(r.named) > maxRefusals {
		return nil
	}
	r.named[k] = true
	if len(r.named) > maxRefusals {
		r.logf("further keys cannot be copied, and are not named")
	} else {
		r.logf("the key %s cannot be copied: %v", describeKey(k), reason)
	}
	return nil
}

// forgetMended follows a copy. It forgets the named keys that are no longer missing.
func (r *Mirror) forgetMended() {
	if len(r.named) == 0 || r.tooMany {
		return
	}
	maps.DeleteFunc(r.named, func(k changedKey, _ bool) bool { return r.refused[k] == nil })
	if len(r.refused) == 0 {
		r.logf("no refused key is missing any more")
	}
}

// Retry sends the refused keys and indexes again, because the user may have raised a limit of the target.
func (r *Mirror) Retry(ctx context.Context, from keycopy.Private) error {
	var refused keycopy.Changes
	for k := range r.refused {
		refused.Set(k.database, k.name, keycopy.Change{})
	}
	for database, changes := range refused.Keys {
		if err := r.renew(ctx, from, database, changes); err != nil {
			return err
		}
	}
	if r.refusedIndexes == nil {
		return nil
	}
	return r.RenewIndexes(ctx, from)
}

// LookForEvictions warns if the target has begun to evict keys.
func (r *Mirror) LookForEvictions(ctx context.Context) {
	r.evictions.look(ctx)
	r.noteEvictions()
}

func (r *Mirror) noteEvictions() {
	for _, c := range r.evictions.evicted {
		if !c.Late && !r.hasEvicted {
			r.hasEvicted = true
			r.logf("warning: %s evicts keys, so copies may be missing: raise its maxmemory, and repeat the command with --replace", c.Addr)
		}
	}
}

// Problems describes what the target lacks, without names.
func (r *Mirror) Problems() (all []string) {
	switch {
	case r.tooMany:
		all = append(all, fmt.Sprintf("more than %d keys were refused", maxRefused))
	case len(r.refused) > 0:
		all = append(all, plural(int64(len(r.refused)), "key")+" cannot be copied")
	}
	for _, reason := range r.refused {
		if errors.Is(reason, keycopy.ErrOldFormat) {
			all = append(all, "the format must be raised for a bitmap")
			break
		}
	}
	if r.hasEvicted {
		all = append(all, "keys were evicted")
	}
	if len(r.m.p.lacking) > 0 {
		all = append(all, "a library cannot be copied")
	}
	if r.refusedIndexes != nil {
		all = append(all, "an index cannot be copied")
	}
	return all
}

// Finish ends the copy. It returns an error that names the keys, libraries and indexes that the target lacks.
func (r *Mirror) Finish(ctx context.Context, from keycopy.Private) error {
	again := r.Retry
	if r.tooMany {
		again = r.Compare
	}
	if err := again(ctx, from); err != nil {
		return err
	}
	r.sumUpSurplus()
	if omitted := r.m.p.OmittedIndexes(); len(omitted) > 0 {
		r.logf("warning: the target lacks these indexes: %.*q", maxShownName, omitted[:min(len(omitted), maxRefusals)])
	}
	err := r.refusedIndexes
	byName := func(a, b changedKey) int { return cmp.Or(a.database-b.database, cmp.Compare(a.name, b.name)) }
	for _, k := range slices.SortedFunc(maps.Keys(r.refused), byName) {
		err = errors.Join(err, r.m.p.refuse(ctx, k.database, k.name, r.refused[k]))
	}
	w := r.evictions
	full, unsettled := w.settle(ctx, r.m.p.log)
	if r.noteEvictions(); len(w.evicted) > 0 || w.gap != nil && (full || !w.unlimited) || r.tooMany {
		err = errors.Join(err, r.findAbsent(ctx, from))
	}
	return errors.Join(r.m.p.Missing(), unsettled, err, r.m.release(ctx))
}

// findAbsent counts the further keys that the target lacks, wholly or in part. The evicted keys may be those of others, or deleted by now.
// It copies none again, because that would evict the next ones.
func (r *Mirror) findAbsent(ctx context.Context, from keycopy.Private) error {
	r.logf("looking for the keys that are missing")
	for _, database := range r.databases {
		d, noDatabase := r.differ(from, database), r.m.to.lacks(ctx, database)
		err := r.scan(ctx, from, database, func(names []string) (err error) {
			names = slices.DeleteFunc(names, func(name string) bool { return r.refused[changedKey{database, name}] != nil })
			var incomplete []string
			if noDatabase == nil {
				incomplete, err = d.Incomplete(ctx, names, expiresSoon)
			}
			if noDatabase == nil && err == nil {
				names, err = d.Lacking(ctx, names, now()+expiresSoon.Milliseconds())
			}
			if err != nil {
				return err
			}
			for _, name := range incomplete {
				err = errors.Join(err, r.m.p.refuse(ctx, database, name, errIncomplete))
			}
			for _, name := range names { // with tooMany, the list of reasons is full already
				err = errors.Join(err, r.m.p.refuse(ctx, database, name, errEvicted))
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("look for missing keys: %w", err)
		}
	}
	return nil
}
