package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// A restore creates the indexes after the keys, so that the nodes read each document once. It compares the definitions before the first
// write, and again then. So it continues after any failure, and sends nothing for an index that the cluster has already.

// addIndexes checks that this version takes the definitions.
func (c *Content) addIndexes(item parts.Item) error {
	commands, err := item.Indexes()
	if err != nil {
		return err
	}
	if c.indexes, err = c.indexes.After(commands); err != nil {
		return fmt.Errorf("the definition of an index is refused; is a newer version of Quord needed? %w", err)
	}
	c.Indexes = int64(len(c.indexes.Indexes))
	for _, word := range slices.Concat(commands...) {
		c.needs(len(word), "the definition of an index")
	}
	return nil
}

const indexAdvice = "--no-indexes restores the rest"

func (r *restoring) askIndexes(ctx context.Context) (present *catalog.Catalog, err error) {
	reply, err := r.cluster.Do(ctx, "QUORD.INDEXES")
	if err == nil {
		present, err = keycopy.ParseIndexes(reply)
	}
	if err != nil {
		return nil, fmt.Errorf("read the indexes of the cluster (%s): %w", indexAdvice, err)
	}
	return present, nil
}

// spareIndexes removes an index from the content if the cluster already uses its name, or one of its aliases.
func (r *restoring) spareIndexes(ctx context.Context, c *Content) error {
	if c.Indexes == 0 {
		return nil
	}
	present, err := r.askIndexes(ctx)
	if err != nil {
		return err
	}
	backed := c.indexes
	c.indexes = backed.Without(func(name string) bool {
		return slices.ContainsFunc(append(backed.AliasesOf(name), name), func(word string) bool { return present.Resolve(word) != nil })
	})
	for _, name := range backed.Names() {
		own := backed.Without(func(other string) bool { return other != name })
		if c.indexes.Find(name) == nil && len(present.Commands(present.Merge(own))) > 0 {
			fmt.Fprintf(r.Log, "quord: warning: the index %.64q is not restored, because the cluster defines its name or alias in another way\n", name)
		}
	}
	c.Indexes = int64(len(c.indexes.Indexes))
	return nil
}

// planIndexes returns the commands that give the cluster the indexes and aliases of the content, or why it cannot get them.
func (r *restoring) planIndexes(ctx context.Context, c *Content) (commands [][]string, err error) {
	if c.Indexes == 0 {
		return nil, nil
	}
	if err := r.format.Require(format.Search, "a backup with indexes"); err != nil {
		return nil, fmt.Errorf("%w; or %s", err, indexAdvice)
	}
	if err := r.format.AtLeast(c.indexes.Needs(), "an option of an index in the backup"); err != nil {
		return nil, fmt.Errorf("%w; or %s", err, indexAdvice)
	}
	present, err := r.askIndexes(ctx)
	if err != nil {
		return nil, err
	}
	commands = present.Commands(present.Merge(c.indexes))
	for _, words := range commands {
		if kind := lostBy[words[0]]; kind != "" && !r.Replace {
			return nil, fmt.Errorf("the cluster has the %s %.64q, and the backup defines this name in another way: want --replace to overwrite it; or %s",
				kind, words[1], indexAdvice)
		}
	}
	if _, err := present.After(commands); err != nil {
		return nil, fmt.Errorf("the indexes of the backup do not fit beside those of the cluster (%s): %w", indexAdvice, err)
	}
	return commands, nil
}

// lostBy has the commands that take something from the cluster. FT.ALTER only adds fields, and continues an interrupted restore.
var lostBy = map[string]string{"FT.DROPINDEX": "index", "FT.ALIASDEL": "alias"}

// createIndexes gives the cluster the indexes and aliases of the content.
func (r *restoring) createIndexes(ctx context.Context, c *Content) (err error) {
	var failed []string
	for done := false; !done && err == nil; { // each command that fails gets the whole patience
		err = target.Retry(ctx, r.cluster.Patience, func() (again bool, err error) {
			commands, err := r.planIndexes(ctx, c)
			for _, words := range commands {
				err = r.changeIndexes(ctx, words)
				if client.Code(err) != "" && !slices.Equal(words, failed) {
					failed = words // it may have been sent twice, because its node has failed
					return false, nil
				}
				if err != nil {
					err = fmt.Errorf("%s %.64q: %w", words[0], words[1], err)
					break
				}
			}
			done = err == nil
			return target.KindOf(err) == target.Passing, err
		})
	}
	return err
}

// changeIndexes executes a command in database 0. The connection may have selected another one for the keys.
func (r *restoring) changeIndexes(ctx context.Context, words []string) error {
	return r.cluster.Try(ctx, func(node *client.Client) (err error) {
		if _, err = node.Do(ctx, "SELECT", 0); err == nil {
			_, err = node.Do(ctx, keycopy.Command(words)...)
		}
		return err
	})
}
