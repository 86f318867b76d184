package redisfile

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/jsondump"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
)

// content returns a line for each key of a file.
func content(t *testing.T, file string) (lines []string, err error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := Open(t.Context(), path)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	}()
	err = d.Each(t.Context(), Visitor{Key: func(k *keycopy.Key) error {
		expiry := fmt.Sprint(k.ExpiresAt)
		if k.ExpiresAt > time.Now().UnixMilli() {
			expiry = "later"
		}
		lines = append(lines, fmt.Sprintf("%d %s %s %v %v", k.Database, k.Name, expiry, k.Elements, k.Refused))
		return nil
	}})
	slices.Sort(lines)
	return lines, err
}

func commands(all ...string) string {
	var b []byte
	for _, c := range all {
		b = resp.AppendCommand(b, strings.Fields(c)...)
	}
	return string(b)
}

// These files have what the servers of the other tests cannot write: old encodings, and the data of modules.
func TestFiles(t *testing.T) {
	const (
		noChecksum = "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
		otherType  = "\x81\x49\xe2\x52\x38\xdf\x91\x2c\x03" // SeJSON-RL, version 3
		oneString  = "REDIS0009\x00\x01a\x011" + noChecksum
	)
	for name, c := range map[string]struct{ file, want string }{
		"zipmap, seconds": {"REDIS0003\xfe\x02\xfd\x02\x00\x00\x00\x09\x01h\x09\x01\x01f\x01\x02v..\xff\xff", "2 h 2000 [f v] <nil>"},
		"module": {
			"REDIS0009\xf7" + otherType + "\x02\x02\x00\x07\x01j" + otherType + "\x05\x02{}\x04........\x00" + oneString[9:],
			"0 a 0 [1] <nil>|0 j 0 [] the type SeJSON-RL of a module cannot be copied",
		},
		"document": {
			"REDIS0009\x07\x01j\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05\x03[1]\x00" + noChecksum + commands("JSON.ARRAPPEND j $ 2"),
			"0 j 0 [" + string(jsondump.Append(nil, []byte("[1,2]"))) + "] <nil>",
		},
		"document in CBOR": { // the encoding of Redis 8.8
			"REDIS0014\x07\x01j\x81\x45\xe2\x52\x38\xdf\x91\x2c\x04\x05\x03\x82\x01\xf5\x00" + noChecksum + commands("JSON.ARRAPPEND j $ 2"),
			"0 j 0 [" + string(jsondump.Append(nil, []byte("[1,true,2]"))) + "] <nil>",
		},
		"preamble":            {oneString + commands("SELECT 0", "INCR a"), "0 a 0 [2] <nil>"},
		"bytes after the end": {oneString + "0123abc", "0 a 0 [1] <nil>"},
		"relative expiry":     {commands("SET a 1 EX 5000"), "0 a later [1] <nil>"},
		"script":              {commands("SCRIPT LOAD return", "EVAL redis.call('SET',KEYS[1],7) 1 a"), "0 a 0 [7] <nil>"},
		"flush":               {commands("SET a 1", "FLUSHALL ASYNC", "SET b 1"), "0 b 0 [1] <nil>"},
		"command of a module": {commands("TS.ADD j 1 1"), `0 j 0 [] "TS.ADD" in the append-only file fails: ERR unknown command "TS.ADD"`},
		"refused value that moves": {
			commands("SET a 1", "X.ADD a 1", "RENAME a b", "MOVE b 1", "DEL a b", "SWAPDB 1 2"),
			`2 b 0 [] "X.ADD" in the append-only file fails: ERR unknown command "X.ADD"`,
		},
		"flushed module's key": {commands("TS.ADD j 1 1", "FLUSHDB", "SET j 1"), "0 j 0 [1] <nil>"},
		"array": { // as Redis 8.8 writes it
			"REDIS0014\x1c\x01r\x02\x00\x03\x03\x05hello\x04\x01\x0c\x00\x00\x00\x00\x00\x00\x00" + oneString[9:],
			"0 a 0 [1] <nil>|0 r 0 [] the type array cannot be copied",
		},
		"templates": {
			"REDIS0015\xf2\x07\x02\x01f\x01g" + "\x20\x01h\x07\x01v\xc0\x05" +
				"\x1e\x01p\x0e\x0e\x00\x00\x00\x03\x00\x07\x01\x81w\x02\x09\x01\xff" + noChecksum,
			"0 h 0 [f v g 5] <nil>|0 p 0 [f w g 9] <nil>",
		},
		"data of a module at a key": {"REDIS0015\xf3\x01name\x02\x05\x00" + oneString[9:], "0 a 0 [1] <nil>"},
		"deleted module's key":      {commands("TS.ADD j 1 1", "DEL j", "SET j 1"), "0 j 0 [1] <nil>"},
	} {
		if got, err := content(t, c.file); strings.Join(got, "|") != c.want || err != nil {
			t.Errorf("%s: %q, %v, want %q", name, got, err, c.want)
		}
	}
	if _, err := content(t, "REDIS0015\x20\x01h\x07"+noChecksum); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("a hash without its template: %v", err)
	}
	if _, err := content(t, commands("SET a 1", "MULTI", "SET b 1")); err == nil || !strings.Contains(err.Error(), "cut off") {
		t.Errorf("a transaction without its end: %v", err)
	}
}

