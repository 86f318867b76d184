package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// The directories of three nodes of format 1, and the contents that their release serves from them. The nodes were killed
// with entries in their logs that none of them had applied, and with keys that had two seconds left.
const (
	format1Archive  = "testdata/format1.tar.zst"
	format1Contents = "testdata/format1.txt"
)

// storedScript is known to the recorded cluster.
const storedScript = "return 'stored ' .. KEYS[1]"

// An operator who starts a new release on the directories of format 1 finds all data, also after the raise of the format.
func TestDirectoriesOfFormat1ServeAllData(t *testing.T) {
	recorded, err := os.ReadFile(format1Contents)
	must(t, err)
	want := strings.Split(strings.TrimSpace(string(recorded)), "\n")
	c := prepare(t, cluster.Config{})
	unpack(t, c, format1Archive)
	if s := resume(t, c); s.Upgrade.Format != 1 {
		t.Fatalf("the cluster has format %d without a raise", s.Upgrade.Format)
	}
	awaitExpiry(t, c.Nodes[0])
	wantLines(t, "after the start", everything(t, c, c.Nodes[0]), want)

	must(t, c.Raise(step(t, "raising the format"), c.Nodes[1], 2))
	wantLines(t, "after the raise", everything(t, c, c.Nodes[1]), want)

	rewrite(t, c.Nodes[1])
	c.Stop()
	if s := resume(t, c); s.Upgrade.Format != 2 {
		t.Fatalf("the cluster has format %d after the raise and a restart", s.Upgrade.Format)
	}
	wantLines(t, "after writes in format 2 and a kill", everything(t, c, c.Nodes[2]), want)
}

// briefDatabase holds the keys that expire soon after the start.
const briefDatabase = 9

// awaitExpiry waits until the leaders have deleted these keys, which they find only in the stored index of expiries.
func awaitExpiry(t *testing.T, n *cluster.Node) {
	t.Helper()
	c := connect(t, n, briefDatabase)
	eventually(t, "the deletion of expired keys", func() error {
		left, err := c.DBSize(t.Context()).Result()
		if err == nil && left > 0 {
			err = fmt.Errorf("%d are left", left)
		}
		return err
	})
}

// everything returns the contents of the recorded cluster, and a line for each other thing that it stores.
func everything(t *testing.T, c *cluster.Cluster, n *cluster.Node) []string {
	t.Helper()
	lines := contents(t, n, "*")
	r := reader{t, step(t, "reading functions and settings"), connect(t, n, 0), "(none)"}
	for database := range 16 {
		lines = append(lines, fmt.Sprintf("db %d has %d keys", database, got(r, connect(t, n, database).DBSize(r.ctx))))
	}
	for _, l := range got(r, r.c.FunctionList(r.ctx, redis.FunctionListQuery{WithCode: true})) {
		lines = append(lines, fmt.Sprintf("library %s: %q", l.Name, l.Code))
	}
	for _, key := range []string{"a", "b", "c", "d", "kept:list"} { // in several tablets
		l, err := c.Lookup(r.ctx, n, key)
		must(t, err)
		lines = append(lines, fmt.Sprintf("%s: slot %d of %v, %s, %s", key, l.Slot, l.Slots,
			got(r, r.c.FCall(r.ctx, "kind", []string{key})), got(r, r.c.EvalSha(r.ctx, redis.NewScript(storedScript).Hash(), []string{key}))))
	}
	var keyspaces struct {
		Keyspaces []struct {
			Prefix   string
			DB, W    int
			Read     string
			Together bool
		}
	}
	must(t, json.Unmarshal([]byte(quord(t, c, n, "keyspace", "list", "--json")), &keyspaces))
	for _, k := range keyspaces.Keyspaces {
		lines = append(lines, fmt.Sprintf("keyspace %+v", k))
	}
	return append(lines, fmt.Sprint("setting ", got(r, r.c.ConfigGet(r.ctx, "maxmemory-policy"))))
}

// undoneWrites changes a value of any type, and changes it back.
const undoneWrites = `
local key, kind = KEYS[1], redis.call('type', KEYS[1]).ok
if kind == 'string' then
	redis.call('setrange', key, 0, redis.call('getrange', key, 0, 0))
	return 1
elseif kind == 'stream' then
	redis.call('xgroup', 'create', key, 'added', 0)
	redis.call('xreadgroup', 'group', 'added', 'c', 'streams', key, '>')
	return redis.call('xgroup', 'destroy', key, 'added')
elseif kind == 'list' then
	redis.call('rpush', key, 'added')
	return redis.call('lrem', key, -1, 'added')
elseif kind == 'set' then
	redis.call('sadd', key, 'added')
	return redis.call('srem', key, 'added')
elseif kind == 'zset' then
	redis.call('zadd', key, 7, 'added')
	return redis.call('zrem', key, 'added')
end
redis.call('hset', key, 'added', 1)
return redis.call('hdel', key, 'added')`

// rewrite writes every key of database 0 without changing its value. A key may get another representation by that.
func rewrite(t *testing.T, n *cluster.Node) {
	t.Helper()
	r := reader{t, step(t, "writing all keys"), connect(t, n, 0), "*"}
	for _, r.key = range got(r, r.c.Keys(r.ctx, "*")) {
		if removed := got(r, r.c.Eval(r.ctx, undoneWrites, []string{r.key})); removed != int64(1) {
			t.Errorf("key %q: %v elements were added and removed, want 1", r.key, removed)
		}
	}
}
