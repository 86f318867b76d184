package core_test

import (
	"flag"
	"runtime/debug"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// TestMain collects garbage less often, because simulated clusters make much of it. The heaps of the short tests are small
// enough to grow further.
func TestMain(m *testing.M) {
	flag.Parse()
	debug.SetGCPercent(short.Choose(200, 400))
	m.Run()
}
