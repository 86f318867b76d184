package catalog

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/base/format"
	_ "github.com/quorddb/quord/internal/base/seed"
)

func change(c *Catalog, line string) (*Catalog, error) {
	words := strings.Fields(line)
	return c.Change(strings.ToLower(words[0]), words[1:])
}

// Libraries decide by these errors whether to create an index.
func TestChanges(t *testing.T) {
	c := Empty
	for _, step := range []struct{ line, problem string }{
		{"FT.DROPINDEX a", "Unknown Index name"},
		{"FT.ALTER a SCHEMA ADD n NUMERIC", "Unknown index name"},
		{"FT.CREATE b SCHEMA t TEXT", ""},
		{"FT.CREATE a SCHEMA t TAG", ""},
		{"FT.CREATE a SCHEMA n NUMERIC", "Index already exists"},
		{"FT.CREATE c SCHEMA n NUMBER", "Invalid field type"},
		{"FT.ALIASADD live a", ""},
		{"FT.ALIASADD live b", "Alias already exists"},
		{"FT.ALIASADD b a", "Alias conflicts"},
		{"FT.ALIASADD other live", "Unknown index name"},
		{"FT.CREATE live SCHEMA t TAG", "Index already exists"},
		{"FT.ALIASUPDATE live missing", "Unknown index name"},
		{"FT.ALTER live SCHEMA ADD n NUMERIC", ""},
		{"FT.ALTER a SCHEMA ADD n TAG", "Duplicate field"},
		{"FT.ALIASUPDATE live b", ""},
		{"FT.ALIASUPDATE old a", ""},
		{"FT.DROPINDEX b DD", "ERR syntax error"},
		{"FT.DROPINDEX live", ""},
		{"FT.ALIASDEL live", "Alias does not exist"},
	} {
		before := c.Append(nil)
		next, err := change(c, step.line)
		if got := fmt.Sprint(err); err == nil != (step.problem == "") || !strings.Contains(got, step.problem) {
			t.Fatalf("%s: %s, want %q", step.line, got, step.problem)
		}
		if !bytes.Equal(c.Append(nil), before) {
			t.Fatalf("%s has changed the catalog that searches use", step.line)
		}
		if err == nil {
			c = next
		}
	}
	const want = "[[FT.CREATE a SCHEMA t TAG] [FT.ALTER a SCHEMA ADD n NUMERIC] [FT.ALIASADD old a]]"
	if got := fmt.Sprint(Empty.Commands(c)); got != want || c.Version != 7 {
		t.Errorf("version %d is %s, want 7 and %s", c.Version, got, want)
	}
}

// Redis refuses SCHEMA ADD in FT.CREATE, and a standby must not lose an index for a moment because it has got a field.
func TestAddedFieldsGetAlter(t *testing.T) {
	c := Empty
	for _, line := range []string{
		"FT.CREATE a STOPWORDS 2 schema add SCHEMA ADD TEXT", "FT.ALIASADD live a", "FT.ALTER a schema add SCHEMA TAG n NUMERIC",
		"FT.ALTER a SCHEMA ADD ADD AS other TAG",
	} {
		next, err := change(c, line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if got := fmt.Sprint(c.Commands(next)); got != "[["+line+"]]" {
			t.Errorf("%s becomes %s", line, got)
		}
		c = next
	}
}

// The migrations of Redis OM drop an index through redis-py 5, and ignore an error. The old index would stay.
func TestDropWithAnEmptyOption(t *testing.T) {
	c, err := change(Empty, "FT.CREATE a SCHEMA t TAG")
	if err == nil {
		c, err = c.Change("ft.dropindex", []string{"a", ""})
	}
	if err != nil || len(c.Indexes) > 0 {
		t.Errorf("the index is not dropped: %v", err)
	}
}

// A split copies the catalog, and every change sends it to all tablets.
func TestBounds(t *testing.T) {
	for _, bound := range []struct {
		indexes, fieldBytes int
		problem             string
	}{{MaxIndexes - 1, 1, "1024 indexes"}, {1, MaxBytes - 50, "1048576 bytes"}} {
		var indexes []*Definition
		for i := range bound.indexes {
			indexes = append(indexes, define(format.Newest, fmt.Sprint(i), []string{"SCHEMA", strings.Repeat("f", bound.fieldBytes), "TAG"}))
		}
		full, err := change(build(1, indexes, nil), "FT.CREATE last SCHEMA t TAG")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := change(full, "FT.CREATE more SCHEMA t TAG"); !strings.Contains(fmt.Sprint(err), bound.problem) {
			t.Errorf("%v, want the bound of %s", err, bound.problem)
		}
	}
}

func drawCatalog(t *rapid.T) *Catalog {
	c, name := Empty, rapid.SampledFrom([]string{"a", "b", "c", "d"})
	for range rapid.IntRange(0, 12).Draw(t, "changes") {
		line := rapid.SampledFrom([]string{
			"FT.CREATE 1 SCHEMA 2 TAG", "FT.CREATE 1 SCHEMA 2 TAG", "FT.ALTER 1 SCHEMA ADD 2 TEXT", "FT.ALIASUPDATE 1 2", "FT.DROPINDEX 1",
		}).Draw(t, "command")
		if next, err := change(c, strings.NewReplacer("1", name.Draw(t, "first"), "2", name.Draw(t, "second")).Replace(line)); err == nil {
			c = next
		}
	}
	return c
}

// History, backups and standbys carry the definitions as these commands.
func TestCommandsTurnOneCatalogIntoAnother(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		from, to := drawCatalog(t), drawCatalog(t)
		got, err := from.After(from.Commands(to))
		if err != nil || got.Digest != to.Digest || len(got.Commands(to)) > 0 {
			t.Fatalf("%q does not lead to %q: %v", from.Commands(to), Empty.Commands(to), err)
		}
		if next := from.Then(to); next.Digest != to.Digest || next.Version <= max(from.Version, to.Version) {
			t.Fatalf("version %d follows %d and %d", next.Version, from.Version, to.Version)
		}
	})
}

// A restore must bring all indexes of the backup, and leave the cluster's indexes with other names alone.
func TestMerge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		own, other := drawCatalog(t), drawCatalog(t)
		got, err := own.After(own.Commands(own.Merge(other)))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"a", "b", "c", "d"} {
			want := other.Resolve(name)
			if d := own.Resolve(name); want == nil && d != nil && other.alias(d.Name) < 0 {
				want = cmp.Or(other.Find(d.Name), d)
			}
			if d := got.Resolve(name); d != want && (want == nil || !want.Equal(d)) {
				t.Fatalf("%s is %+v, want %+v", name, d, want)
			}
		}
		if rest := got.Without(func(index string) bool { return index == "a" }); rest.Find("a") != nil || rest.AliasesOf("a") != nil {
			t.Fatalf("the index a is among %q", Empty.Commands(rest))
		}
	})
}

func FuzzDecode(f *testing.F) {
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := Decode(b)
		if err != nil {
			return
		}
		again, err := Decode(c.Append(nil))
		if err != nil || again.Version != c.Version || len(again.Indexes) != len(c.Indexes) || len(again.Aliases) != len(c.Aliases) {
			t.Fatalf("%+v becomes %+v: %v", c, again, err)
		}
		_, _ = Empty.After(Empty.Commands(c))
	})
}
