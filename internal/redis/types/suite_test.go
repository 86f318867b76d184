package types_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord"
	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/migrate"
	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

// sample holds a command that adds $element to the value of $key, and one that reads all of it.
type sample struct{ add, read string }

var samples = map[string]sample{
	"string": {"APPEND $key $element", "GET $key"},
	"hash":   {"HSET $key $element v", "HGETALL $key"},
	"list":   {"RPUSH $key $element", "LRANGE $key 0 -1"},
	"set":    {"SADD $key $element", "SORT_RO $key ALPHA"},
	"zset":   {"ZADD $key 1.5 $element", "ZRANGE $key 0 -1 WITHSCORES"},
	"stream": {"XADD $key * f $element", "XRANGE $key - +"},

	"ReJSON-RL": {`JSON.MERGE $key $ {"$element":[1.5]}`, "JSON.GET $key"},
	"MBbloom--": {"BF.INSERT $key CAPACITY 1000000 ERROR 1e-9 ITEMS $element", "BF.SCANDUMP $key 1"},
	"MBbloomCF": {"CF.INSERT $key CAPACITY 500000 ITEMS $element", "CF.SCANDUMP $key 1"},
	"CMSk-TYPE": {"EVAL redis.pcall('cms.initbydim',KEYS[1],2000,60);return(redis.call('cms.incrby',KEYS[1],ARGV[1],7)) 1 $key $element", "CMS.SCANDUMP $key 1"},
	"TopK-TYPE": {"EVAL redis.pcall('topk.reserve',KEYS[1],38);return(#redis.call('topk.add',KEYS[1],ARGV[1])) 1 $key $element", "TOPK.LIST $key WITHCOUNT"},
}

// A value of any type stays the same wherever it is copied or moved to.
func TestEveryType(t *testing.T) {
	all := map[*eval.Type]sample{}
	for _, kind := range command.Types() {
		if all[kind] = samples[kind.Name]; all[kind].add == "" {
			t.Fatalf("the type %s needs an entry in samples", kind.Name)
		}
	}
	checkTypes(t, all)
}

// keys holds the keys of checkTypes.
type keys struct {
	t      *testing.T
	client *client.Client
	read   map[string]string // the command that reads each key
	want   map[string]string // the result of describe for each key
}

func (k *keys) do(args ...any) any {
	k.t.Helper()
	reply, err := k.client.Do(k.t.Context(), args...)
	if err != nil {
		k.t.Fatalf("%.30q: %v", args, err)
	}
	return reply
}

func (k *keys) line(line, key, element string) any {
	k.t.Helper()
	var args []any
	for word := range strings.FieldsSeq(strings.NewReplacer("$key", key, "$element", element).Replace(line)) {
		args = append(args, word)
	}
	return k.do(args...)
}

func (k *keys) describe(key, read string) string {
	k.t.Helper()
	value := fmt.Append(nil, k.line(read, key, ""))
	return fmt.Sprintf("%v, %v, until %v, %d bytes: %.4x",
		k.do("TYPE", key), k.do("OBJECT", "ENCODING", key), k.do("PEXPIRETIME", key), len(value), sha256.Sum256(value))
}

// check compares the keys whose names have a prefix with the originals.
func (k *keys) check(after, prefix string) {
	k.t.Helper()
	for key, want := range k.want {
		if got := k.describe(prefix+key, k.read[key]); got != want {
			k.t.Errorf("%s after %s: %s, want %s", key, after, got, want)
		}
	}
}

