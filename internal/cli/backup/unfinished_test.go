package backup

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// fakeTarget stands for a cluster into which the keys a1, a2, b1 and b2 of a backup are restored.
type fakeTarget struct {
	t           *testing.T
	addr, place string

	mu         sync.Mutex
	keys       map[string]bool // true if a restore has written the key
	unfinished *admin.Restore
	leaderless int // for so many further requests of the status
	attempt    int
	refused    string            // a key that cannot be stored
	before     map[string]func() // each runs once, before the first command with that beginning
	format     format.Number
	maxMemory  string
	bytes      int64 // of its data
	indexes    *catalog.Catalog
	keyspaces  []admin.Keyspace
	uncertain  string // a change of the indexes that is executed, but gets an error
}

func newTarget(t *testing.T) *fakeTarget {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	c := &fakeTarget{t: t, addr: l.Addr().String(), place: t.TempDir(), keys: map[string]bool{}, before: map[string]func(){}}
	c.format, c.indexes, c.maxMemory = format.Attempts.Since, catalog.Empty, "0"
	must(t, writeFiles(newBackup(bucket.Dir(c.place), 0, ownCluster), nil,
		listPart("a1", 0, true, "x"), listPart("a2", 0, true, "x"), listPart("b1", 0, true, "x"), listPart("b2", 0, true, "x")))
	var server sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); server.Wait() })
	server.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			server.Go(func() { c.serve(conn) })
		}
	})
	return c
}

// session is the state of a connection to a fakeTarget.
type session struct {
	attempt  int
	database string
}

func (c *fakeTarget) serve(conn net.Conn) {
	defer conn.Close()
	var s session
	for commands := resp.NewReplyReader(conn, 1<<20); ; {
		command, err := commands.Read()
		if err != nil {
			return
		}
		var words []string
		for _, e := range command.Elems {
			words = append(words, string(e.Text))
		}
		hook := func() {}
		c.locked(func() {
			for beginning, fn := range c.before {
				if strings.HasPrefix(strings.Join(words, " "), beginning) {
					hook = fn
					delete(c.before, beginning)
				}
			}
		})
		hook()
		var reply string
		c.locked(func() { reply = c.answer(&s, words) })
		if _, err := io.WriteString(conn, reply); err != nil {
			return
		}
	}
}

func (c *fakeTarget) locked(fn func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fn()
}

func (c *fakeTarget) answer(s *session, words []string) string {
	switch words[0] {
	case "QUORD.RING":
		return mapReply(admin.Ring{Cluster: ownCluster})
	case "QUORD.KEYSPACE":
		if c.leaderless > 0 && len(c.keyspaces) > 0 {
			k, l := c.keyspaces[0], *c.keyspaces[0].Limit
			k.Limit, l.Bytes = &l, 0
			return mapReply(admin.Keyspaces{Keyspaces: []admin.Keyspace{k}})
		}
		return mapReply(admin.Keyspaces{Keyspaces: c.keyspaces})
	case "QUORD.LEDGER":
		return "%0\r\n"
	case "QUORD.STATUS":
		var status admin.Status
		status.Upgrade.Format, status.Backups.Restore, status.Tablets.Bytes = int(c.format), c.unfinished, c.bytes
		if c.leaderless > 0 {
			c.leaderless, status.Tablets = c.leaderless-1, admin.TabletCounts{Total: 1, Unreported: 1}
		}
		return mapReply(status)
	case "CONFIG":
		return mapReply(map[string]string{"proto-max-bulk-len": "1048576", "maxmemory": c.maxMemory, "maxmemory-policy": "allkeys-lru"})
	case "SELECT":
		s.database = words[1]
	case "DBSIZE":
		if s.database != "0" {
			return ":0\r\n"
		}
		return fmt.Sprintf(":%d\r\n", len(c.keys))
	case "QUORD.ATTEMPT":
		if words[1] == "BEGIN" {
			c.attempt++
		}
		s.attempt = c.attempt
		return fmt.Sprintf(":%d\r\n", s.attempt)
	case "QUORD.STORE", "SCAN", "EXISTS", "DEL", "RENAME", "RENAMENX":
		return c.answerOnKeys(s, words)
	case "QUORD.INDEXES", "FT.CREATE", "FT.ALTER", "FT.DROPINDEX", "FT.ALIASADD", "FT.ALIASDEL":
		return c.answerIndexes(s, words)
	case "QUORD.BACKUP":
		if s.attempt != c.attempt {
			return "-SUPERSEDED another attempt has begun\r\n"
		}
		c.unfinished = admin.BackupsOf(map[string]string{admin.RestoreParameter: words[3]}).Restore
	}
	return "+OK\r\n"
}

// mapReply encodes a value with the field names of its JSON.
func mapReply(v any) string {
	b, _ := json.Marshal(v)
	var plain any
	_ = json.Unmarshal(b, &plain)
	switch plain := plain.(type) {
	case map[string]any:
		reply := fmt.Sprintf("%%%d\r\n", len(plain))
		for name, value := range plain {
			reply += mapReply(name) + mapReply(value)
		}
		return reply
	case []any:
		reply := fmt.Sprintf("*%d\r\n", len(plain))
		for _, value := range plain {
			reply += mapReply(value)
		}
		return reply
	case string:
		return string(resp.AppendBulk(nil, plain))
	case float64:
		return fmt.Sprintf(":%d\r\n", int64(plain))
	case bool:
		return fmt.Sprintf("#%c\r\n", b[0])
	}
	return "_\r\n"
}

