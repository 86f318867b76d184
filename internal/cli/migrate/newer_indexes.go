package migrate

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// An index is dropped before it is replaced. So a copy has to know beforehand whether the target takes the options of the new one.

var errNewerOptions = errors.New("FILTER, SCORE_FIELD and LANGUAGE_FIELD need format 6, and the right to FT.ALIASLIST")

// newerIndexes returns the names of the indexes with these options, if a master may lack them. It tries FT.ALIASLIST, which came with the
// options and changes nothing.
func newerIndexes(ctx context.Context, m deployment.Master, c *catalog.Catalog) (names []string, err error) {
	names = slices.DeleteFunc(slices.Clone(c.Names()), func(name string) bool { return schema.Needs(c.Find(name).Words) < format.Search6.Since })
	if len(names) == 0 {
		return nil, nil
	}
	switch _, err := m.Do(ctx, "FT.ALIASLIST", names[0]); {
	case err == nil || strings.Contains(err.Error(), "SEARCH_INDEX_NOT_FOUND"):
		return nil, nil
	case target.KindOf(err) == target.Refused:
		return names, nil
	default:
		return nil, err
	}
}

// omitNewer returns the indexes of a file of Redis without those that the target may refuse. p gets the omitted ones.
func (t *Target) omitNewer(ctx context.Context, c *catalog.Catalog, p *Progress) (*catalog.Catalog, error) {
	if c == nil || len(c.Names()) == 0 {
		return c, nil
	}
	masters, err := t.Masters(ctx)
	if err != nil {
		return nil, err
	}
	names, err := newerIndexes(ctx, masters[0], c)
	if err != nil || len(names) == 0 {
		return c, err
	}
	p.omitIndexes(errNewerOptions, names...)
	return c.Without(func(name string) bool { return slices.Contains(names, name) }), nil
}
