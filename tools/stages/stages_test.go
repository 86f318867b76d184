package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const sampleTests = `package sample

import ("os"; "testing")

func TestPasses(t *testing.T) { t.Log("chatter") }
func TestSkips(t *testing.T)  { t.Log("chatter"); t.Run("inner", func(t *testing.T) { t.Skip("no server here") }) }
func TestFails(t *testing.T)  { t.Error("a wrong reply") }
func TestDies(t *testing.T)   { t.Log("last words"); os.Exit(3) }
`

const sampleMakefile = `
skips:  ; go test $(JSON) -run 'Passes|Skips'
fails:  ; go test $(JSON) -run Fails
dies:   ; go test $(JSON) -run Dies
broken: ; go test $(JSON) -gcflags=-no-such-flag
exits:  ; @exit 7
script: ; @printf 'SKIP a comparison: no program'
`

// runSample runs stages of a small project, and returns their output and whether they have passed.
func runSample(t *testing.T, opts options, targets ...string) (string, bool) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{"go.mod": "module sample\n", "sample_test.go": sampleTests, "Makefile": sampleMakefile} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	var out strings.Builder
	passed := summarize(&out, runAll(&out, targets, 0), 0, opts)
	return out.String(), passed
}

func wantLines(t *testing.T, out string, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if !strings.Contains(out, line) {
			t.Errorf("the output lacks %q:\n%s", line, out)
		}
	}
}

// A check that did not run is named with its reason, and fails a strict run.
func TestSkipsAreListed(t *testing.T) {
	out, passed := runSample(t, options{}, "skips", "script")
	wantLines(t, out, "\nok  \tsample\t", "skips: sample TestSkips/inner: sample_test.go:6: no server here", "script: a comparison: no program")
	if !passed || strings.Contains(out, "chatter") {
		t.Errorf("want a pass without the logs of passing tests:\n%s", out)
	}
	if out, passed := runSample(t, options{strict: true}, "script"); passed {
		t.Errorf("a strict run passes with a skip:\n%s", out)
	}
}

// A failure shows its output, and hides no later stage.
func TestFailuresHideNothing(t *testing.T) {
	out, passed := runSample(t, options{}, "fails", "dies", "exits", "unknown", "script")
	wantLines(t, out, "a wrong reply", "fails: sample TestFails", "last words", "dies: sample TestDies",
		"exits: exit status", "unknown: exit status", "script        passed")
	if passed {
		t.Errorf("the run passes:\n%s", out)
	}
}

func TestMissingProgramFailsItsStage(t *testing.T) {
	if s := run(&strings.Builder{}, "stage", exec.Command("/no/such/program")); len(s.failures) == 0 {
		t.Error("the stage passes")
	}
}

// People and programs read the result of `make test` from its last line.
func TestLastLineCounts(t *testing.T) {
	out, _ := runSample(t, options{brief: true}, "skips", "skips", "broken")
	wantLines(t, out, "   2 no server here\n", "broken: sample does not compile")
	if want := "\n4 passed, 1 failed, 2 skipped\n"; !strings.HasSuffix(out, want) {
		t.Errorf("the output does not end with %q:\n%s", want, out)
	}
}

// A package whose tests take minutes must not look like a hang.
func TestProgressNamesARunningTest(t *testing.T) {
	var out strings.Builder
	output := newTranscript(&out, &stage{name: "unit"})
	output.testEvent(event{Action: "pass", Package: "ring", Test: "TestJoin"})
	output.testEvent(event{Action: "run", Package: "ring", Test: "TestLeave"})
	output.progress(time.Minute)
	wantLines(t, out.String(), "unit, after 1m0s: 1 tests have passed, now in ring TestLeave\n")
}
