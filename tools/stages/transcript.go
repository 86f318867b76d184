package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// module is left out of the names of tests.
const module = "github.com/quorddb/quord/"

// event is a line of `go test -json`; see `go doc test2json`.
type event struct {
	Action, Package, Test, Output, FailedBuild string
	Elapsed                                    float64
}

// transcript receives the output of a stage. It prints the output of failed tests and of packages, passes other lines
// through, and records failures, skips and timings in the stage.
type transcript struct {
	mu      sync.Mutex // held by Write and progress, which run at the same time
	out     io.Writer
	stage   *stage
	partial []byte              // the beginning of a line
	running map[string][]string // the output of each unfinished test, by "package Test"
}

func newTranscript(out io.Writer, s *stage) *transcript {
	return &transcript{out: out, stage: s, running: map[string][]string{}}
}

func (t *transcript) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.partial = append(t.partial, p...)
	end := bytes.LastIndexByte(t.partial, '\n') + 1
	for line := range bytes.Lines(t.partial[:end]) {
		t.line(line)
	}
	t.partial = t.partial[end:]
	return len(p), nil
}

// progress prints how far the stage has come, and one of the tests that have begun.
func (t *transcript) progress(elapsed time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := ""
	if names := slices.Sorted(maps.Keys(t.running)); len(names) > 0 {
		now = ", now in " + names[0]
	}
	fmt.Fprintf(t.out, "... %s, after %s: %d tests have passed%s\n", t.stage.name, elapsed.Round(time.Second), len(t.stage.tests), now)
}

// flush handles a last line without a line feed, and the tests that never ended.
func (t *transcript) flush() {
	if len(t.partial) > 0 {
		t.line(append(t.partial, '\n'))
	}
	t.failUnfinished("")
}

func (t *transcript) line(line []byte) {
	var e event
	if json.Unmarshal(line, &e) != nil || e.Action == "" {
		if skip, ok := strings.CutPrefix(string(line), "SKIP "); ok {
			t.stage.skips = append(t.stage.skips, strings.TrimSpace(skip))
		}
		fmt.Fprintf(t.out, "%s", line)
		return
	}
	e.Package = strings.TrimPrefix(e.Package, module)
	if e.Test == "" {
		t.packageEvent(e)
	} else {
		t.testEvent(e)
	}
}

func (t *transcript) packageEvent(e event) {
	if e.FailedBuild != "" {
		t.stage.failures = append(t.stage.failures, e.Package+" does not compile")
	}
	if e.Action == "fail" || strings.HasPrefix(e.Output, "FAIL") {
		t.failUnfinished(e.Package + " ")
	}
	if e.Output != "PASS\n" && !strings.HasSuffix(e.Output, "[no test files]\n") {
		fmt.Fprint(t.out, e.Output)
	}
}

func (t *transcript) testEvent(e event) {
	name := e.Package + " " + e.Test
	switch e.Action {
	case "run":
		t.running[name] = nil
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			t.running[name] = append(t.running[name], e.Output)
		}
	case "pass":
		if !strings.Contains(e.Test, "/") {
			t.stage.tests = append(t.stage.tests, timing{name, e.Elapsed})
		}
		delete(t.running, name)
	case "skip":
		t.stage.skips = append(t.stage.skips, name+": "+reason(t.running[name]))
		delete(t.running, name)
	case "fail":
		t.fail(name)
	}
}

// fail prints the output of a test, and records its failure.
func (t *transcript) fail(name string) {
	fmt.Fprint(t.out, strings.Join(t.running[name], ""))
	t.stage.failures = append(t.stage.failures, name)
	delete(t.running, name)
}

// failUnfinished fails the tests whose names begin with prefix. A panic or a timeout ends a package without ending them.
func (t *transcript) failUnfinished(prefix string) {
	for _, name := range slices.Sorted(maps.Keys(t.running)) {
		if strings.HasPrefix(name, prefix) {
			t.fail(name)
		}
	}
}

// reason returns the last line that a skipped test has logged.
func reason(output []string) string {
	for _, line := range slices.Backward(output) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "--- SKIP") {
			return line
		}
	}
	return "the test gives no reason"
}
