package manual

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
)

var update = flag.Bool("update", false, "write the page instead of comparing it")

const path = "../../../../doc/commands.md"

func TestPageIsUpToDate(t *testing.T) {
	if *update {
		if err := os.WriteFile(path, []byte(Page()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(page) != Page() {
		t.Errorf("doc/commands.md differs from the command table: go test ./internal/redis/command/manual -update writes it anew")
	}
}

// The forms of a command with operations are written by hand, so a new operation must not be forgotten.
func TestEveryOperationHasItsForm(t *testing.T) {
	for _, s := range command.List() {
		if s.Group != ownGroup || len(s.Arguments) != 2 || s.Arguments[1].Name != "argument" {
			continue
		}
		var want, got []string
		for _, operation := range s.Arguments[0].Arguments {
			want = append(want, operation.Token)
		}
		for _, form := range operations[s.Name] {
			got = append(got, strings.Fields(form)[0])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has the operations %v, but the page has forms of %v", s.Name, want, got)
		}
	}
}

// A note on a command that does not exist, and a missing command that exists, would mislead.
func TestNotesConcernTheCommandsThatExist(t *testing.T) {
	exists := map[string]bool{}
	groups := map[string]bool{}
	for _, s := range command.List() {
		exists[s.Name], groups[s.Group] = true, true
		for _, sub := range s.Subcommands {
			exists[sub.FullName()] = true
		}
	}
	for name := range differences {
		if !exists[name] {
			t.Errorf("there is a note on %s, which does not exist", name)
		}
	}
	for _, m := range missing {
		for _, name := range strings.Fields(m.commands) {
			if exists[name] {
				t.Errorf("%s is not missing", name)
			}
		}
	}
	for _, s := range sections {
		delete(groups, s.group)
	}
	delete(groups, ownGroup)
	if len(groups) > 0 {
		t.Errorf("the page lacks the groups %v", groups)
	}
}