// checkTypes is the suite for all types. Each gets a small value with an expiry, and one that takes several parts of a backup.
func checkTypes(t *testing.T, types map[*eval.Type]sample) {
	const first, sameTablet, otherTablet = "{b}", "{c}", "{a}"
	ctx := t.Context()
	port, err := freeport.Take(nil)
	must(t, err)
	console := fmt.Sprint("127.0.0.1:", port)
	node, err := quord.Open(ctx, quord.Config{Dir: t.TempDir(), Settings: map[string]string{"tablets": "2", "http-addr": console}})
	must(t, err)
	defer func() { must(t, node.Close()) }()
	login := client.Login{Addr: node.Addr(), Protocol: 3}
	k := &keys{t, client.New(login, patience), map[string]string{}, map[string]string{}}
	defer k.client.Close()
	for kind, s := range types {
		small, large := "small:"+kind.Name, "large:"+kind.Name
		for i := range 40 {
			k.line(s.add, first+large, fmt.Sprint(i, strings.Repeat("x", 30_000)))
		}
		k.line(s.add, first+small, "one")
		k.line(s.add, first+small, "two")
		k.do("PEXPIREAT", first+small, time.Now().Add(time.Hour).UnixMilli())
		for _, key := range []string{small, large} {
			k.read[key], k.want[key] = s.read, k.describe(first+key, s.read)
			if !strings.HasPrefix(k.want[key], kind.Name+",") {
				t.Fatalf("%s is a %s", key, k.want[key])
			}
		}
	}
	for kind := range types {
		checkConsole(t, console, first+"small:"+kind.Name, kind.Name)
	}
	each := func(step, to string, do func(key string)) {
		for key := range k.want {
			do(key)
		}
		k.check(step, to)
	}
	each("DUMP and RESTORE", sameTablet, func(key string) {
		k.do("RESTORE", sameTablet+key, max(k.do("PEXPIRETIME", first+key).(int64), 0), k.do("DUMP", first+key), "ABSTTL")
	})
	each("COPY to another tablet", otherTablet, func(key string) { k.do("COPY", first+key, otherTablet+key) })
	each("RENAME from another tablet", first, func(key string) { k.do("RENAME", otherTablet+key, first+key) })

	k.do("QUORD.SPLIT", 0)
	k.check("a split", first)
	k.check("a split", sameTablet)

	quiet := backup.Progress{Log: io.Discard, Show: func(string) {}}
	taken, err := backup.Take(ctx, login, bucket.Dir(t.TempDir()), backup.TakeOptions{Match: pattern.NewSet(first + "*"), Progress: quiet})
	must(t, err)
	k.do("FLUSHALL")
	_, err = taken.Restore(ctx, login, backup.RestoreOptions{Progress: quiet})
	must(t, err)
	k.check("a backup", first)

	login.Protocol = 2
	var file bytes.Buffer
	servers := migrate.NewTarget(login, selection.Keys{Database: new(0)})
	defer servers.Close()
	progress := func() *migrate.Progress { return migrate.NewProgress(io.Discard, quiet.Show) }
	must(t, migrate.Export(ctx, &migrate.Source{Deployment: servers.Deployment, Keys: servers.Only}, &file, progress()))
	k.do("FLUSHALL")
	must(t, migrate.Import(ctx, migrate.File{Path: "-", Stdin: &file}, servers, progress()))
	k.check("an export", first)

	k.do("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", "100kb")
	deadline := time.Now().Add(patience)
	for kind := range types {
		for tick := time.Tick(20 * time.Millisecond); k.do("EXISTS", first+"large:"+kind.Name) != int64(0); <-tick {
			if time.Now().After(deadline) {
				t.Fatalf("the large %s is not evicted", kind.Name)
			}
		}
	}
}

// checkConsole checks that the console shows the type of a key, and its size.
func checkConsole(t *testing.T, addr, key, want string) {
	reply, err := http.Get("http://" + addr + "/console/value?id=" + base64.RawURLEncoding.EncodeToString([]byte(key)))
	must(t, err)
	defer reply.Body.Close()
	var shown struct {
		Type   string
		Length int
	}
	if err := json.NewDecoder(reply.Body).Decode(&shown); err != nil || shown.Type != want || shown.Length == 0 {
		t.Errorf("the console shows %s as %+v: %s, %v", key, shown, reply.Status, err)
	}
}

// patience bounds every wait.
const patience = time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