// An export of a cut would take several times as long if all its keys went through the temporary store.
func TestOnlyUniqueKeysInPartsAreStoredFirst(t *testing.T) {
	var file bytes.Buffer
	w, err := NewWriter(&file, rdb.Common)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	ctx := t.Context()
	for _, k := range []keycopy.Key{
		{Name: "string", Type: keycopy.String, Elements: []string{"7"}, ExpiresAt: 4000000000000},
		{Name: "long", Type: keycopy.List, Elements: []string{"a"}, Partial: true},
		{Name: "long", Type: keycopy.List, Elements: []string{"b"}, More: true},
		{Database: 1, Name: "hash", Type: keycopy.Hash, Elements: []string{"f", "v"}},
		{Name: "list", Type: keycopy.List, Elements: []string{"a", "a"}},
		{Name: "set", Type: keycopy.Set, Elements: []string{"m"}},
		{Name: "zset", Type: keycopy.SortedSet, Elements: []string{"m", "1.5"}},
	} {
		if err := w.AddUnique(ctx, &k); err != nil {
			t.Fatal(err)
		}
	}
	var stored []string
	err = errors.Join(w.keys.writer.Flush(ctx), w.keys.each(ctx, Visitor{Key: func(k *keycopy.Key) error {
		stored = append(stored, k.Name)
		return nil
	}}), w.Finish(ctx, func(k *keycopy.Key) error { return k.Refused }))
	if err != nil || !slices.Equal(stored, []string{"long"}) {
		t.Errorf("the temporary store has %q: %v", stored, err)
	}
	want := []string{"0 list 0 [a a] <nil>", "0 long 0 [a b] <nil>", "0 set 0 [m] <nil>", "0 string later [7] <nil>", "0 zset 0 [m 1.5] <nil>", "1 hash 0 [f v] <nil>"}
	if got, err := content(t, file.String()); !slices.Equal(got, want) || err != nil {
		t.Errorf("%q, %v", got, err)
	}
}

