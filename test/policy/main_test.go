package policy

import (
	"log"
	"os"
	"testing"
)

// TestMain moves to the root of the repository, where all paths in this package begin.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}
