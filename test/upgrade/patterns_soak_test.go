//go:build soak

package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

const tooMuchWork = "0 ERR the command takes more than a second"

// These regular expressions come close to a limit of their parser or of work. If a replica of one release takes another side of it than
// those of the other, the majority undoes an acknowledged write.
var patternsAtLimits = []struct{ name, pattern, text, reply string }{
	{"bounds", strings.Repeat("(?:", 3645) + `[\p{Lu}\p{Mn}\p{Cn}\p{Po}\p{Nd}\p{Ps}]` + strings.Repeat(")", 3645), "A", "1"},
	{"size", strings.Repeat(`\d`, 3344) + `(?i:\pL|ab)(?:` + strings.Repeat("a", 3400) + `){1000}b`, "A", tooMuchWork},
	{"states", `(?:(?:x[ɠ-ɰ]|x(?i:[13]))y|x[13ɠ-ɰ]z){1000}|x`, strings.Repeat("x", 18_000), tooMuchWork},
	{"surrogate", `^\x{D800}`, "\ufffd", "1"},
	{"overflow", strings.Repeat("(?:(?:", 11) + "a" + strings.Repeat("){1000}){0}", 11), "A", "1"},
}

func TestPatternsAcrossVersions(t *testing.T) {
	t.Parallel()
	c := prepare(t, cluster.Config{Release: cluster.LastRelease, Tablets: 8})
	must(t, c.StartAll(step(t, "starting the release")))
	today, err := cluster.Binary()
	must(t, err)
	documents := map[string]int64{} // a document ends with its only element
	write := func(round string) {
		db := connect(t, c.Nodes[0], 0)
		for _, p := range patternsAtLimits {
			for i := range 6 { // with several leaders
				key := fmt.Sprint(round, p.name, i)
				must(t, db.JSONSet(t.Context(), key, "$", []string{p.text}).Err())
				deleted, err := db.JSONDel(t.Context(), key, `$[?@ =~ "`+strings.ReplaceAll(p.pattern, `\`, `\\`)+`"]`).Result()
				if reply := fmt.Sprintf("%d %v", deleted, err); !strings.HasPrefix(reply, p.reply) {
					t.Fatalf("%s: %s, want %s", key, reply, p.reply)
				}
				documents[key] = 1 - deleted
			}
		}
	}
	write("old ")
	for _, n := range c.Nodes {
		must(t, n.Restart(step(t, "a restart"), today))
		_, err := c.WaitHealthy(step(t, "a healthy cluster"), n, func(s admin.Status) bool { return s.Nodes.Up == len(c.Nodes) })
		must(t, err)
		write("after " + n.Name + " ")
	}
	db := connect(t, c.Nodes[0], 0)
	for key, want := range documents {
		if got, err := db.Exists(t.Context(), key).Result(); got != want || err != nil {
			t.Errorf("EXISTS %s is %d, want %d: %v", key, got, want, err)
		}
	}
}
