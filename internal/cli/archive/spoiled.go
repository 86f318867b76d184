package archive

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/cli/selection"
)

// maxNamed bounds the spoiled keys that an error names.
const maxNamed = 1000

// isChosen reports whether a selection has a spoiled key.
func isChosen(only selection.Keys, s scratch.Spoiled) bool {
	if s.Database == scratch.Indexes {
		return only.HasIndexes()
	}
	return only.All() || s.Database != scratch.Functions && only.HasDatabase(s.Database) && only.Match.Choose([]byte(s.Key))
}

// spoiledError returns an error that names spoiled keys and what follows for them, or nil if there are none.
func spoiledError(all []scratch.Spoiled, consequence string) error {
	if len(all) == 0 {
		return nil
	}
	var lines strings.Builder
	for _, s := range all[:min(len(all), maxNamed)] {
		fmt.Fprintf(&lines, "\n  %v", s)
	}
	if len(all) > maxNamed {
		fmt.Fprintf(&lines, "\n  and %d more", len(all)-maxNamed)
	}
	return fmt.Errorf("the changes of some keys cannot be replayed, so %s:%s\n`quord changes --match KEY` lists their changes; "+
		"an earlier moment or a later backup has them", consequence, &lines)
}
