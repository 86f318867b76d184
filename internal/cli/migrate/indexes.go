package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// The definitions of indexes are copied after the keys, so that the target reads each document once. An index is omitted if the source does
// not tell its definition, or the target has no place for any index. That is no failure, because no setting would mend it, and the keys
// are whole. An index that the target refuses is a failure.

var (
	errUndefined = errors.New("the source does not tell its definition")
	errNoSearch  = errors.New("the target has no FT.CREATE")
	errRenamed   = errors.New("only database 0 has indexes, and the keys go to another one")
)

// indexes returns the definitions of the source, or nil if they are not wanted or unknown. p gets the indexes that cannot be copied.
func (s *Source) indexes(ctx context.Context, p *Progress) (defined *catalog.Catalog, err error) {
	if s.NoIndexes || s.ByName() {
		return nil, nil
	}
	masters, err := s.Masters(ctx)
	if err != nil {
		return nil, err
	}
	var databases []int
	if masters[0].Valkey { // it has indexes in each database
		if databases, _, err = s.databases(ctx); err != nil {
			return nil, err
		}
	} else if s.HasDatabase(0) {
		databases = []int{0}
	}
	for _, m := range masters {
		for _, database := range databases {
			switch x, err := readIndexes(ctx, m, database); {
			case client.Code(err) == "NOPERM":
				p.lack(fmt.Errorf("the indexes of %s cannot be read (--no-indexes leaves them out): %w", m.Addr, err))
				return nil, nil
			case err != nil || x.Defined != nil || x.LacksSearch() || x.NeedsFormat():
				return x.Defined, err
			case x.Unlisted != nil:
				p.warnOnce(fmt.Sprintf("%s may have indexes, which are omitted: it answers FT._LIST with %v", m.Addr, x.Unlisted))
				return nil, nil
			default:
				p.omitIndexes(errUndefined, x.Names...)
			}
		}
	}
	return nil, nil
}

func readIndexes(ctx context.Context, m deployment.Master, database int) (keycopy.Indexes, error) {
	x, err := keycopy.ReadIndexes(ctx, m.In(database))
	if err == nil && target.MayPass(x.Unlisted) {
		err = x.Unlisted
	}
	if err != nil {
		return x, fmt.Errorf("read %s: %w", m.Addr, err)
	}
	return x, nil
}

// copyIndexes copies the indexes that differ, and drops the copied ones that the source does not have any more.
func (m *Migration) copyIndexes(ctx context.Context) error {
	m.indexes = 0
	wanted, err := m.from.indexes(ctx, m.p)
	if wanted == nil {
		return err
	}
	refusals, err := m.storeIndexes(ctx, wanted, func(string) bool { return false })
	m.indexes = len(wanted.Indexes) - len(m.p.omitted) - len(refusals)
	m.p.lack(refusals...)
	return err
}

// storeIndexes is copyIndexes for known definitions. surplus is asked whether to drop an index of the target that was never copied.
func (m *Migration) storeIndexes(ctx context.Context, wanted *catalog.Catalog, surplus func(name string) bool) (refusals []error, err error) {
	if err := m.copied.Adopt(ctx, keycopy.IndexNames, wanted.Names()); err != nil {
		return nil, err
	}
	var dropped []string
	refusals, err = m.to.storeIndexes(ctx, wanted, m.p, func(others []string) ([]string, error) {
		copied, err := m.copied.Contains(ctx, keycopy.IndexNames, others)
		if err != nil {
			return nil, err
		}
		dropped = append(dropped, copied...)
		return slices.DeleteFunc(others, func(name string) bool { return !slices.Contains(copied, name) && !surplus(name) }), nil
	})
	if err != nil || len(refusals) > 0 {
		return refusals, err
	}
	return nil, m.copied.Remove(ctx, keycopy.IndexNames, dropped)
}

// RenewIndexes is Compare for the definitions of the indexes.
func (r *Mirror) RenewIndexes(ctx context.Context, from keycopy.Private) error {
	return r.copyIndexes(ctx, from, func(string) bool { return false })
}

// compareIndexes also names the surplus indexes, and drops them if the user has asked for that.
func (r *Mirror) compareIndexes(ctx context.Context, from keycopy.Private) error {
	named := map[string]bool{} // each master of a Redis Cluster has them
	return r.copyIndexes(ctx, from, func(name string) bool {
		if !named[name] {
			named[name] = true
			r.noteSurplus(fmt.Sprintf("the index %.*q", maxShownName, name))
		}
		return r.DeleteSurplus
	})
}

func (r *Mirror) copyIndexes(ctx context.Context, from keycopy.Private, surplus func(name string) bool) error {
	if !r.m.to.Only.HasIndexes() || from.Omits(scratch.Indexes, "") {
		return nil
	}
	wanted, err := from.Indexes(ctx)
	if err != nil {
		return err
	}
	clear(r.m.p.omitted)
	refusals, err := r.m.storeIndexes(ctx, wanted, surplus)
	if err != nil {
		return err
	}
	switch refused := errors.Join(refusals...); {
	case refused == nil && r.refusedIndexes != nil:
		r.logf("no refused index is missing any more")
	case fmt.Sprint(refused) != fmt.Sprint(r.refusedIndexes):
		r.logf("%v", refused)
	}
	r.refusedIndexes = errors.Join(refusals...)
	return nil
}
