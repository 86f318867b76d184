package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// The user of doc/backup.md can write a whole backup and an archive. A thief of its password cannot change keys, users or keyspaces, or make
// programs get LOADING.
func TestTheLeastRightsOfABackup(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../doc/backup.md")
	must(t, err)
	_, rules, found := strings.Cut(string(page), "ACL SETUSER backup ")
	if !found {
		t.Fatal("doc/backup.md does not create the user backup")
	}
	rules, _, _ = strings.Cut(rules, "\n")
	create := []any{"ACL", "SETUSER", "backup"}
	for rule := range strings.FieldsSeq(rules) {
		create = append(create, rule)
	}

	from, to := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0], newCluster(t, cluster.Config{Nodes: 1}).Nodes[0]
	ctx, dest, db := within(t, 3*time.Minute, "the backups and the restore"), t.TempDir(), client(t, from)
	must(t, db.Do(ctx, create...).Err())
	fillAllKinds(ctx, t, db)
	expect(ctx, t, from, 0, "", "set", "history", "1h")
	backup := []string{"backup", dest, "--keep", "1", "--user", "backup", "--password", "PASSWORD"}
	expect(ctx, t, from, 0, " keys as of ", backup...)
	follower := startFollowing(ctx, t, append(backup, "--addr", from.Addr)...)
	follower.await(ctx, " keys as of ", 1)
	mark(ctx, t, db, dest, "fixed:later")
	follower.interrupt()
	if refusals, err := db.Do(ctx, "ACL", "LOG").Slice(); err != nil || len(refusals) > 0 {
		t.Errorf("the backups lack rights: %v, %v", refusals, err)
	}

	expect(ctx, t, to, 0, "restored", "restore", dest, "--at", "latest", "--users")
	if got, want := fixedKeys(ctx, t, to), fixedKeys(ctx, t, from); !slices.Equal(got, want) {
		t.Errorf("the restore has\n%.2000q\nwant\n%.2000q", got, want)
	}
	expect(ctx, t, to, 0, "user reader ", "users", "dump")
	expect(ctx, t, to, 0, "fixed:jobs:", "keyspace", "list")

	thief := db.Conn()
	defer thief.Close()
	must(t, thief.AuthACL(ctx, "backup", "PASSWORD").Err())
	for _, command := range [][]any{
		{"QUORD.USERS", "LOAD", "user backup on nopass ~* +@all"},
		{"ACL", "SETUSER", "backup", "+@all"},
		{"CONFIG", "SET", "requirepass", "stolen"},
		{"QUORD.KEYSPACE", "SET", "PREFIX", "fixed:", "MAXMEMORY", 1},
		{"QUORD.KEYSPACE", "DELETE", "PREFIX", "fixed:jobs:"},
		{"QUORD.SETTING", "history", "off"},
		{"DEL", "fixed:hash"},
		{"QUORD.BACKUP", "RECORD", "RESTORE", `{"name":"x","loading":true}`},
		{"QUORD.BACKUP", "RECORD", "RESTORE", `{"name":"x","earlier":{"Loading":true}}`},
	} {
		if err := thief.Do(ctx, command...).Err(); err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
			t.Errorf("%v: got %v, want NOPERM", command, err)
		}
	}
}
