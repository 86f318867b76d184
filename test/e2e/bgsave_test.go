package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// A backup script for Redis sends BGSAVE and waits for LASTSAVE. With --backup-to it gets a backup with its latest write, although its
// user may read no key, and also if it asks every node at once.
func TestBGSAVEMakesABackup(t *testing.T) {
	t.Parallel()
	dest := filepath.Join(t.TempDir(), "backups")
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 2, Password: applicationPassword, Flags: []string{"--backup-to", dest, "--backup-keep", "2"}})
	ctx := within(t, 2*time.Minute, "the backups")
	db := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr, Password: applicationPassword, ReadTimeout: time.Minute})
	defer db.Close()
	must(t, db.Do(ctx, "ACL", "SETUSER", "cron", "on", ">pw", "+bgsave", "+lastsave", "+info").Err())
	var scripts []*redis.Client
	for _, n := range c.Nodes {
		scripts = append(scripts, clientAs(t, n, "cron", "pw"))
	}
	finished := func(at *redis.Client) {
		t.Helper()
		var info string
		until(ctx, t, func() bool {
			info = at.Info(ctx, "persistence").Val()
			return strings.Contains(info, "rdb_bgsave_in_progress:0")
		}, func() string { return info })
		if !strings.Contains(info, "rdb_last_bgsave_status:ok") {
			t.Fatalf("%s\n%s", info, c.Nodes[0].Tail(10))
		}
	}

	must(t, db.Set(ctx, "a", "1", 0).Err())
	must(t, scripts[0].BgSave(ctx).Err())
	until(ctx, t, func() bool { return scripts[0].LastSave(ctx).Val() > 0 }, func() string { return "LASTSAVE stays 0:\n" + c.Nodes[0].Tail(10) })
	finished(scripts[0])
	expect(ctx, t, nil, 0, "is intact: 1 key", "verify-backup", dest)

	first, err := os.ReadDir(dest)
	must(t, err)
	for _, script := range scripts { // the first login at a node may take most of a second
		must(t, script.LastSave(ctx).Err())
	}
	for _, script := range scripts {
		must(t, script.BgSave(ctx).Err())
	}
	for _, script := range scripts {
		finished(script)
	}
	if folders, err := os.ReadDir(dest); err != nil || len(folders) != 2 || folders[0].Name() != first[0].Name() {
		t.Errorf("BGSAVE at every node has left %v after %v: %v", folders, first, err)
	}

	before := db.LastSave(ctx).Val()
	must(t, db.Set(ctx, "b", "2", 0).Err())
	must(t, db.Save(ctx).Err())
	if after := db.LastSave(ctx).Val(); after <= before {
		t.Errorf("SAVE has changed LASTSAVE from %d to %d", before, after)
	}
	expect(ctx, t, nil, 0, "is intact: 2 keys", "verify-backup", dest)
	if folders, err := os.ReadDir(dest); err != nil || len(folders) != 2 {
		t.Errorf("--backup-keep 2 has left %v, %v", folders, err)
	}

	must(t, os.RemoveAll(dest))
	must(t, os.WriteFile(dest, nil, 0o600))
	if err := db.Save(ctx).Err(); err == nil || !strings.Contains(err.Error(), "not a directory") {
		t.Errorf("SAVE to a file: %v", err)
	}
	if info := db.Info(ctx, "persistence").Val(); !strings.Contains(info, "rdb_last_bgsave_status:err") {
		t.Errorf("after a failure: %s", info)
	}
}
