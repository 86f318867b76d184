package archive

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/history"
)

// A change that cannot be replayed costs its key, under whatever name, until that is replaced. Verify tells before anybody needs a restore.
func TestAChangeThatCannotBeReplayed(t *testing.T) {
	steps := []struct{ commands, keys, spoiled string }{
		{"SET a 1,SET b 1,SET c 1,LPUSH a x,LPUSH b x,LPUSH c x,APPEND a 2,SET good g", "0:good=g", "0:a 0:b 0:c "},
		{"RENAME a moved,SET b 2,DEL c,APPEND c 3,SWAPDB 0 3,FLUSHDB", "3:b=2 3:c=3 3:good=g", "3:moved "},
		{"3 FLUSHDB,3 APPEND moved 4,FUNCTION LOAD nonsense", "3:moved=4", fmt.Sprint(scratch.Functions, ": ")},
		{"3 LPUSH moved x,FUNCTION FLUSH,FLUSHALL", "", ""},
	}
	var all []history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{})()
		for _, step := range steps {
			all = append(all, c.write(0, strings.Split(step.commands, ",")...))
		}
	})
	check := func(m Moment, only selection.Keys, want string) {
		t.Helper()
		p, err := c.archive().Plan(t.Context(), m, io.Discard)
		must(t, err)
		built, err := p.Build(t.Context(), only, quiet)
		must(t, err)
		must(t, built.Remove())
		got := ""
		for _, s := range built.Spoiled {
			got += fmt.Sprintf("%d:%s ", s.Database, s.Key)
		}
		if got != want || (built.Omitted() == nil) != (want == "") {
			t.Errorf("%q are spoiled, want %q: %v", got, want, built.Omitted())
		}
	}
	for i, step := range steps {
		c.expect(at(all[i]), step.keys)
		check(at(all[i]), selection.Keys{}, step.spoiled)
	}
	check(at(all[1]), matching("good"), "")
	check(at(all[1]), matching("moved"), "3:moved ")
	if _, err := c.archive().Verify(t.Context(), true, quiet); err == nil || !strings.Contains(err.Error(), `key "a" in database 0: LPUSH is refused with "WRONGTYPE`) {
		t.Errorf("Verify: %v", err)
	}
	_, err := c.archive().Verify(t.Context(), false, quiet)
	must(t, err)
}
