package differential

import (
	"regexp"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/cluster"
)

// Writers wait for the last comparison, so it must not read the ordinary keys. It still finds what Redis does not announce.
func TestTheCutOverReadsNoOrdinaryKeys(t *testing.T) {
	t.Parallel()
	from, to := startProcess(t, "redis-server", ""), newTestRedis(t)
	fill(t, from.Redis, 2000)
	do(t, from.Redis, "EVAL", "for i = 1, 3000 do redis.call('RPUSH', 'list', i) end", "0")
	for _, command := range []string{"XADD jobs 1-1 n 1", "XGROUP CREATE jobs g 0", "XREADGROUP GROUP g one STREAMS jobs >", "SAVE"} {
		must(t, from.Redis, "%s", command)
	}
	verb(t, 0, "imported 2002 keys", "import", from.file("dump.rdb"), "--addr", addrOf(to))
	run := startFollowing(t, from.addr, addrOf(to))
	for _, command := range []string{"DEL k7", "LSET list 1500 changed", "XACK jobs g 1-1", "SET brief 1 PX 300"} {
		must(t, from.Redis, "%s", command)
	}
	do(t, from.Redis, "FUNCTION", "LOAD", testLibrary)
	untilReply(t, from.Redis, "EXISTS brief", ":0")
	gets := func() string {
		return regexp.MustCompile(`cmdstat_get:calls=\d+`).FindString(must(t, from.Redis, "INFO commandstats"))
	}
	before := gets()
	run.interrupt(t, 0, "imported 2001 keys and 1 library")
	if after := gets(); after != before {
		t.Errorf("%s before the cut-over, %s after it: %s", before, after, run)
	}
	for command, want := range map[string]string{"EXISTS k7": ":0", "LINDEX list 1500": "changed", "XPENDING jobs g": "*4\r\n:0", "FCALL hello 0": "$"} {
		if got := say(t, to, "%s", command); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", command, got, want)
		}
	}
}

// These changes have no notification, and SWAPDB leaves the numbers of keys as they are.
func TestTheCutOverComparesAllKeysAfterASilentChange(t *testing.T) {
	t.Parallel()
	for change, atSource := range map[string]bool{"SWAPDB 0 1": true, "FLUSHDB": false} {
		t.Run(change, func(t *testing.T) {
			t.Parallel()
			from, to := startProcess(t, "redis-server", ""), newTestRedis(t)
			for _, command := range []string{"SELECT 1", "SET k one", "SELECT 0", "SET k zero"} {
				must(t, from.Redis, "%s", command)
			}
			run := startFollowing(t, from.addr, addrOf(to))
			must(t, map[bool]*Redis{true: from.Redis, false: to}[atSource], "%s", change)
			run.interrupt(t, 0, "imported 2 keys")
			if got, want := must(t, to, "GET k"), must(t, from.Redis, "GET k"); got != want {
				t.Errorf("the key is %q, want %q", got, want)
			}
		})
	}
}

// A target that evicts takes every write without an error.
func TestAnImportReportsEvictions(t *testing.T) {
	t.Parallel()
	from, to := newTestRedis(t), startProcess(t, "redis-server", "maxmemory 6mb\nmaxmemory-policy allkeys-random")
	do(t, from, "EVAL", "for i = 1, 1000 do redis.call('SET', i, string.rep('x', 10000)) end", "0")
	verb(t, 1, "during the import, so some may be missing", "import", "--from", addrOf(from), "--addr", to.addr)
}

func TestAnImportNamesTheKeysOfAMissingDatabase(t *testing.T) {
	t.Parallel()
	from, to := startProcess(t, "redis-server", "databases 32"), newTestRedis(t)
	for _, command := range []string{"SET near 1", "SELECT 20", "SET far 1"} {
		must(t, from.Redis, "%s", command)
	}
	verb(t, 1, `"far" in database 20`, "import", "--from", from.addr, "--addr", addrOf(to))
	wantKeys(t, to, "near", 1)
	verb(t, 0, "imported 1 key", "import", "--from", "redis://"+from.addr+"/20", "--db", "5", "--addr", addrOf(to))
}

// RedisBloom announces neither new items nor new filters. The cut-over finds both without comparing all keys.
func TestTheCutOverComparesFilters(t *testing.T) {
	short.Skip(t, short.Program)
	t.Parallel()
	c, err := cluster.Start(t.Context(), cluster.Config{Nodes: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	from, to := newTestRedis(t), dialNode(t, c.Nodes[0].Addr)
	add := func(key, item string) {
		must(t, to, "BF.ADD model:%s %s", key, item)
		payload, _, err := resp.Parse(do(t, to, "DUMP", "model:"+key))
		if err != nil {
			t.Fatal(err)
		}
		do(t, from, "GETSET", key, string(payload.Text))
	}
	add("old", "early")
	run := startFollowing(t, withModule(t, from, rdb.BloomType), c.Nodes[0].Addr)
	add("old", "late")
	add("new", "late")
	run.interrupt(t, 0, "imported 2 keys")
	for _, key := range []string{"old", "new"} {
		if must(t, to, "DUMP %s", key) != must(t, to, "DUMP model:%s", key) {
			t.Errorf("the filter %s differs", key)
		}
	}
	if strings.Contains(run.String(), "comparing all keys") {
		t.Error("the writers have waited for all keys")
	}
}

// The question whether the target has XNACK gets no answer in a dry run.
func TestADryRunWithAStreamOfRedis8(t *testing.T) {
	t.Parallel()
	from := newTestRedis8(t)
	must(t, from, "XADD jobs IDMP producer 1 * n 1")
	verb(t, 0, "would have imported 1 key", "import", "--from", addrOf(from), "--addr", addrOf(newTestRedis(t)), "--dry-run")
}

// An expiry in seconds would lie in 1970, and its key would be left out with exit code 0.
func TestAnExpiryInSecondsIsRefused(t *testing.T) {
	t.Parallel()
	file := tempFile(t, []byte(`{"key":"k","value":"v","expires_at_ms":4000000000}`))
	verb(t, 1, "looks like seconds", "import", file, "--addr", addrOf(newTestRedis(t)))
}

// The user learns of a refused key before the writers wait, and the import succeeds if that key is gone by then.
func TestAFollowerNamesARefusedKeyAtOnce(t *testing.T) {
	t.Parallel()
	from, to := newTestRedis8(t), newTestRedis(t)
	must(t, from, "SET plain 1")
	run := startFollowing(t, addrOf(from), addrOf(to))
	must(t, from, "ARSET numbers 0 1")
	eventually(t, "the name of the key", func() bool { return strings.Contains(run.String(), `cannot be copied: "numbers"`) })
	must(t, from, "DEL numbers")
	run.interrupt(t, 0, "imported 1 key")
}
