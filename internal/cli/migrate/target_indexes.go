package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// storeIndexes gives the target some indexes with their aliases, in the place of those with the same names. gone chooses those of its other
// indexes that are dropped. p counts the indexes that were written, and gets the omitted ones. There is one refusal for each index.
func (t *Target) storeIndexes(ctx context.Context, wanted *catalog.Catalog, p *Progress, gone func(others []string) ([]string, error),
) (refusals []error, err error) {
	if t.Only.Place(0) != 0 {
		p.omitIndexes(errRenamed, wanted.Names()...)
		return nil, nil
	}
	masters, err := t.Masters(ctx)
	if err != nil {
		return nil, err
	}
	outcomes := map[string]error{} // by the names of the indexes that differed
	for _, m := range masters {
		present, err := readIndexes(ctx, m, 0)
		if client.Code(err) == "NOPERM" {
			present.Unlisted, err = err, nil
		}
		switch {
		case err != nil:
		case present.LacksSearch():
			p.omitIndexes(errNoSearch, wanted.Names()...)
		case present.Unlisted != nil:
			for _, name := range wanted.Names() {
				outcomes[name] = present.Unlisted
			}
		default:
			var dropped []string
			if dropped, err = gone(slices.DeleteFunc(slices.Clone(present.Names), func(name string) bool { return wanted.Find(name) != nil })); err == nil {
				err = t.changeIndexes(ctx, m, present, wanted, dropped, outcomes)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(outcomes)) {
		if refusal := outcomes[name]; refusal != nil {
			refusals = append(refusals, fmt.Errorf("the index %.*q cannot be copied (--no-indexes leaves out all): %w", maxShownName, name, refusal))
		} else if wanted.Find(name) != nil {
			p.Indexes++
		}
	}
	return refusals, nil
}

// changeIndexes is storeIndexes for one master. Redis only names its indexes. So the target remembers the definitions that it has sent to
// each run of a server, and replaces an index that it has not created itself.
func (t *Target) changeIndexes(ctx context.Context, m deployment.Master, present keycopy.Indexes, wanted *catalog.Catalog, dropped []string,
	outcomes map[string]error,
) error {
	known, run := present.Defined, m.Addr+" "+m.Run
	if known == nil {
		known = cmp.Or(t.sent[run], catalog.Empty).Without(func(name string) bool {
			_, changed := outcomes[name] // another master of a Redis Cluster may have passed the change on
			return changed || !slices.Contains(present.Names, name)
		})
	} else { // the target is Quord
		newer, err := newerIndexes(ctx, m, wanted)
		if err != nil {
			return err
		}
		for _, name := range newer {
			outcomes[name] = errNewerOptions
		}
	}
	delete(t.sent, run) // after an error, the outcome of a command is unknown
	replaced := func(name string) bool { return wanted.Resolve(name) != nil || slices.Contains(dropped, name) }
	var commands [][]string
	for _, name := range present.Names {
		if known.Find(name) == nil && replaced(name) {
			commands = append(commands, []string{"FT.DROPINDEX", name})
		}
	}
	for _, words := range append(commands, known.Commands(known.Without(replaced).Merge(wanted))...) {
		index := words[1]
		switch words[0] {
		case "FT.ALIASADD": // at Redis, an unknown index may have the alias
			words[0], index = "FT.ALIASUPDATE", words[2]
		case "FT.ALIASDEL":
			index = cmp.Or(known.Resolve(index), &catalog.Definition{Name: index}).Name
		}
		if outcomes[index] != nil {
			continue
		}
		if outcomes[index] = nil; t.DryRun {
			continue
		}
		err := t.WriteTo(ctx, m, keycopy.Command(words)...)
		if err != nil && target.KindOf(err) != target.Refused {
			return fmt.Errorf("store the index %.*q: %w", maxShownName, index, err)
		}
		outcomes[index] = err
		if next, unknown := known.After([][]string{words}); err == nil && unknown == nil {
			known = next
		}
	}
	if t.sent == nil {
		t.sent = map[string]*catalog.Catalog{}
	}
	t.sent[run] = known
	return nil
}
