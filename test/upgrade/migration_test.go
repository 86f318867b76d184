//go:build soak

package upgrade

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// The users of format 0 get all their keys into a new cluster, with the expiries, and keep their old directories.
func TestMigrationFromFormat0(t *testing.T) {
	old := prepare(t, cluster.Config{Tablets: 1024, Release: cluster.Format0}) // its default
	must(t, old.StartAll(step(t, "starting the release")))
	values, expiries := map[string]string{"": "no name", "empty": "", "long": strings.Repeat("\x00\xff\r\n", 1<<20)}, map[string]time.Time{}
	for i := range 3000 {
		key := fmt.Sprintf("key %d\xff\n", i)
		values[key] = strings.Repeat(key, i%40)
		if i%3 == 0 {
			expiries[key] = time.Now().Add(time.Hour + time.Duration(i)*time.Minute).Truncate(time.Millisecond)
		}
	}
	ctx := step(t, "storing the keys")
	_, err := connect(t, old.Nodes[0], 0).Pipelined(ctx, func(p redis.Pipeliner) error {
		for key, value := range values {
			p.Set(ctx, key, value, 0)
			if at, ok := expiries[key]; ok {
				p.PExpireAt(ctx, key, at)
			}
		}
		return nil
	})
	must(t, err)
	var dirs []string
	for _, n := range old.Nodes {
		dirs = append(dirs, n.Dir)
	}

	c := prepare(t, cluster.Config{Tablets: 4})
	must(t, c.StartAll(step(t, "starting the new cluster")))
	target := connect(t, c.Nodes[1], 0)
	refused := func(reason string, args ...string) {
		t.Helper()
		out, err := migrate(t, c.Nodes[0], args...)
		if err == nil || !bytes.Contains(out, []byte(reason)) {
			t.Fatalf("the migration of %q ended with %v, want a failure with %q\n%s", args, err, reason, out)
		}
		if n, err := target.DBSize(t.Context()).Result(); n != 0 || err != nil {
			t.Fatalf("the migration of %q has failed, and the new cluster has %d keys (%v)", args, n, err)
		}
	}
	release, err := cluster.Release(cluster.Format0)
	must(t, err)
	refused("is in use", dirs...)
	old.Stop()
	before := files(t, dirs...)
	refused("is no data directory", old.Dir)
	refused("belong to the same node", dirs[0], dirs[0])
	refused("give the directories of all nodes", "--old-quord", release, "--wait", "5", dirs[0])

	out, err := migrate(t, c.Nodes[0], dirs...)
	t.Logf("%s", out)
	must(t, err)
	wantLines(t, "the old directories after the migration", files(t, dirs...), before)
	r := reader{t, step(t, "reading the keys"), target, ""}
	if n := got(r, target.DBSize(r.ctx)); int(n) != len(values) {
		t.Errorf("the new cluster has %d keys, want %d", n, len(values))
	}
	for key, value := range values {
		r.key = key
		if copied := got(r, target.Get(r.ctx, key)); copied != value {
			t.Fatalf("key %q is %.100q, want %.100q", key, copied, value)
		}
		want := int64(-1)
		if at, ok := expiries[key]; ok {
			want = at.UnixMilli()
		}
		if at := got(r, target.Do(r.ctx, "pexpiretime", key)); at != want {
			t.Fatalf("key %q expires at %d, want %d", key, at, want)
		}
	}
}

// migrate runs the script, which must leave no copies behind.
func migrate(t *testing.T, to *cluster.Node, args ...string) ([]byte, error) {
	t.Helper()
	root, err := cluster.Root()
	must(t, err)
	binary, err := cluster.Binary()
	must(t, err)
	scratch := t.TempDir()
	cmd := exec.Command(filepath.Join(root, "tools", "migrate-format0.sh"), append([]string{"--quord", binary, "--to", to.Addr}, args...)...)
	cmd.Env = append(os.Environ(), "TMPDIR="+scratch)
	out, failure := cmd.CombinedOutput()
	if left, err := os.ReadDir(scratch); err != nil || len(left) > 0 {
		t.Errorf("the script has left %v behind (%v)", left, err)
	}
	return out, failure
}
