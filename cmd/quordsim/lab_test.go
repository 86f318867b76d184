package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Scripts that call an experiment as a verb of quordsim get the output and the exit code of lab.
func TestExperimentsAreHandedOver(t *testing.T) {
	dir := t.TempDir()
	var out, errs bytes.Buffer
	a := app{out: &out, err: &errs, self: filepath.Join(dir, "quordsim")}
	if got := a.run([]string{"paths"}); got != exitFailed || !strings.Contains(errs.String(), "`make lab` builds it") {
		t.Errorf("without lab: exit %d, printed %s", got, &errs)
	}

	lab := "#!/bin/sh\nprintf '%s|' \"$@\"\necho progress >&2\nexit $3\n"
	if err := os.WriteFile(filepath.Join(dir, "lab"), []byte(lab), 0o755); err != nil {
		t.Fatal(err)
	}
	for i, verb := range strings.Fields("sessions paths load failures churn stretch balance join invariants") {
		out.Reset()
		errs.Reset()
		code := "012"[i%3:][:1]
		got := a.run([]string{verb, "--a b", code})
		if want := verb + "|--a b|" + code + "|"; got != i%3 || out.String() != want || errs.String() != "progress\n" {
			t.Errorf("%s: exit %d with %q and %q, want %s with %q", verb, got, &out, &errs, code, want)
		}
	}
}
