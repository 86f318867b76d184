package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
)

// testRun is what `go test` has reported of one package.
type testRun struct {
	ends   map[string]string // "pass", "fail" or "skip", by test; a test that has not ended is missing
	output string            // of the compiler and of all tests
}

// quickly halves the time of the compiler. Without inlining, fewer mutations change export data too (reuse.go).
const quickly = "-gcflags=github.com/quorddb/quord/...=-l -dwarf=false"

// runTests runs tests of a package. A failed test or build is no error.
func runTests(root, pkg string, tests []string, flags ...string) (testRun, error) {
	args := []string{"test", "-json", "-vet=off", quickly, "-count=1", "-timeout=5m", "-run=^(" + strings.Join(tests, "|") + ")$"}
	args = append(append(args, flags...), "./"+pkg)
	cmd := exec.Command("go", args...)
	cmd.Dir = root
	// A property test would store the input that fails with a mutant in the source tree.
	cmd.Env = append(cmd.Environ(), "RAPID_NOFAILFILE=true")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	events, err := cmd.Output()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return testRun{}, fmt.Errorf("go test: %w", err)
	}
	r, err := readTestRun(bytes.NewReader(events))
	r.output += stderr.String()
	return r, err
}

// readTestRun reads the events of `go test -json`.
func readTestRun(events io.Reader) (testRun, error) {
	r := testRun{ends: map[string]string{}}
	var output strings.Builder
	for d := json.NewDecoder(events); d.More(); {
		var e struct{ Action, Test, Output string }
		if err := d.Decode(&e); err != nil {
			return r, fmt.Errorf("read the report of go test: %w", err)
		}
		output.WriteString(e.Output)
		switch e.Action {
		case "pass", "fail", "skip":
			r.ends[e.Test] = e.Action
		}
	}
	r.output = output.String()
	return r, nil
}

// caught returns nil if the mutation's test has failed by its own assertion, or else what has happened instead.
func (r testRun) caught(m *mutation) error {
	var instead string
	switch end := r.ends[m.test]; {
	case strings.Contains("\n"+r.output, "\npanic: "), strings.Contains(r.output, "[rapid] panic"):
		instead = "panics or times out"
	case end == "":
		instead = "does not build or does not end"
	case end == "pass":
		instead = "passes"
	case end == "skip":
		instead = "is skipped"
	case !strings.Contains(r.output, m.fails):
		instead = fmt.Sprintf("fails without the words %q", m.fails)
	default:
		return nil
	}
	return fmt.Errorf("%s %s:\n%s", m.test, instead, beginning(r.output))
}

// beginning returns the first lines of a test's output.
func beginning(output string) string {
	const most = 20
	lines := strings.SplitN(output, "\n", most+1)
	return strings.Join(lines[:min(most, len(lines))], "\n")
}

// passUnmodified returns an error unless the unmodified product passes the tests of all mutations.
func passUnmodified(root string, all []*mutation) error {
	var packages []string
	tests := map[string][]string{}
	for _, m := range all {
		if tests[m.pkg] == nil {
			packages = append(packages, m.pkg)
		}
		tests[m.pkg] = append(tests[m.pkg], m.test)
	}
	var errs []error
	for _, pkg := range packages {
		r, err := runTests(root, pkg, tests[pkg])
		if err != nil {
			return err
		}
		for _, test := range tests[pkg] {
			if r.ends[test] != "pass" {
				errs = append(errs, fmt.Errorf("%s %s does not pass without a mutation:\n%s", pkg, test, r.output))
				break
			}
		}
	}
	return errors.Join(errs...)
}

// catchByTest runs the mutation's test on the mutant. It returns how the mutation was caught, or an error.
func (m *mutation) catchByTest(root, dir string) (string, error) {
	overlay, err := m.overlay(root, dir)
	if err != nil {
		return "", err
	}
	reuse, err := reuseFlag(dir)
	if err != nil {
		return "", err
	}
	r, err := runTests(root, m.pkg, []string{m.test}, overlay, reuse)
	if err != nil {
		return "", err
	}
	return m.test, r.caught(m)
}
