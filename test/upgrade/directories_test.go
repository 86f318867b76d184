package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// release is a released version, with the data that it has recorded.
type release struct {
	format int
	commit string
}

var (
	release1 = release{1, cluster.Format1}
	release2 = release{2, cluster.Format2}
)

// eachRelease runs a subtest for each release.
func eachRelease(t *testing.T, test func(*testing.T, release)) {
	for _, r := range []release{release1, release2} {
		t.Run(fmt.Sprint("format ", r.format), func(t *testing.T) { test(t, r) })
	}
}

// newest is the format of today's binary.
const newest = int(format.Newest)

// archive holds the directories of three nodes. They were killed with entries in their logs that none of them had applied, and with
// keys that had two seconds left. Those of format 2 also have locks, and hints that wait.
func (r release) archive() string { return fmt.Sprintf("testdata/format%d.tar.zst", r.format) }

// listing has the lines of everything, as the release serves it from the archive.
func (r release) listing() string { return fmt.Sprintf("testdata/format%d.txt", r.format) }

// backup is a backup that the release has made of the same data, from format 2 on.
func (r release) backup() string { return fmt.Sprintf("testdata/format%d.backup", r.format) }

func (r release) listed(t *testing.T) []string {
	recorded, err := os.ReadFile(r.listing())
	must(t, err)
	return strings.Split(strings.TrimSpace(string(recorded)), "\n")
}

// storedScript is known to the recorded cluster.
const storedScript = "return 'stored ' .. KEYS[1]"

// An operator who starts a new release on the directories of an earlier one finds all data, also after the raise of the format.
func TestDirectoriesOfReleasesServeAllData(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		t.Parallel()
		want := r.listed(t)
		c := prepare(t, cluster.Config{})
		unpack(t, c, r.archive())
		if s := resume(t, c); s.Upgrade.Format != r.format {
			t.Fatalf("the cluster has format %d without a raise", s.Upgrade.Format)
		}
		awaitExpiry(t, c.Nodes[0])
		awaitMerges(t, c)
		wantLines(t, "after the start", r.everything(t, c, c.Nodes[0]), want)

		must(t, c.Raise(step(t, "raising the format"), c.Nodes[1], newest))
		wantLines(t, "after the raise", r.everything(t, c, c.Nodes[1]), want)

		rewrite(t, c.Nodes[1])
		c.Stop()
		if s := resume(t, c); s.Upgrade.Format != newest {
			t.Fatalf("the cluster has format %d after the raise and a restart", s.Upgrade.Format)
		}
		wantLines(t, "after writes in the newest format and a kill", r.everything(t, c, c.Nodes[2]), want)
	})
}

// A backup of format 2 gives a new cluster the data of the old one.
func TestBackupOfFormat2IsRestored(t *testing.T) {
	t.Parallel()
	c := prepare(t, cluster.Config{Nodes: 1, Tablets: 4})
	must(t, c.StartAll(step(t, "starting the cluster")))
	n := c.Nodes[0]
	splitFirstTablet(t, c) // the listing names the slots of some tablets
	quord(t, c, n, "restore", release2.backup(), "--users")
	notInBackups := func(line string) bool {
		return strings.HasPrefix(line, "setting ") || strings.HasPrefix(line, "cluster: ")
	}
	wantLines(t, "after the restore", slices.DeleteFunc(release2.everything(t, c, n), notInBackups), slices.DeleteFunc(release2.listed(t), notInBackups))
}

func splitFirstTablet(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	eventually(t, "the split", func() error { return c.Do(t.Context(), c.Nodes[0], "split", "0") })
}

// awaitMerges waits until the first node, which has taken the recorded hints, has merged them.
func awaitMerges(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	_, err := c.WaitStatus(step(t, "merging the hints"), c.Nodes[0], func(s admin.Status) bool { return s.WaitingHints == 0 })
	must(t, err)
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
func (of release) everything(t *testing.T, c *cluster.Cluster, n *cluster.Node) []string {
	t.Helper()
	lines := slices.DeleteFunc(contents(t, n, "*"), func(line string) bool { return strings.Contains(line, `"`+twinPrefix) })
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
	if of.format >= 2 {
		lines = append(lines, gainsOfFormat2(t, c, n)...)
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
