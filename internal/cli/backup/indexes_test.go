package backup

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

func (c *fakeTarget) answerIndexes(s *session, words []string) string {
	if words[0] == "QUORD.INDEXES" {
		commands := catalog.Empty.Commands(c.indexes)
		out := resp.AppendArray(nil, len(commands))
		for _, words := range commands {
			out = resp.AppendCommand(out, words...)
		}
		return string(out)
	}
	next, err := c.indexes.After([][]string{words})
	switch {
	case err != nil:
		return "-" + err.Error() + "\r\n"
	case words[0] == "FT.CREATE" && s.database != "0":
		return "-Cannot create index on db != 0\r\n"
	case words[0] == c.refused:
		return "-OOM no room\r\n"
	}
	if c.indexes = next; words[0] == c.uncertain {
		return "-UNCERTAIN the leader has failed\r\n"
	}
	return "+OK\r\n"
}

func commandsOf(text string) (commands [][]string) {
	for line := range strings.SplitSeq(text, "; ") {
		if line != "" {
			commands = append(commands, strings.Fields(line))
		}
	}
	return commands
}

// A restore brings the indexes, or writes nothing. Only --replace takes one from the cluster.
func TestARestoreOfIndexes(t *testing.T) {
	const (
		create, other = "FT.CREATE a SCHEMA t TAG", "FT.CREATE z SCHEMA t TAG"
		defined       = create + "; FT.ALTER a SCHEMA ADD n NUMERIC"
		backed        = defined + "; FT.ALIASADD live a"
	)
	place := t.TempDir()
	must(t, writeFiles(newBackup(bucket.Dir(place), 0, ownCluster), nil, parts.Indexes(commandsOf(backed)), listPart("k", 0, true, "x")))
	b, err := Open(t.Context(), bucket.Dir(place), nil, io.Discard)
	must(t, err)
	for _, c := range []struct {
		present, uncertain, refused string
		old                         bool
		RestoreOptions
		want, problem string
	}{
		{want: backed},
		{present: backed, want: backed},
		{present: other, want: defined + "; " + other + "; FT.ALIASADD live a"},
		{uncertain: "FT.CREATE", want: backed},
		{refused: "FT.ALTER", want: backed},
		{present: "FT.CREATE a SCHEMA t TEXT", problem: `the index "a", and the backup defines this name in another way: want --replace`},
		{present: other + "; FT.ALIASADD live z", problem: `the alias "live"`},
		{present: "FT.CREATE a SCHEMA t TEXT; FT.CREATE live SCHEMA t TAG", RestoreOptions: RestoreOptions{Replace: true}, want: backed},
		{old: true, problem: "--no-indexes restores the rest"},
		{old: true, RestoreOptions: RestoreOptions{Only: selection.Keys{NoIndexes: true}}},
		{RestoreOptions: RestoreOptions{Only: selection.Keys{Database: new(0)}}, want: backed},
		{RestoreOptions: RestoreOptions{Only: selection.Keys{Database: new(1)}}},
		{RestoreOptions: RestoreOptions{Only: keysOf("")}},
		{RestoreOptions: RestoreOptions{DryRun: true}},
	} {
		to := newTarget(t)
		to.locked(func() {
			to.indexes, err = catalog.Empty.After(commandsOf(c.present))
			if to.uncertain, to.refused = c.uncertain, c.refused; !c.old {
				to.format = format.Search.Since
			}
		})
		must(t, err)
		c.Progress = quiet
		_, err := b.Restore(t.Context(), client.Login{Addr: to.addr}, c.RestoreOptions)
		if c.refused != "" && strings.Contains(fmt.Sprint(err), "the same command continues") {
			to.locked(func() { to.refused = "" })
			_, err = b.Restore(t.Context(), client.Login{Addr: to.addr}, c.RestoreOptions)
		}
		to.locked(func() {
			if c.problem != "" {
				c.want = c.present
			}
			got := fmt.Sprint(catalog.Empty.Commands(to.indexes))
			refused := err != nil && strings.Contains(err.Error(), c.problem) && len(to.keys) == 0
			if got != fmt.Sprint(commandsOf(c.want)) || c.problem == "" && err != nil || c.problem != "" && !refused {
				t.Errorf("%+v: the cluster has %s and the keys %v: %v", c, got, to.keys, err)
			}
		})
	}
}

// A cluster that cannot take an index must refuse the restore before it gets any key.
func TestARestoreOfAFilterNeedsFormat6(t *testing.T) {
	indexes, err := catalog.Empty.After(commandsOf("FT.CREATE a FILTER @t==1 SCHEMA t TAG"))
	must(t, err)
	r := restoring{format: format.Search6.Since - 1}
	c := Content{indexes: indexes}
	c.Indexes = 1
	if _, err := r.planIndexes(t.Context(), &c); !strings.Contains(fmt.Sprint(err), "needs format 6") {
		t.Errorf("got %v", err)
	}
}
