package command_test

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// A search that settles different definitions must not undo a change that came meanwhile, even if that has brought the old digest back.
func TestAdoptionYieldsToLaterChanges(t *testing.T) {
	v := &memview.View{}
	change := func(line string) {
		t.Helper()
		if reply := string(evaluate(v, words("_index "+line), nil)); reply != "+OK\r\n" {
			t.Fatalf("%s: %q", line, reply)
		}
	}
	adoptNone := func(seen *catalog.Catalog) int {
		evaluate(v, append(words(fmt.Sprint("_adoptindexes ", seen.Version, seen.Digest)), catalog.Empty.Append(nil)), nil)
		return len(command.Indexes(v).Indexes)
	}
	change("FT.CREATE i SCHEMA n TAG")
	seen := command.Indexes(v)
	change("FT.DROPINDEX i")
	change("FT.CREATE i SCHEMA n TAG")
	if adoptNone(seen) != 1 {
		t.Error("the index that was created again is gone")
	}
	if adoptNone(command.Indexes(v)) != 0 {
		t.Error("the definitions are not adopted, although nothing has changed")
	}
}
