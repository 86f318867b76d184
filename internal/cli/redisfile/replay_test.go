package redisfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/jsondump"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// replayed returns the keys of a file by their names.
func replayed(t *testing.T, file string) map[string]*keycopy.Key {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	keys := map[string]*keycopy.Key{}
	err = d.Each(t.Context(), Visitor{Key: func(k *keycopy.Key) error { keys[k.Name] = k; return nil }})
	if closed := d.Close(); err != nil || closed != nil {
		t.Fatal(err, closed)
	}
	return keys
}

// preamble returns an RDB file with one field about its server, and some records.
func preamble(field, version, records string) string {
	return fmt.Sprintf("REDIS0011\xfa%c%s%c%s%s\xff\x00\x00\x00\x00\x00\x00\x00\x00", len(field), field, len(version), version, records)
}

// story returns commands with "; " between them as a file. K stands for a key.
func story(text string, key any) string {
	return commands(strings.Split(strings.ReplaceAll(text, "K", fmt.Sprint(key)), "; ")...)
}

func describeDocument(k *keycopy.Key) string {
	switch {
	case k == nil:
		return "absent"
	case k.Refused != nil:
		return "named"
	case k.Rounded != "":
		return "rounded"
	case k.ExpiresAt > 0:
		return string(k.Document()) + "+ttl"
	}
	return string(k.Document())
}

// A document has the value that it had in the server of the file, or its key is named.
func TestDocumentsOfEachServer(t *testing.T) {
	servers := []string{preamble("valkey-ver", "9.1.0", ""), preamble("redis-ver", "8.8.0", ""), preamble("redis-ver", "7.4.2", ""), ""}
	cases := []struct{ document, changes, want string }{ // want has a word for each server, or one for all
		{`{"tea":1}`, `JSON.DEL K $.tea`, `{} absent {} named`},
		{`[1]`, `EXPIRE K 5000; JSON.FORGET K [0]`, `[]+ttl absent []+ttl named`},
		{`{"a":1,"b":2}`, `JSON.DEL K $.a`, `{"b":2}`},
		{`{"a":1}`, `JSON.DEL K`, `absent`},
		{`{"admin":true}`, `JSON.CLEAR K $.*`, `named {"admin":true} {"admin":true} named`},
		{`{"a":[1],"b":2}`, `JSON.CLEAR K $.*`, `{"a":[],"b":0}`},
		{`["a"]`, `JSON.CLEAR K [0]; JSON.SET K . 1`, `1 1 1 named`},
		{`1`, `EXPIRE K 5000; JSON.SET K $ 2`, `2 2+ttl 2+ttl named`},
		{`[1,2,3]`, `JSON.ARRTRIM K $ -2 -1`, `named [2,3] [2,3] named`},
		{`[1,2]`, `JSON.DEL K $[-10]`, `named [2] [2] named`},
		{`{"a":1,"b":5}`, `JSON.DEL K $[?(@>2)]`, `named {"a":1} {"a":1} named`},
		{`[{"a":1},{}]`, `JSON.SET K $[*].a 2`, `named [{"a":2},{}] [{"a":2},{}] named`},
		{`[10]`, `JSON.NUMMULTBY K $[0] 0.5`, `[5] [5.0] [5.0] [5.0]`},
		{`[9007199254740993]`, `JSON.NUMMULTBY K $[0] 1`, `named [9007199254740993] [9007199254740993] named`},
		{`{}`, `JSON.MSET K $.a {} K $.a.b 1`, `named`},
		{`{}`, `JSON.MSET K $.a 1 K $.ab 2`, `{"a":1,"ab":2}`},
		{`1`, `JSON.SET other $ 0.50000000000000000001; RENAME other K`, `rounded 0.5 0.5 rounded`},
	}
	for s, file := range servers {
		for i, c := range cases {
			file += story("JSON.SET K $ "+c.document+"; "+c.changes, i)
		}
		keys := replayed(t, file)
		for i, c := range cases {
			want := strings.Fields(c.want)
			if got := describeDocument(keys[fmt.Sprint(i)]); got != want[s%len(want)] {
				t.Errorf("server %d, %s, %s: got %s, want %s", s, c.document, c.changes, got, want[s%len(want)])
			}
		}
	}
	payload := jsondump.Append(nil, []byte("[123456789012345678901234567890]"))
	file := preamble("valkey-ver", "9.1.0", "\x07\x01k"+string(payload[1:len(payload)-10])) + commands("SET a 1")
	if got := describeDocument(replayed(t, file)["k"]); got != "rounded" {
		t.Errorf("a long number before the commands: %s", got)
	}
}

