package command_test

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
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

// A replica of format 5 refuses these options, so a newer one must answer alike until the raise.
func TestTheRulesOfAnIndexNeedFormat6(t *testing.T) {
	for _, option := range []string{"FILTER", "SCORE_FIELD", "LANGUAGE_FIELD"} {
		args := words("_index FT.CREATE i " + option + " 1 SCHEMA n TAG")
		for f, want := range map[format.Number]string{5: "-ERR " + option + " is not supported\r\n", 6: "+OK\r\n"} {
			if got := string(evaluate(&memview.View{Rules: f}, args, nil)); got != want {
				t.Errorf("%s in format %d: %q", option, f, got)
			}
		}
		named := words("FT.CREATE i PREFIX 1 " + option + " SCHEMA " + option + " TAG")
		needs := func(args [][]byte) format.Number { return command.Resolve(args).Needs(args) }
		if got := fmt.Sprint(needs(args), needs(args[1:]), needs(named)); got != "6 6 4" {
			t.Errorf("%s: the commands need the formats %s", option, got)
		}
	}
}