// Redis refuses a file that has a key or an element twice, and a scan may return both.
func TestAFileHasEachKeyOnce(t *testing.T) {
	var file bytes.Buffer
	w, err := NewWriter(&file, rdb.Common)
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range []keycopy.Key{
		{Name: "k", Type: keycopy.String, Elements: []string{"old"}},
		{Name: "k", Type: keycopy.Set, Elements: []string{"m"}},
		{Name: "k", Type: keycopy.Set, Elements: []string{"m"}, More: true},
	} {
		if err := w.Visitor(t.Context()).Key(&k); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Finish(t.Context(), func(k *keycopy.Key) error { return k.Refused }); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	if got, err := content(t, file.String()); !slices.Equal(got, []string{"0 k 0 [m] <nil>"}) || err != nil {
		t.Errorf("%q, %v", got, err)
	}
}

func TestParseManifest(t *testing.T) {
	got, err := parseManifest("file old seq 1 type h\nfile \"my file\" seq 2 type i startoffset 9\n# note\nfile base seq 2 type b\r\n")
	if want := []string{"base", "my file"}; !slices.Equal(got, want) || err != nil {
		t.Errorf("%q, %v, want %q", got, err, want)
	}
}

// A manifest names only files of its own directory.
func FuzzParseManifest(f *testing.F) {
	f.Fuzz(func(t *testing.T, text string) {
		names, _ := parseManifest(text)
		for _, name := range names {
			if name != "/" && strings.Contains(name, "/") {
				t.Errorf("%q names %q", text, name)
			}
		}
	})
}

// Any bytes give keys or an error. The parts of a hash or a sorted set have whole pairs.
func FuzzReadRDB(f *testing.F) {
	f.Fuzz(func(t *testing.T, file []byte) {
		check := func(k *keycopy.Key) error {
			if (k.Type == keycopy.Hash || k.Type == keycopy.SortedSet) && len(k.Elements)%2 != 0 {
				t.Errorf("%q has the part %q", file, k.Elements)
			}
			return nil
		}
		rdb.Aux(file, "ctime")
		d := newDump()
		_, _ = d.readRDB(bytes.NewReader(file), Visitor{Key: check, Library: func(keycopy.Library) error { return nil }})
	})
}

// A long string goes through the scratch server in pieces, and keeps its expiry, its conditions and its errors.
func TestLongStrings(t *testing.T) {
	const size = 5 << 20
	long := strings.Repeat("0123456", size/7)
	path := filepath.Join(t.TempDir(), "file")
	file := commands("SET s "+long+" PXAT 4000000000000", "APPEND s "+long[:3<<20], "SET s "+long[:2<<20]+" NX", "LPUSH l 1", "APPEND l "+long[:2<<20])
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	err = d.Each(t.Context(), Visitor{Key: func(k *keycopy.Key) error {
		whole := len(k.Elements) == 1 && strings.HasPrefix(k.Elements[0], long) && k.Elements[0][len(long):] == long[:3<<20]
		keys = append(keys, fmt.Sprint(k.Name, whole, k.ExpiresAt, k.Refused != nil))
		return nil
	}})
	if err := errors.Join(err, d.Close()); err != nil || !slices.Equal(keys, []string{"strue 4000000000000 false", "lfalse 0 true"}) {
		t.Errorf("%q, %v", keys, err)
	}
}

// A filter that is too large for one command goes into an RDB file, and from there to a server, with all its items.
func TestLargeFilters(t *testing.T) {
	ctx := t.Context()
	var servers [2]*replay
	for i := range servers {
		r, err := newReplay()
		if err != nil {
			t.Fatal(err)
		}
		defer r.server.Close()
		servers[i] = r
	}
	from, to := servers[0], servers[1]
	var file bytes.Buffer
	w, err := NewWriter(&file, rdb.Common)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	_, refusal, err := from.do(ctx, 0, "BF.INSERT", "f", "CAPACITY", 100, "ERROR", "1e-9", "EXPANSION", 6000, "ITEMS", "first")
	for i := 0; i < 150 && err == nil; i++ {
		_, refusal, err = from.do(ctx, 0, "BF.ADD", "f", i)
	}
	if err := errors.Join(refusal, err, from.each(ctx, w.Visitor(ctx)), w.Finish(ctx, func(k *keycopy.Key) error { return k.Refused })); err != nil {
		t.Fatal(err)
	}
	if _, err := new(Dump).readRDB(&file, to.visitor(ctx)); errors.Join(err, to.writer.Flush(ctx)) != nil {
		t.Fatal(err)
	}
	want, _, _ := from.do(ctx, 0, "DUMP", "f")
	if got, _, err := to.do(ctx, 0, "DUMP", "f"); err != nil || got != want || len(fmt.Sprint(got)) < 3<<20 {
		t.Fatalf("the filter has another payload, of %d bytes: %v; refused: %v", len(fmt.Sprint(got)), err, to.refused)
	}
	for _, c := range []struct {
		item  string
		equal int
	}{{"first", 1}, {"new", 0}, {"new", 1}} {
		equal := 0
		_, _, err := from.do(ctx, 0, "BF.ADD", "f", c.item)
		d := keycopy.Differ{From: &keycopy.Reader{Ask: from.in(0)}, To: &keycopy.Reader{Ask: to.in(0)}, Writer: &to.writer, Same: func() { equal++ }}
		err = errors.Join(err, d.From.Each(ctx, func(k *keycopy.Key) error { return d.Add(ctx, k) }), d.Flush(ctx))
		if err != nil || equal != c.equal {
			t.Errorf("after the item %s, a copy finds %d equal keys, want %d: %v", c.item, equal, c.equal, err)
		}
	}
}

// An RDB file lacks a filter that an import could not read, and has the other keys.
func TestAHugeFilterIsRefused(t *testing.T) {
	ctx := t.Context()
	var file bytes.Buffer
	w, err := NewWriter(&file, rdb.Common)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	for _, words := range [][]any{{"BF.RESERVE", "f", "0.01", 1 << 30}, {"SET", "s", "v"}} {
		if _, refusal, err := w.keys.do(ctx, 0, words...); errors.Join(refusal, err) != nil {
			t.Fatal(refusal, err)
		}
	}
	var refused []string
	err = w.Finish(ctx, func(k *keycopy.Key) error {
		refused = append(refused, fmt.Sprintf("%s: %v", k.Name, k.Refused))
		return nil
	})
	if err != nil || len(refused) != 1 || !strings.HasPrefix(refused[0], "f: a Bloom filter in an RDB file has at most 1023 MiB") {
		t.Fatalf("refused %q: %v", refused, err)
	}
	if lines, err := content(t, file.String()); err != nil || !slices.Equal(lines, []string{"0 s 0 [v] <nil>"}) {
		t.Errorf("the file has %q: %v", lines, err)
	}
}

// The copy of a large stream follows the settings of its producers, also back to the defaults.
func TestACopyFollowsTheSettingsOfAStream(t *testing.T) {
	ctx := t.Context()
	var servers [2]*replay
	for i := range servers {
		r, err := newReplay()
		if err != nil {
			t.Fatal(err)
		}
		defer r.server.Close()
		servers[i] = r
	}
	from, to := servers[0], servers[1]
	do := func(words ...any) {
		if _, refusal, err := from.do(ctx, 0, words...); errors.Join(refusal, err) != nil {
			t.Fatal(refusal, err)
		}
	}
	for range 40 {
		do("XADD", "s", "*", "f", strings.Repeat("x", 50_000))
	}
	for _, each := range []int{7, 8, 100} {
		do("XCFGSET", "s", "IDMP-MAXSIZE", each)
		for want := range 2 {
			equal := 0
			d := keycopy.Differ{From: &keycopy.Reader{Ask: from.in(0)}, To: &keycopy.Reader{Ask: to.in(0)}, Writer: &to.writer, Same: func() { equal++ }}
			err := errors.Join(d.From.Each(ctx, func(k *keycopy.Key) error { return d.Add(ctx, k) }), d.Flush(ctx))
			if err != nil || equal != want {
				t.Errorf("with IDMP-MAXSIZE %d, a copy finds %d equal keys, want %d: %v", each, equal, want, err)
			}
		}
	}
}

// A file of Redis may have a filter that is too large to be read. The import names it, and takes the keys behind it.
func TestAHugeFilterInAFileIsRefused(t *testing.T) {
	const stored = 13 << 20 // these bytes can expand to the size
	module := rdb.BeginModule(nil, rdb.BloomType, 4)
	file := slices.Concat(
		[]byte("REDIS0012\x07\x01f"), module.End()[1:10],
		[]byte("\x05\xc3\x80\x00\xd0\x00\x00\x80\x40\x00\x00\x01"), make([]byte, stored), []byte("\x05\x01x\x00"),
		[]byte("\x00\x01s\x01v\xff\x00\x00\x00\x00\x00\x00\x00\x00"),
	)
	lines, err := content(t, string(file))
	if err != nil || len(lines) != 2 || !strings.Contains(lines[0], "has at most 1024 MiB: import it from the running server") || lines[1] != "0 s 0 [v] <nil>" {
		t.Errorf("the file has %q: %v", lines, err)
	}
}
