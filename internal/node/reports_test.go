package node

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/usage"
)

// The view from one node has the clients of another, and says so when that one is gone.
func TestReportsCoverOtherNodes(t *testing.T) {
	t.Parallel()
	first, v := startConsole(t, "--tablets", "1")
	first.client().must("+OK", "SWAPDB", "1", "2")
	second := newMachine(t)
	second.start("--join", first.peer)
	first.healthy(2)
	eventually(t, "a node without an open page has the change from before its start", func() error {
		s := second.node.server.Load()
		if s == nil || len(s.Reports().Changes.List(s.Visit(nil).Viewer())) != 1 {
			return errors.New("it has none")
		}
		return nil
	})
	c := second.client()
	c.must("+OK", "CLIENT", "SETNAME", "<worker>")
	c.must("+OK", "CONFIG", "SET", "slowlog-log-slower-than", "0")
	c.must("+OK", "SET", "slow\x1b", "v")
	c.must("+OK", "FLUSHDB")
	id, none := second.node.self.String(), `"missing_nodes":[]`
	v.get("/console/slowlog", 200, `"args":["SET","\"slow\\x1b\"","v"]`, `"node":"`+id, none)
	v.get("/console/clients", 200, `"name":"\u003cworker\u003e"`, `"last_command":"flushdb"`, none)
	v.get("/console/figures", 200, `"node":"`+id[:8], `{"name":"flushdb","calls":1,"rejected":0,"failed":0,`, `"connections":1,`, none)
	want := fmt.Sprintf("in database 0 by user default from %s at node %s", c.conn.LocalAddr(), id[:8])
	for stream := bufio.NewScanner(v.send("GET", "/console/stream", "").Body); !strings.Contains(stream.Text(), want); {
		if !stream.Scan() {
			t.Fatalf("the events lack %q: %v", want, stream.Err())
		}
	}

	short := second.client()
	short.must("+OK", "CLIENT", "SETNAME", "php")
	short.must("+OK", "SET", "page", strings.Repeat("x", 1000))
	short.must("+OK", "QUIT")
	eventually(t, "the load of a closed connection", func() error {
		if page := v.get("/console/clients", 200); !strings.Contains(page, `"name":"php","library":"","connections":0,`) {
			return errors.New(page)
		}
		return nil
	})

	second.stop()
	for _, route := range []string{"slowlog", "clients"} {
		v.get("/console/"+route, 200, `"missing_nodes":[{"id":"`+id+`","addr":"`+second.addr+`","why":"does not answer"}]`)
	}
}

