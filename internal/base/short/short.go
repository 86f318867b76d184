// Package short says what a test does under `go test -short`, which `make test` runs.
//
// Most tests run with fewer seeds or less data (Choose, First). A test skips only for one of the three reasons below, and
// `make check` then runs it; `make release-check` runs those of the lab and the simulator.
package short

import (
	"flag"
	"strconv"
	"testing"
)

// Choose returns full, or small with -short. It reads a flag, so it cannot initialise a variable of a package.
func Choose[T any](full, small T) T {
	if testing.Short() {
		return small
	}
	return full
}

// First returns all cases, or the first n of them with -short.
func First[T any](n int, cases []T) []T { return Choose(cases, cases[:n]) }

// AllCases is for a property test that fails if its cases reach too few states. With -short, rapid draws a fifth of the cases
// and half of the steps; AllCases undoes that until the test ends. It changes flags, so the test must not be parallel.
func AllCases(t testing.TB) {
	t.Helper()
	if !testing.Short() {
		return
	}
	for name, factor := range map[string]int{"rapid.checks": 5, "rapid.steps": 2} {
		value := flag.Lookup(name).Value.(flag.Getter)
		set := func(n int) {
			if err := value.Set(strconv.Itoa(n)); err != nil {
				t.Fatal(err)
			}
		}
		before := value.Get().(int)
		set(before * factor)
		t.Cleanup(func() { set(before) })
	}
}

// A Reason tells why a test has no short form.
type Reason string

const (
	// Size is for a test that proves nothing with less data or fewer nodes.
	Size Reason = "needs its full size"
	// RealTime is for a test that waits for real timeouts, or that a busy machine can fail.
	RealTime Reason = "depends on real time"
	// Program is for a test that runs an outside program, such as redis-server or a compiler for another processor.
	Program Reason = "runs an outside program"
)

// Skip skips the test with -short.
func Skip(t testing.TB, why Reason) {
	t.Helper()
	if testing.Short() {
		t.Skip("not with -short:", why)
	}
}