// A key or a field with a TTL in a file neither counts as expired nor lives longer.
func TestTTLsCountFromTheImport(t *testing.T) {
	const tenYears = 315_360_000_000
	cases := []string{
		"SET K ex EX 315360000", "SET K v NX PX 315360000000", "SETEX K 315360000 v", "SET K v; EXPIRE K 315360000", "MSETEX 1 K px EX 315360000",
		"HSET K f v; HEXPIRE K 315360000 FIELDS 1 f", "HSETEX K PX 315360000000 FIELDS 1 f v",
	}
	scripts := []string{"EVAL redis.call('SETEX','K',315360000,1) 1 K", "EVAL redis.call('HSETEX','K','EX',315360000,'FIELDS',1,'f',1) 1 K"}
	for _, cases := range [][]string{cases, append(scripts, cases...)} {
		file, begin := "", time.Now().UnixMilli()
		for i, c := range cases {
			file += story(c, i)
		}
		keys := replayed(t, file)
		for i, c := range cases {
			k := keys[fmt.Sprint(i)]
			if from := k.ExpiresAt + k.FieldExpiresAt["f"] - tenYears; from < begin || from > time.Now().UnixMilli()+1001 {
				t.Errorf("%s: the TTL counts from %v, %v", c, time.UnixMilli(from), k.Refused)
			}
		}
	}
	if k := replayed(t, commands("SET k v PXAT 1800000000"))["k"]; k.ExpiresAt != 1800000000 {
		t.Errorf("a key that has expired in 1970 lives until %v", time.UnixMilli(k.ExpiresAt))
	}
}

// Servers write these commands to their files, although a client would get an error. Their keys are not left out.
func TestCommandsThatOnlyFilesHave(t *testing.T) {
	begin := time.Now().UnixMilli()
	keys := replayed(t, commands(
		"XADD s 1-1 f v", "XADD s MAXLEN = 5 LIMIT 100 2-1 limit *", "XADD s * f v", "XTRIM s LIMIT 100 MINID = 2-1",
		"BF.RESERVE full 0.001 1 NONSCALING", "BF.MADD full a b", "BF.ADD full c",
	))
	for name, k := range keys {
		if k.Refused != nil {
			t.Fatalf("%s: %v", name, k.Refused)
		}
	}
	v, err := rdb.Parse([]byte(keys["s"].Elements[0]), 1<<20)
	if err != nil || v.Len != 2 || int64(v.Stream().Last.Time) < begin || keys["full"] == nil {
		t.Errorf("the stream is %+v, %v; the filter %v", v, err, keys["full"])
	}
}

// Redis Enterprise puts hints between the expiry and its key.
func TestHintsOfRedisEnterprise(t *testing.T) {
	k := replayed(t, preamble("redis-ver", "7.4.0", "\x79\x41\x00"+"\xfd\x02\x00\x00\x00"+"\x6b\x80\x00\x01\x02\x03"+"\x00\x01k\x01v"))["k"]
	if k == nil || k.ExpiresAt != 2000 || k.Elements[0] != "v" {
		t.Errorf("got %+v", k)
	}
}

// A damaged command in a file must not crash the import, nor lose its key in a rewrite.
func FuzzRewrites(f *testing.F) {
	f.Add("xadd s limit 1 maxlen = 1 * f v")
	f.Add("msetex 1 k v px 5")
	f.Fuzz(func(t *testing.T, text string) {
		var args [][]byte
		words := strings.Split(text+" ", " ")
		for _, word := range words {
			args = append(args, []byte(word))
		}
		extendTTL(words[0], args, beforeRedis)
		if got := streamCommand(args, beforeRedis); string(got[1]) != words[1] {
			t.Errorf("%q becomes %q", text, got)
		}
	})
}
