package main

import (
	"os"
	"strings"
	"testing"
)

func TestRowsOfACountingTest(t *testing.T) {
	var out strings.Builder
	c := countingTest{head: "head"}
	err := c.write(&out, "=== ATTR  TestX/b row | b | 2 |\n    x_test.go:1: no row here\n=== ATTR  TestX/a row | a | 1 |\nPASS\n")
	if want := "head\n| a | 1 |\n| b | 2 |\n"; err != nil || out.String() != want {
		t.Errorf("got %q and %v, want %q", &out, err, want)
	}
	if c.write(&out, "--- SKIP: TestX\n") == nil {
		t.Error("a skipped test has given a table")
	}
}

func TestTheManualHasATableOfEachGroup(t *testing.T) {
	pages := map[string]string{}
	for _, g := range groups {
		pages[g.name] = g.page
	}
	for _, g := range soloGroups {
		pages[g.name] = g.page
	}
	for name, page := range pages {
		if page == "" {
			continue
		}
		text, err := os.ReadFile("../../doc/" + page)
		_, rest, _ := strings.Cut(string(text), "<!-- "+name+":")
		if figures, _, _ := strings.Cut(rest, figuresEnd); !strings.Contains(figures, "|--") {
			t.Errorf("%s has no table of the group %s (%v)", page, name, err)
		}
	}
}