// Without an audit log, an operator still learns who has deleted the data or changed a right, by whatever way.
func TestChangesAreLoggedWithoutSecrets(t *testing.T) {
	t.Parallel()
	m, _ := startConsole(t)
	c := m.client()
	c.must("+OK", "ACL", "SETUSER", "ops", "on", ">secret-1", "~*", "+@all")
	c.must("+OK", "AUTH", "ops", "secret-1")
	c.must("+OK", "CONFIG", "SET", "requirepass", "secret-2", "maxmemory", "1gb")
	c.must("+OK", "FLUSHALL")
	c.must("+OK", "SWAPDB", "1", "2")
	c.must("+OK", "EVAL", "redis.call('SELECT', 3) return redis.call('FLUSHDB')", "0")
	c.must(":0", "ACL", "DELUSER", "gone")
	for _, withoutEffect := range []string{"FLUSHALL NONSENSE", "CONFIG SET maxmemory secret-3", "QUORD.SETTING replicas 2 DRYRUN", "QUORD.USERS DUMP"} {
		_, _ = c.do(strings.Fields(withoutEffect)...) // the next command notices a broken connection
	}
	_, _ = c.do("QUORD.SETTING", "replace-after", "1h")
	c.must("+OK", "MULTI")
	for _, queued := range []string{"SET k v", "SELECT 4", "FLUSHDB ASYNC"} {
		c.must("+QUEUED", strings.Fields(queued)...)
	}
	c.must("*3", "EXEC")

	var got []string
	for line := range strings.Lines(m.log.String()) {
		if _, rest, is := strings.Cut(line, `"an administrative command was executed" `); is {
			_, rest, _ = strings.Cut(rest, "command=")
			got = append(got, strings.TrimSuffix(rest, fmt.Sprintf(" client=%s outcome=OK\n", c.conn.LocalAddr())))
		}
	}
	want := []string{
		`acl|setuser args="ops on >(redacted) ~* +@all" db=0 user=default`,
		`config|set args="requirepass (redacted) maxmemory 1gb" db=0 user=ops`,
		`flushall args="" db=0 user=ops`, `swapdb args="1 2" db=0 user=ops`, `flushdb args="" db=3 user=ops`,
		`acl|deluser args=gone db=0 user=ops`, `quord.setting args="replace-after 1h" db=0 user=ops`, `flushdb args=ASYNC db=4 user=ops`,
	}
	if !slices.Equal(got, want) || strings.Contains(m.log.String(), "secret-") {
		t.Errorf("the log has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// A sample must be right also for keys that share one slot, and must miss neither the largest collection nor a small database.
func TestUsageByPrefix(t *testing.T) {
	t.Parallel()
	m, v := startConsole(t, "--password", "secret")
	c := m.client()
	c.must("+OK", "AUTH", "secret")
	c.must("+OK", "ACL", "SETUSER", "app", "on", ">pw", "~app:*", "+@read")
	want := map[string]int64{"app:": 2000, "{queue}:": 3000}
	for prefix, keys := range want {
		args := []string{"MSET"}
		for i := range keys {
			args = append(args, fmt.Sprint(prefix, i), "value")
		}
		c.must("+OK", args...)
	}
	c.must(":3000", append([]string{"RPUSH", "backlog"}, slices.Repeat([]string{strings.Repeat("e", 100)}, 3000)...)...)
	size, err := c.do("MEMORY", "USAGE", "backlog")
	if err != nil {
		t.Fatal(err)
	}
	c.must("+OK", "SELECT", "5")
	c.must("+OK", "SET", "app:other", "v")

	all := m.node.server.Load().VisitAs(t.Context(), "default", "secret", nil)
	for sample, tolerance := range map[int]float64{usage.DefaultSample: 0, 1000: 0.15} {
		eventually(t, "the usage with the largest collection", func() error {
			u, err := all.Usage(t.Context(), usage.Options{Database: -1, Depth: 1, Sample: sample})
			if err != nil || len(u.MissingTablets) > 0 || len(u.Databases) != 2 || u.Databases[1].Keys != 1 || len(u.Databases[0].Children) != 3 || (u.Share < 1) != (tolerance > 0) {
				return fmt.Errorf("%+v, %v", u, err)
			}
			for _, p := range u.Databases[0].Children {
				if p.IsKey && fmt.Sprint(p.Prefix, ":", p.Bytes) != "backlog"+size || !p.IsKey && math.Abs(float64(p.Keys)/float64(want[p.Prefix])-1) > tolerance {
					t.Errorf("a sample of %d gives %+v", sample, p)
				}
			}
			return nil
		})
	}

	// The sample is drawn from the prefix, which is no pattern.
	c.must("+OK", "SELECT", "0")
	c.must("+OK", "MSET", "jobs[1]:a", "v", "jobs[1]:b", "v", "jobs[1]:c", "v", "jobs1:d", "v")
	for prefix, least := range map[string]int64{"jobs[1]:": 3, "app:": 250} {
		u, err := all.Usage(t.Context(), usage.Options{Prefix: prefix, Database: 0, Depth: 1, Sample: 500})
		if err != nil || len(u.Databases) != 1 || len(u.MissingTablets) > 0 {
			t.Fatalf("%s has the usage %+v: %v", prefix, u, err)
		}
		if p := u.Databases[0]; p.Measured < least || p.Measured > 600 || math.Abs(float64(p.Keys)/float64(max(want[prefix], 3))-1) > 0.15 {
			t.Errorf("%s has the usage %+v", prefix, u)
		}
	}

	v.login("app", "pw", 200)
	var u admin.Usage
	page := v.get("/console/usage", 200)
	if err := json.Unmarshal([]byte(page), &u); err != nil || len(u.Databases) != 2 || u.Databases[0].Keys != 2000 || u.Databases[1].Database != 5 ||
		strings.Contains(page, "queue") || strings.Contains(page, "backlog") {
		t.Errorf("a user with the right to app:* sees %s: %v", page, err)
	}
	c.must("+OK", "ACL", "SETUSER", "app", "-quord.usage")
	v.login("app", "pw", 200)
	v.get("/console/usage", 403, "quord.usage")
	c.must("+OK", "ACL", "SETUSER", "app", "+quord.usage", "-scan")
	c.must("+OK", "AUTH", "app", "pw")
	c.must("-NOPERM User app has no permissions to run the 'scan' command", "QUORD.USAGE")
	c.must(`-ERR DEPTH "0": want 1 to 6`, "QUORD.USAGE", "DEPTH", "0")
}

// An operator who looks at a cache must change neither its hit ratio nor what it evicts.
func TestLookingAtKeysIsNoUse(t *testing.T) {
	t.Parallel()
	m, v := startConsole(t, "--tablets", "1")
	c := m.client()
	awaitCounts := func(want string) (page string) {
		eventually(t, want, func() error {
			if page = v.get("/console/keyspaces", 200); !strings.Contains(page, want) {
				return errors.New(page)
			}
			return nil
		})
		return page
	}
	c.must("+OK", "MSET", "cache:1", "v", "cache:2", "v")
	if reply, err := m.client().do("QUORD.KEYSPACE", "SET", "PREFIX", "cache:", "MAXMEMORY", "1mb", "MAXMEMORY-POLICY", "allkeys-lfu"); err != nil || reply[0] == '-' {
		t.Fatal(reply, err)
	}
	awaitCounts(`"counted_percent":100`)
	c.must("+OK", "SET", "cache:3", "v")
	before, _ := c.do("OBJECT", "FREQ", "cache:3")
	v.get("/console/usage", 200, `"keys":3`)
	v.get("/console/keys", 200, "cache:3")
	if after, err := c.do("OBJECT", "FREQ", "cache:3"); err != nil || after[0] != ':' || after > before { // it decays with time
		t.Errorf("the frequency of a key went from %s to %s: %v", before, after, err)
	}
	c.must(":1", "STRLEN", "cache:1")
	c.must(":1", "EXISTS", "cache:2", "cache:none")
	if page := awaitCounts(`"misses":1,`); !strings.Contains(page, `"hits":2,`) {
		t.Errorf("after two hits the keyspaces are %s", page)
	}
}
