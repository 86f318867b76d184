package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// One node counts alone, while the others have made lists of the same keys. Its acknowledged writes reach the operator.
func TestRejectedHintsReachTheOperator(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 4})
	ctx, alone, others := within(t, 3*time.Minute, "the test"), c.Nodes[0], c.Nodes[1:]
	quord := func(wantCode int, args ...string) string {
		t.Helper()
		stdout, stderr, code, err := c.Quord(ctx, alone, args...)
		if err != nil || code != wantCode {
			t.Fatalf("quord %s: exit code %d, %s%s, %v", strings.Join(args, " "), code, stdout, stderr, err)
		}
		return string(stdout) + string(stderr)
	}
	await := func(via *cluster.Node, wanted func(admin.Status) bool) admin.Status {
		t.Helper()
		s, err := c.WaitStatus(ctx, via, wanted)
		must(t, err)
		return s
	}
	quord(0, "keyspace", "set", "cart:", "--writable", "always")
	keys := []string{"cart:1", "cart:2", "cart:3", "cart:\xff\x1b"}

	must(t, alone.Terminate(ctx))
	await(others[0], func(s admin.Status) bool { return s.Nodes.Up == 2 && s.Tablets.Unavailable == 0 })
	for _, key := range keys {
		must(t, client(t, others[0]).RPush(ctx, key, "apple").Err())
	}
	for _, n := range others {
		must(t, n.Kill())
	}
	must(t, alone.Start())
	await(alone, func(s admin.Status) bool { return s.Nodes.Up == 1 })
	for _, key := range keys {
		must(t, client(t, alone).Incr(ctx, key).Err())
	}
	for _, n := range others {
		must(t, n.Start())
	}
	s := await(alone, func(s admin.Status) bool { return s.Healthy && s.RejectedHints == int64(len(keys)) })
	if !strings.Contains(strings.Join(s.Warnings, " "), "quord hints list") {
		t.Errorf("the warnings are %q", s.Warnings)
	}
	if out := quord(0, "hints", "list"); strings.Count(out, "WRONGTYPE") != len(keys) || !strings.Contains(out, "incr cart:2") {
		t.Errorf("quord hints list:\n%s", out)
	}

	file := filepath.Join(t.TempDir(), "rejected.jsonl")
	quord(1, "hints", "export", filepath.Join(file, "in no directory"))
	quord(1, "hints", "export", filepath.Join(file, "in no directory"), "--dry-run")
	if out := quord(0, "hints", "drop", "--dry-run"); !strings.HasPrefix(out, "would drop 4 rejected hints\nquord: this cannot be undone") {
		t.Errorf("drop --dry-run: %s", out)
	}
	if out := quord(0, "hints", "export", file, "--dry-run"); out != "would move 4 rejected hints to "+file+"\n" {
		t.Errorf("export --dry-run: %s", out)
	}
	quord(0, "hints", "export", file)
	quord(1, "hints", "export", file, "--dry-run")
	quord(1, "hints", "export", file)
	written, err := os.ReadFile(file)
	must(t, err)
	var exported []string
	for line := range strings.Lines(string(written)) {
		var h admin.RejectedHint
		must(t, json.Unmarshal([]byte(line), &h))
		exported = append(exported, h.Command[1])
	}
	slices.Sort(exported)
	if want := []string{"Y2FydDr/Gw==", "cart:1", "cart:2", "cart:3"}; !slices.Equal(exported, want) {
		t.Errorf("the file has the keys %q, want %q", exported, want)
	}
	if out := quord(0, "hints", "drop"); out != "dropped 0 rejected hints\n" {
		t.Errorf("after the export: %s", out)
	}
	await(alone, func(s admin.Status) bool { return s.RejectedHints == 0 })
}
