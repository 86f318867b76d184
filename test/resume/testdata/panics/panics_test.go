// Package panics has the tests that the test of package resume runs.
package panics

import (
	"testing"

	"github.com/quorddb/quord/test/resume"
)

func TestMain(m *testing.M) { resume.Main(m.Run) }

func TestWaits(t *testing.T) {
	t.Parallel()
	t.Error("the waiting test has run")
}

func TestPasses(t *testing.T) { t.Log("the passing test has run") }

func TestPanics(t *testing.T) {
	t.Run("below", func(*testing.T) { panic("in a test") })
}

func TestGoroutine(*testing.T) {
	go panic("on a goroutine")
	select {}
}

func TestLast(t *testing.T) { t.Error("the last test has run") }

func TestUnwanted(t *testing.T) { t.Error("the unwanted test has run") }
