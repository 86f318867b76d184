package gather

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/exchange"
)

// lastingDispute is the number of attempts that must see the same disagreement before a search repairs the catalogs. Until then, a change
// may simply be under way.
const lastingDispute = 3

// disputes counts the consecutive attempts in which the tablets' catalogs disagreed with the same oldest and newest version.
type disputes struct {
	oldest, newest uint64 // versions
	count          int
}

// agree returns nil if all tablets have answered with the layout and the catalog of the attempt. Otherwise it prepares the next attempt.
func (a *attempt) agree(all []*asked) error {
	differs := func(digest uint64) bool {
		return slices.ContainsFunc(all, func(t *asked) bool { return t.answer.Catalog != digest })
	}
	byVersion := func(a, b *asked) int { return cmp.Compare(a.answer.Version, b.answer.Version) }
	switch newest := slices.MaxFunc(all, byVersion); {
	case differs(newest.answer.Catalog):
		return a.settle(all[0], slices.MinFunc(all, byVersion), newest)
	case differs(a.catalog.Digest) || newest.answer.Version != a.catalog.Version: // compare versions too: a user can forge a digest, and access rights depend on the catalog
		encoded, err := a.catalogOf(newest)
		if err != nil {
			return err
		}
		c, err := catalog.Decode(encoded)
		if err != nil {
			return exchange.ErrDamaged
		}
		a.Known.catalog.Store(c)
		return again("the definitions of the indexes keep changing")
	case slices.ContainsFunc(all, func(t *asked) bool { return t.answer.Layout != a.slots.Layout().Number() }):
		return again("not all tablets have the newest layout of the keys")
	}
	return nil
}

// settle handles tablets with different catalogs. If the disagreement lasts, it has the coordinator give the newest catalog to all. It
// always returns an error. first is tablet 0.
func (a *attempt) settle(first, oldest, newest *asked) error {
	const why = again("the tablets have different definitions of the indexes")
	d := &a.disputes
	if d.oldest != oldest.answer.Version || d.newest != newest.answer.Version {
		*d = disputes{oldest: oldest.answer.Version, newest: newest.answer.Version}
	}
	if d.count++; d.count < lastingDispute {
		return why
	}
	encoded, err := a.catalogOf(newest)
	if err == nil {
		_, err = a.askTablet(0, true, "_adoptindexes", strconv.FormatUint(first.answer.Version, 10), strconv.FormatUint(first.answer.Catalog, 10), string(encoded))
	}
	if err != nil {
		return err
	}
	*d = disputes{}
	return why
}

// catalogOf returns the encoded catalog of a tablet.
func (a *attempt) catalogOf(t *asked) ([]byte, error) {
	reply, err := a.askTablet(t.position, false, "_indexes")
	if err != nil {
		return nil, err
	}
	encoded, _, err := resp.BulkAt(reply)
	if err != nil {
		return nil, exchange.ErrDamaged
	}
	return encoded, nil
}
