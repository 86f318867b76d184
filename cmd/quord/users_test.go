package main

import (
	"strings"
	"testing"
)

// An operator who loads a file learns that it opens the cluster.
func TestOpenUsersAreWarnedOf(t *testing.T) {
	for file, want := range map[string]string{
		"user default on nopass ~* +@all":               "anybody can then connect to the nodes",
		"user default on >a\nuser shop on nopass +@all": "the user shop has `nopass`",
		"user default off nopass\nuser shop on >a":      "",
	} {
		var said strings.Builder
		warnOfOpenUsers(&said, file)
		if got := said.String(); !strings.Contains(got, want) || strings.Count(got, "\n") != min(len(want), 1) {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}
