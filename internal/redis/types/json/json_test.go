package json_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondump"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
)

// The story json.txt of package command has the replies of RESP2.

func words(args ...string) (list [][]byte) {
	for _, arg := range args {
		list = append(list, []byte(arg))
	}
	return list
}

// do returns the reply to a command, with spaces for its line ends.
func do(v *memview.View, args ...string) string {
	list := words(args...)
	reply := command.Evaluate(v, command.Resolve(list), list, nil)
	return strings.TrimSpace(strings.ReplaceAll(string(reply), "\r\n", " "))
}

func want(t *testing.T, v *memview.View, prefix string, args ...string) {
	t.Helper()
	if got := do(v, args...); !strings.HasPrefix(got, prefix) {
		t.Errorf("%.40q: %.200s, want %s", args, got, prefix)
	}
}

func TestRESP3(t *testing.T) {
	v := &memview.View{}
	v.SetRESP3(true)
	want(t, v, "+OK", "JSON.SET", "d", "$", `{"a":[1,1.5,"x",{"b":true}]}`)
	for _, c := range [][2]string{
		{"JSON.GET d $.a[0]", "$3 [1]"},
		{"JSON.GET d FORMAT EXPAND .a $.none", "*2 *1 *4 :1 ,1.5 $1 x %1 $1 b #t *0"},
		{"JSON.GET d FORMAT EXPAND1 $.a[1:]", `*1 *3 ,1.5 $3 "x" $10 {"b":true}`},
		{"JSON.GET d FORMAT STRINGS", "-ERR wrong reply format"},
		{"JSON.TYPE d .a", "*1 $5 array"},
		{"JSON.TYPE d $.a", "*1 *1 $5 array"},
		{"JSON.TYPE none", "*1 _"},
		{"JSON.NUMINCRBY d $.a[:3] 1", "*3 :2 ,2.5 _"},
		{"JSON.NUMMULTBY d .a[0] 2", "*1 :4"},
		{"JSON.ARRPOP d FORMAT EXPAND .a", "-Legacy paths"},
		{"JSON.ARRPOP d FORMAT EXPAND $.a", "*1 %1 $1 b #t"},
	} {
		want(t, v, c[1], strings.Fields(c[0])...)
	}
}

func TestOnlyChangesHaveEvents(t *testing.T) {
	v := &memview.View{}
	for line := range strings.Lines(`JSON.SET d $ {"a":[],"n":1,"s":"","t":true}
		JSON.SET d $.n 2 NX
		JSON.ARRPOP d $.a
		JSON.TOGGLE d $.n
		JSON.DEL d $.none
		JSON.MSET d $.n 2 none $.a 1
		JSON.MSET d $.n 2
		JSON.MERGE d $ {}
		JSON.NUMINCRBY d $.n 1
		JSON.STRAPPEND d $.s "x"
		JSON.ARRAPPEND d $.a 1
		JSON.CLEAR d $.a
		JSON.FORGET d`) {
		do(v, strings.Fields(line)...)
	}
	var got []string
	for _, e := range v.Events {
		got = append(got, e.Name)
	}
	if want := "[json.set json.mset json.merge json.numincrby json.strappend json.arrappend json.clear json.del]"; fmt.Sprint(got) != want {
		t.Errorf("%v, want %s", got, want)
	}
}

// A node of format 2 would evaluate these entries in another way.
func TestAnOlderFormatRefusesDocuments(t *testing.T) {
	var part parts.Builder
	part.Begin(parts.JSON, 0, 0)
	part.Text([]byte("1"))
	for reply, args := range map[string][]string{
		"-ERR unknown command":        {"JSON.SET", "d", "$", "1"},
		"-ERR Bad data format":        {"RESTORE", "d", "0", string(jsondump.Append(nil, []byte("1")))},
		"-ERR a value has the type 7": {"QUORD.STORE", "d", "0", string(part.End(true))},
	} {
		if list := words(args...); command.Resolve(list).Needs(list) != format.JSON.Since {
			t.Errorf("%s is proposed in an older format", args[0])
		}
		older, v := &memview.View{Rules: format.JSON.Since - 1}, &memview.View{}
		want(t, older, reply, args...)
		want(t, older, ":0", "EXISTS", "d")
		do(v, args...)
		want(t, v, "$1 1", "JSON.GET", "d")
	}
	if older := command.AppendModules(nil, format.JSON.Since-1); string(older) != "*0\r\n" {
		t.Errorf("MODULE LIST in an older format: %q", older)
	}
}

