package command_test

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command/memview"
)

// Redis OM lists its documents by their type. A script in an older format finds none, as it does
// on the nodes of that release.
func TestScanFindsTheTypesOfModules(t *testing.T) {
	for name, key := range map[string]string{"ReJSON-RL": "document", "rejson-rl": "document", "MBbloom--": "filter", "HASH": "hash"} {
		for _, f := range []format.Number{format.ScansOfModuleTypes.Since - 1, format.ScansOfModuleTypes.Since} {
			v := &memview.View{Rules: f, Time: 1000}
			for _, line := range []string{"JSON.SET document $ 1", "BF.ADD filter a", "HSET hash a 1"} {
				run(v, words(line))
			}
			want := "*0\r\n"
			if key == "hash" || f.Has(format.ScansOfModuleTypes) {
				want = fmt.Sprintf("*1\r\n$%d\r\n%s\r\n", len(key), key)
			}
			if got := string(evaluate(v, words("_SCAN 0 TYPE "+name), nil)); got != "*2\r\n$1\r\n0\r\n"+want {
				t.Errorf("TYPE %s in format %d: %q, want the keys %q", name, f, got, want)
			}
		}
	}
}