func keysOf(prefix string) selection.Keys { return selection.Keys{Match: pattern.NewSet(prefix + "*")} }

// restore restores the keys with a prefix. It must fail exactly if there is a key to refuse.
func (c *fakeTarget) restore(prefix, refused string) {
	c.locked(func() { c.refused = refused })
	defer c.locked(func() { c.refused = "" })
	b, err := Open(c.t.Context(), bucket.Dir(c.place), nil, io.Discard)
	if err == nil {
		_, err = b.Restore(c.t.Context(), client.Login{Addr: c.addr}, RestoreOptions{Replace: true, Only: keysOf(prefix), Progress: quiet})
	}
	if (err != nil) != (refused != "") || err != nil && client.Code(err) != "OOM" {
		c.t.Errorf("the restore of %s*, with %q refused: %v", prefix, refused, err)
	}
}

// A repeated restore of some keys brings back those that were deleted after its first run, however many other keys there are.
func TestARepeatedRestoreOfSomeKeysStoresThemAll(t *testing.T) {
	for name, addOthers := range map[string]func(*fakeTarget){
		"a program":       func(c *fakeTarget) { c.locked(func() { c.keys["b1"], c.keys["b2"] = true, true }) },
		"another restore": func(c *fakeTarget) { c.restore("b", "") },
	} {
		c := newTarget(t)
		c.restore("a", "a2")
		c.locked(func() { clear(c.keys) })
		addOthers(c)
		c.restore("a", "")
		c.locked(func() {
			if len(c.keys) != 4 {
				t.Errorf("after the writes of %s, the cluster has %v", name, slices.Sorted(maps.Keys(c.keys)))
			}
		})
	}
}

// A restore whose users the cluster would refuse says so before it writes a key.
func TestARestoreChecksItsUsersFirst(t *testing.T) {
	for _, story := range []struct {
		format format.Number
		users  bool
		want   string
		keys   int
	}{
		{format.UserLimits.Since - 1, true, `the limit of the user "u"`, 0},
		{format.UserLimits.Since - 1, false, "1 stored", 1},
		{format.UserLimits.Since, true, "1 stored", 1},
	} {
		c := newTarget(t)
		c.locked(func() { c.format, c.place = story.format, t.TempDir() })
		users := parts.Item{Kind: parts.UsersItem, Body: []byte("user u on\nlimit u maxclients 5 maxwork 0%\n")}
		must(t, writeFiles(newBackup(bucket.Dir(c.place), 0, ownCluster), nil, users, listPart("a1", 0, true, "x")))
		got := c.try(RestoreOptions{Users: story.users})
		c.locked(func() {
			if !strings.Contains(got, story.want) || len(c.keys) != story.keys {
				t.Errorf("%+v: %d keys after: %s", story, len(c.keys), got)
			}
		})
	}
}

// Restores that run at once leave exactly the failed ones unfinished. Otherwise --keep deletes no backup, or one that is still needed.
func TestRestoresAtOnceKeepEachOthersRecords(t *testing.T) {
	for _, story := range []struct {
		name string
		// The restore of b* runs before this command of that of a*. refused is its failure, and begun tells that it has failed earlier.
		at, refused string
		begun       bool
	}{
		{"the other one ends", "QUORD.STORE a1", "", true},
		{"the other one fails", "QUORD.STORE a1", "b2", false},
		{"the other one fails just before the first record", "QUORD.BACKUP RECORD RESTORE {", "b2", false},
		{"the other one fails just before the last record", "QUORD.BACKUP RECORD RESTORE null", "b2", false},
	} {
		c := newTarget(t)
		if story.begun {
			c.restore("b", "b2")
		}
		c.locked(func() { c.before[story.at] = func() { c.restore("b", story.refused) } })
		c.restore("a", "")
		c.locked(func() {
			rest, _ := others(keysOf("b"), c.unfinished)
			if failed := among(keysOf("b"), c.unfinished) != nil; rest != nil || failed != (story.refused != "") {
				t.Errorf("%s: the cluster has recorded %+v", story.name, c.unfinished)
			}
		})
	}
}

// A restore of some keys that still runs when one of all keys begins does not make the cluster look complete.
func TestARestoreOfSomeKeysLeavesALaterFullOneUnfinished(t *testing.T) {
	for _, refused := range []string{"", "a2"} {
		c := newTarget(t)
		c.locked(func() {
			c.before["QUORD.STORE a1"] = func() { c.locked(func() { c.unfinished = &admin.Restore{Name: "all"} }) }
		})
		c.restore("a", refused)
		c.locked(func() {
			if !c.unfinished.IsWhole() {
				t.Errorf("with %q refused, the cluster has recorded %+v", refused, c.unfinished)
			}
		})
	}
}