// Release 0.7.0 accepts this expression, because the count of its states overflows.
func TestNestedCountsOverflowOnlyInOlderFormats(t *testing.T) {
	path := `$[?@ =~ "` + strings.Repeat("(?:(?:", 11) + "a" + strings.Repeat("){1000}){0}", 11) + `"]`
	for rules, reply := range map[format.Number]string{format.CountedRepeats.Since - 1: ":1", format.CountedRepeats.Since: "-ERR the command takes more"} {
		v := &memview.View{Rules: rules}
		do(v, "JSON.SET", "d", "$", `["A"]`)
		want(t, v, reply, "JSON.DEL", "d", path)
	}
}

// A node of format 2 checks the checksum of a module's payload, and nothing else.
func TestAnOlderFormatDoesNotMeasureThePayloadOfAModule(t *testing.T) {
	for _, name := range []string{rdb.JSONType, rdb.BloomType, "other-one"} {
		for _, size := range []int{1, 5000} {
			w := rdb.BeginModule(nil, name, 3)
			w.Text(bytes.Repeat([]byte("1"), size))
			payload, v := string(w.End()), &memview.View{Rules: 2, Max: 4096}
			for _, args := range [][]string{{"0", payload}, {"1", payload, "REPLACE"}} {
				if got := do(v, append([]string{"RESTORE", "d"}, args...)...); got != "-ERR Bad data format" || v.Changes > 0 {
					t.Errorf("%s with %d bytes: %s, and %d changes", name, size, got, v.Changes)
				}
			}
			want(t, v, "-ERR DUMP payload version or checksum", "RESTORE", "d", "0", payload+"x")
		}
	}
}

func zeros(n int) string { return "[" + strings.Repeat("0,", n-1) + "0]" }

// The first change of JSON.NUMPOWBY would fail with an overflow, so only the names can exceed its work.
func TestTheNamesOfMatchesCountBeforeTheyAreSorted(t *testing.T) {
	v, name := &memview.View{}, strings.Repeat("x", 1<<19)
	want(t, v, "+OK", "JSON.SET", "d", "$", fmt.Sprintf(`{"%[1]sa":%[2]s,"%[1]sb":%[2]s}`, name, zeros(1000)))
	want(t, v, "-ERR "+jsontext.ErrWork.Error(), "JSON.NUMPOWBY", "d", "$[*,*][*]", "-1")
	want(t, v, "-ERR "+jsontext.ErrWork.Error(), "JSON.DEL", "d", "$[*,*][*]")
	want(t, v, ":2", "JSON.DEL", "d", "$[*,*][0]")
}

func TestMatchesStayWithinTheMemoryOfACommand(t *testing.T) {
	const refused = "-ERR the matches would take more than 8388608 bytes (CONFIG SET command-memory-limit)"
	v := &memview.View{Limit: eval.MinMemory}
	want(t, v, "+OK", "JSON.SET", "d", "$", zeros(100_000))
	changes := v.Changes
	want(t, v, refused, "JSON.NUMINCRBY", "d", "$[*]", "1")
	want(t, v, refused, "JSON.TOGGLE", "d", "$[*,*]")
	want(t, v, refused, "JSON.GET", "d", "$[*,*]")
	want(t, v, refused, "JSON.GET", "d", "$[*]", "$.*")
	want(t, v, "*2 $200001 [0,", "JSON.MGET", "d", "d", "$[*]")
	if v.Changes != changes {
		t.Error("a refused command has written")
	}
	v.Limit *= 2
	want(t, v, "$400001 [0,", "JSON.GET", "d", "$[*,*]")
}

// Commands can build a document of any of these values up to the largest size. RESTORE has 8 times the work of a command for it.
func TestTheLargestDocumentCanBeRestored(t *testing.T) {
	const perByte = 8 * jsontext.MaxWork / jsontext.MaxSize
	for _, value := range []string{"0", "1e16", "1e-100", "1e308", "5e-324", "1.2345678901234568e-300", `{"":5e-324}`} {
		v, text := &memview.View{}, "["+strings.Repeat(value+",", 5000)+"0]"
		want(t, v, "+OK", "RESTORE", "d", "0", string(jsondump.Append(nil, []byte(text))))
		if work := v.Spend(0); work > perByte*len(text) {
			t.Errorf("%s takes the work %d for each byte, of %d", value, work/len(text), perByte)
		}
		want(t, v, fmt.Sprintf("$%d %s", len(text), text), "JSON.GET", "d")
	}
}

