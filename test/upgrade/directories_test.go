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
	release3 = release{3, cluster.Format3}
	release4 = release{4, cluster.Format4}
	release5 = release{5, cluster.Format5}
	release6 = release{6, cluster.Format6}
	release7 = release{7, cluster.Format7}
)

// eachRelease runs a subtest for each release.
func eachRelease(t *testing.T, test func(*testing.T, release)) {
	for _, r := range []release{release1, release2, release3, release4, release5, release6, release7} {
		t.Run(fmt.Sprint("format ", r.format), func(t *testing.T) { test(t, r) })
	}
}

// newest is the format of today's binary.
const newest = int(format.Newest)

// archive holds the directories of three nodes. They were killed with entries in their logs that none of them had applied, and with
// keys that had two seconds left. From format 2 on they also have locks and hints that wait, from format 3 on a move of keys
// under way, from format 4 on blob files, remembered deletions and indexes, from format 5 on marks of plain strings, from format 6 on sketches
// and long bitmaps, and from format 7 on postponed expiries.
func (r release) archive() string { return fmt.Sprintf("testdata/format%d.tar.zst", r.format) }

// listing has the lines of everything, as the release serves it from the archive.
func (r release) listing() string { return fmt.Sprintf("testdata/format%d.txt", r.format) }

// backup is a backup that the release has made of the same data, from format 2 on. From format 3 on, an archive of changes follows it.
func (r release) backup() string { return fmt.Sprintf("testdata/format%d.backup", r.format) }

// laterListing is like listing, after the changes in the archive up to the deletion of deletedKey.
func (r release) laterListing() string { return fmt.Sprintf("testdata/format%d.later.txt", r.format) }

func listed(t *testing.T, listing string) []string {
	recorded, err := os.ReadFile(listing)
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
		want := listed(t, r.listing())
		c := prepare(t, cluster.Config{})
		unpack(t, c, r.archive())
		if s := resume(t, c); s.Upgrade.Format != r.format {
			t.Fatalf("the cluster has format %d without a raise", s.Upgrade.Format)
		}
		awaitExpiry(t, c.Nodes[0])
		awaitMergesAndMoves(t, c)
		wantLines(t, "after the start", r.everything(t, c, c.Nodes[0]), want)

		r.trySearch(t, c.Nodes[0])
		must(t, c.Raise(step(t, "raising the format"), c.Nodes[1], newest))
		wantSearch(t, c.Nodes[1])
		wantLines(t, "after the raise", r.everything(t, c, c.Nodes[1]), want)

		rewrite(t, c.Nodes[1])
		c.Stop()
		if s := resume(t, c); s.Upgrade.Format != newest {
			t.Fatalf("the cluster has format %d after the raise and a restart", s.Upgrade.Format)
		}
		wantLines(t, "after writes in the newest format and a kill", r.everything(t, c, c.Nodes[2]), want)
		if r.format >= 3 {
			wantRecordedHistory(t, c.Nodes[2])
		}
	})
}

// An operator who upgrades all nodes together may raise the format while they still apply their old entries, resolve locks, merge hints
// and move keys. No data is lost or changed by that.
func TestDirectoriesOfReleasesAreRaisedAtOnce(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		t.Parallel()
		c := prepare(t, cluster.Config{})
		unpack(t, c, r.archive())
		for _, n := range c.Nodes {
			must(t, n.Start())
		}
		first := connect(t, c.Nodes[0], 0)
		eventually(t, "the raise", func() error { return first.Do(t.Context(), "quord.setting", "format", newest).Err() })
		_, err := c.WaitStatus(step(t, "the raise of all tablets"), c.Nodes[0], func(s admin.Status) bool {
			return s.Upgrade.Format == newest && s.Upgrade.TabletsBehind == 0 && s.Nodes.Up == len(c.Nodes) && s.Tablets.Unavailable == 0
		})
		must(t, err)
		awaitExpiry(t, c.Nodes[0])
		awaitMergesAndMoves(t, c)
		wantLines(t, "after the raise", r.everything(t, c, c.Nodes[0]), listed(t, r.listing()))
	})
}

func splitFirstTablet(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	eventually(t, "the split", func() error { return c.Do(t.Context(), c.Nodes[0], "split", "0") })
}

// awaitMergesAndMoves waits until the first node, which has taken the recorded hints, has merged them, and no keys move.
func awaitMergesAndMoves(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	_, err := c.WaitStatus(step(t, "merging hints and moving keys"), c.Nodes[0], func(s admin.Status) bool { return s.WaitingHints == 0 && s.Move == nil })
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
	if of.format >= 3 {
		lines = append(lines, gainsOfFormat3(t, c, n)...)
	}
	if of.format >= 4 {
		lines = append(lines, gainsOfFormat4(t, n)...)
	}
	if of.format >= 5 {
		lines = append(lines, gainsOfFormat5(t, c, n)...)
	}
	if of.format >= 6 {
		lines = append(lines, gainsOfFormat6(t, c, n)...)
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
elseif kind == 'ReJSON-RL' then
	redis.call('json.set', key, '$.added', 1)
	return redis.call('json.del', key, '$.added')
elseif kind == 'MBbloom--' then
	return 1 - redis.call('bf.add', key, 'e1')
elseif kind == 'MBbloomCF' or kind == 'CMSk-TYPE' or kind == 'TopK-TYPE' then
	local copied = redis.call('copy', key, 'added')
	redis.call('rename', 'added', key)
	return copied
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
