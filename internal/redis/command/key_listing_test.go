package command_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
)

func runLua(v eval.View, text string) string {
	return run(v, [][]byte{[]byte("eval"), []byte(text), []byte("0")})
}

// withMemory is a View with another limit of memory.
type withMemory struct {
	*memview.View
	limit int
}

func (v withMemory) Memory() eval.Memory { return eval.Memory{Limit: v.limit, Reply: eval.MaxReply} }

// Whatever a script does between its calls of KEYS, each finds what a scan of its own finds, also if the names do not fit into a listing.
func TestSharedScansFindTheSameKeys(t *testing.T) {
	key := rapid.StringMatching(`[ab]:[xy][12]?`)
	lines := rapid.SampledFrom([]string{
		"set @ v", "set @ v", "rpush @ 1", "lpop @", "del @", "rename @ @", "pexpire @ 0", "move @ 1", "copy @ @ db 0", "sort @ store @",
		"select 0", "select 1", "flushdb", "swapdb 0 1",
	})
	patterns := rapid.SampledFrom([]string{"a:x*", "a:y*", "a:x1", "a:?1", "a:[xy]", `a:\\x*`, "b:x*", "*1"})
	rapid.Check(t, func(rt *rapid.T) {
		text := "local all = {} local function keys(p) local t = redis.call('keys', p) table.sort(t) all[#all+1] = t end\n"
		for range rapid.IntRange(1, 30).Draw(rt, "steps") {
			line := lines.Draw(rt, "line")
			for strings.Contains(line, "@") {
				line = strings.Replace(line, "@", key.Draw(rt, "key"), 1)
			}
			text += fmt.Sprintf("redis.pcall('%s') keys('%s')\n", strings.ReplaceAll(line, " ", "','"), patterns.Draw(rt, "pattern"))
		}
		const limit = 128 << 10
		long := "a:" + strings.Repeat("z", rapid.SampledFrom([]int{1, limit/16 - 200, limit / 16}).Draw(rt, "length"))
		in := func(f format.Number) string {
			v := withMemory{&memview.View{Rules: f, Time: 1000}, limit}
			run(v, words("mset a:x v b:x1 v "+long+" v"))
			run(v, words("set a:y1 expired px 1"))
			v.Time += 10
			return runLua(v, text+"return all")
		}
		if got, want := in(format.PrefixScans.Since), in(format.PrefixScans.Since-1); got != want || want[0] != '*' {
			rt.Fatalf("%s\nfinds %q,\nwant  %q", text, got, want)
		}
	})
}
