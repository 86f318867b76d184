package main

import (
	"strings"
	"testing"
)

// A recovery warns of half transactions if one of several tablets may lose writes.
func TestRecoveryWarnsOfHalfTransactions(t *testing.T) {
	for missing, want := range map[string]bool{
		"nothing,nothing": false, "newest writes": false, "newest writes,nothing": true, "nothing,everything": true,
	} {
		var r recoveryResult
		for loss := range strings.SplitSeq(missing, ",") {
			r.Tablets = append(r.Tablets, recoveredTablet{Missing: loss})
		}
		var out strings.Builder
		if err := (&app{out: &out}).printRecovered(r); err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(out.String(), "half done"); got != want {
			t.Errorf("tablets that miss %s: a warning: %t, want %t", missing, got, want)
		}
	}
}

// Hints are in no tablet's log, so complete logs do not show that no write is lost.
func TestRecoveryWarnsOfLostHints(t *testing.T) {
	for _, writable := range []bool{false, true} {
		r := recoveryResult{Tablets: []recoveredTablet{{Missing: "nothing"}}, AlwaysWritable: writable}
		var out strings.Builder
		if err := (&app{out: &out}).printRecovered(r); err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(out.String(), "hints"); got != writable {
			t.Errorf("always writable: %t, but the output is\n%s", writable, &out)
		}
	}
}
