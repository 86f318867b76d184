package resume

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// If a panic ended the package, one faulty test would hide the results of all others.
func TestOtherTestsRunAfterAPanic(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "panics.test")
	if out, err := exec.Command("go", "test", "-c", "-o", binary, "./testdata/panics").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for verbose, passing := range map[string]int{"false": 0, "true": 1, "test2json": 1} {
		out, err := exec.Command(binary, "-test.v="+verbose, "-test.skip=Unwanted").CombinedOutput()
		if err == nil {
			t.Errorf("-v=%s: the package passes", verbose)
		}
		for text, want := range map[string]int{
			"panic: in a test": 1, "panic: on a goroutine": 1, "the waiting test has run": 1, "the last test has run": 1,
			"the passing test has run": passing, "the unwanted test has run": 0,
		} {
			if got := strings.Count(string(out), text); got != want {
				t.Errorf("-v=%s: %q occurs %d times, want %d:\n%s", verbose, text, got, want, out)
			}
		}
	}
	if out, err := exec.Command(binary, "-test.run=Passes").CombinedOutput(); err != nil || string(out) != "PASS\n" {
		t.Errorf("without a panic: %v\n%s", err, out)
	}
	if out, err := exec.Command(binary, "-test.run=Passes|Panics").CombinedOutput(); err == nil {
		t.Errorf("the package passes if only a panic has failed it:\n%s", out)
	}
}
