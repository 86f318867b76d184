package archive

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/history"
)

// Each moment has the indexes that the cluster had then, also one before a flush.
func TestIndexesOfAMoment(t *testing.T) {
	const a, b = "[FT.CREATE a SCHEMA t TAG]", "[FT.CREATE b SCHEMA t TEXT]"
	steps := []struct{ commands, want string }{
		{"SET k v", "0:k=v [" + a + "]"},
		{"FT.CREATE b SCHEMA t TEXT,FT.ALIASADD live b", "0:k=v [" + a + " " + b + " [FT.ALIASADD live b]]"},
		{"FT.ALTER a SCHEMA ADD n NUMERIC,FT.DROPINDEX b", "0:k=v [" + a + " [FT.ALTER a SCHEMA ADD n NUMERIC]]"},
		{"FLUSHDB", ""},
		{"FT.CREATE b SCHEMA t TEXT,3 FLUSHDB,SWAPDB 0 3", "[" + b + "]"},
		{"FT.DROPINDEX unknown,SET k w", "0:k=w"},
		{"FLUSHALL,FT.CREATE a SCHEMA t TAG", "[" + a + "]"},
	}
	var all []history.Transaction
	c := inCluster(t, func(c *fakeCluster) {
		c.indexes = [][]string{{"FT.CREATE", "a", "SCHEMA", "t", "TAG"}}
		defer c.follow(FollowOptions{})()
		for _, step := range steps {
			all = append(all, c.write(0, strings.Split(step.commands, ",")...))
		}
	})
	for i, step := range steps {
		c.expect(at(all[i]), step.want)
	}
	for _, choice := range []struct {
		only selection.Keys
		has  bool
	}{{selection.Keys{Database: new(0)}, true}, {selection.Keys{Database: new(3)}, false}, {matching("*"), false}} {
		moment, err := restore(t.Context(), c.archive(), before(all[3]), choice.only)
		must(t, err)
		listed, q := 0, Query{Only: choice.only, Commands: []string{"ft.alter"}}
		_, err = c.archive().Changes(t.Context(), q, quiet, func(*Change) error { listed++; return nil })
		must(t, err)
		p, err := c.archive().Plan(t.Context(), at(all[5]), io.Discard)
		must(t, err)
		built, err := p.Build(t.Context(), choice.only, quiet)
		must(t, err)
		must(t, built.Remove())
		named := strings.Contains(fmt.Sprint(built.Omitted()), "the indexes: FT.DROPINDEX is refused")
		if strings.Contains(moment, "FT.ALTER") != choice.has || (listed == 1) != choice.has || named != choice.has {
			t.Errorf("%+v: the moment has %q, %d changes are listed, and a later one omits %v", choice, moment, listed, built.Omitted())
		}
	}
}

// A change of an index does not make a standby compare all keys.
func TestAStandbyNotesIndexes(t *testing.T) {
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{})()
		c.count(1)
	})
	s, _ := c.standby()
	must(t, s.copy(t.Context()))
	l := &loaded{file: s.last.file, header: s.last.header, to: s.last.to}
	l.transactions = []history.Transaction{{Position: history.Position{Index: 99}, Commands: []history.Command{
		{Args: [][]byte{[]byte("FT.CREATE"), []byte("a"), []byte("SCHEMA"), []byte("t"), []byte("TAG")}},
	}}}
	must(t, s.replay(l))
	must(t, s.store.EndReplay())
	state := s.state()
	if indexes, err := state.Keys.Indexes(t.Context()); err != nil || indexes.Find("a") == nil || state.All || !state.NewIndexes {
		t.Errorf("the state is %+v, with the indexes %+v, %v", state, indexes, err)
	}
}