func TestACommandBeyondABoundHasNoEffect(t *testing.T) {
	short.Skip(t, short.Size)
	v := &memview.View{}
	document := `{"deep":` + strings.Repeat("[", 127) + strings.Repeat("]", 127) + `,"many":[` + strings.Repeat("0,", 1099) + `0]}`
	innermost, long := "$.deep"+strings.Repeat("[0]", 126), `"`+strings.Repeat("x", 1<<20)+`"`
	want(t, v, "+OK", "JSON.SET", "d", "$", document)
	changes := v.Changes
	want(t, v, "-ERR recursion limit", "JSON.SET", "d", innermost, "[[]]")
	want(t, v, "-ERR recursion limit", "JSON.ARRAPPEND", "d", innermost, "[]")
	want(t, v, "-ERR recursion limit", "JSON.MERGE", "d", innermost, `{"a":{}}`)
	want(t, v, "-ERR "+jsontext.ErrTooLarge.Error(), "JSON.SET", "d", "$.many.*", long)
	want(t, v, "-ERR a path may have at most", "JSON.GET", "d", "$.many[*"+strings.Repeat(",*", 999)+"]")
	want(t, v, "-ERR "+jsontext.ErrWork.Error(), "JSON.DEL", "d", "$"+strings.Repeat("..*", 10)+".x")
	want(t, v, "-ERR the reply would take", "JSON.GET", "d", "INDENT", long)
	if v.Changes != changes {
		t.Error("a refused command has written")
	}
	want(t, v, "-ERR Bad data format: EOF", "RESTORE", "d", "0", string(jsondump.Append(nil, []byte("["))), "REPLACE")
	want(t, v, fmt.Sprintf("$%d %s", len(document), document), "JSON.GET", "d")
}

// The counted work bounds what a command reads and writes. BenchmarkJSON of package types has the times.
func TestAFieldOfALargeDocumentTakesLittleMoreWork(t *testing.T) {
	for name, shape := range map[string]struct{ open, child, end, path string }{
		"object":  {"{", `"m%06d":1`, "}", "$.m%06d"},
		"array":   {"[", "1%06d", "]", "$[%d]"},
		"records": {`{"users":[`, `{"name":"user %06d","mail":"somebody@example.org","visits":1}`, "]}", "$.users[%d].visits"},
	} {
		work := func(size int) (read, write int) {
			n := size / len(fmt.Sprintf(shape.child+",", 0))
			children := make([]string, n)
			for i := range children {
				children[i] = fmt.Sprintf(shape.child, i)
			}
			v := &memview.View{}
			want(t, v, "+OK", "JSON.SET", "d", "$", shape.open+strings.Join(children, ",")+shape.end)
			for i := range 20 {
				path, start := fmt.Sprintf(shape.path, i*n/20), v.Spend(0)
				want(t, v, "*1 $7 integer", "JSON.TYPE", "d", path)
				middle := v.Spend(0)
				want(t, v, "+OK", "JSON.SET", "d", path, "22")
				read, write = read+middle-start, write+v.Spend(0)-middle
			}
			return read, write
		}
		smallRead, smallWrite := work(1 << 10)
		if read, write := work(1 << 20); read > 10*smallRead || write > 10*smallWrite {
			t.Errorf("%s: a read takes %d instead of %d, and a write %d instead of %d", name, read, smallRead, write, smallWrite)
		}
	}
}

// FuzzCommands runs lines of words. Replies are well formed, errors change nothing, and the document stays canonical.
func FuzzCommands(f *testing.F) {
	f.Add("ARRINSERT $..* 0 LONG\nDEL $..[1]\nARRTRIM $..a 1 -2\nSTRAPPEND $..* LONG\nARRPOP $..*\nCLEAR $.b")
	f.Add("MERGE $..* {\"a\":null,\"c\":LONG}\nNUMPOWBY $..* 3\nGET INDENT x $..a .b\nRESP $\nSET $.b.e [LONG]\nARRINDEX $..* LONG -1")
	f.Fuzz(func(t *testing.T, script string) {
		v := &memview.View{Max: 1 << 18}
		long := strings.NewReplacer("LONG", `"`+strings.Repeat("x", 2500)+`"`)
		do(v, "JSON.SET", "d", "$", long.Replace(`{"a":[1,[2.5,LONG],LONG,true],"b":{"a":[],"c":LONG,"d":null}}`))
		for line := range strings.Lines(script[:min(len(script), 200)]) {
			name, rest, _ := strings.Cut(line, " ")
			args := words(append([]string{"JSON." + name, "d"}, strings.Fields(long.Replace(rest))...)...)
			before := do(v, "JSON.GET", "d")
			reply := command.Evaluate(v, command.Resolve(args), args, nil)
			if _, rest, err := resp.Parse(reply); len(rest) > 0 || err != nil && bytes.Count(reply, []byte("*")) < 16 {
				t.Fatalf("%s: the reply %.200q is malformed: %v", line, reply, err)
			}
			after := do(v, "JSON.GET", "d")
			if reply[0] == '-' && after != before {
				t.Fatalf("%s has an effect: %q", line, reply)
			}
			if header, text, exists := strings.Cut(after, " "); exists {
				canonical, err := jsontext.Parse([]byte(text), &jsontext.Meter{Left: jsontext.MaxWork})
				if string(canonical) != text || header != fmt.Sprint("$", len(text)) {
					t.Fatalf("after %s: %.200s, %v", line, after, err)
				}
			}
		}
	})
}
