package bf_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// do executes the words of a line, followed by further arguments.
func do(t *testing.T, v eval.View, line string, more ...[]byte) resp.Value {
	t.Helper()
	args := append(bytes.Fields([]byte(line)), more...)
	reply, _, err := resp.Parse(command.Evaluate(v, command.Resolve(args), args, nil))
	if err != nil {
		t.Fatal(err)
	}
	return reply
}

// items returns n different items.
func items(prefix string, n int) (list [][]byte) {
	for i := range n {
		list = append(list, strconv.AppendInt([]byte(prefix), int64(i), 10))
	}
	return list
}

// present returns how many of the items a filter seems to have. The view must use RESP2.
func present(t *testing.T, v eval.View, key string, of [][]byte) (n int) {
	t.Helper()
	for _, answer := range do(t, v, "bf.mexists "+key, of...).Elems {
		yes, _ := answer.Int()
		n += int(yes)
	}
	return n
}

// A filter never misses an item, and keeps the rate of false positives that its user has asked for, also after it has grown.
func TestFalsePositives(t *testing.T) {
	const added, tried = 20_000, 200_000
	in, out := items("in:", added), items("out:", tried)
	for _, c := range []struct {
		rate    float64
		options string
	}{{0.01, "20000 nonscaling"}, {0.001, "20000 nonscaling"}, {0.01, "20000"}, {0.01, "1000"}, {0.001, "5000 expansion 1"}, {0.1, "200 expansion 4"}} {
		v := &memview.View{}
		do(t, v, fmt.Sprintf("bf.reserve f %g %s", c.rate, c.options))
		do(t, v, "bf.madd f", in...)
		if n := present(t, v, "f", in); n != added {
			t.Errorf("%v: %d of %d items are found", c, n, added)
		}
		// A full filter has just its rate, so the count may exceed it by chance: here by three standard deviations of 200.
		got := float64(present(t, v, "f", out)) / tried
		t.Logf("%v: %.5f in %v layers", c, got, do(t, v, "bf.info f filters").Elems[0].String())
		if got > 1.21*c.rate || got < c.rate/4 {
			t.Errorf("%v: the rate of false positives is %.5f", c, got)
		}
	}
}

// meter counts the bytes that commands store.
type meter struct {
	*memview.View
	bytes *int
}

type meteredElements struct {
	collection.Elements
	bytes *int
}

func (m meter) Put(key []byte, r record.Record) {
	*m.bytes += len(r.Value)
	m.View.Put(key, r)
}

func (m meter) Elements(e record.Elements) collection.Elements {
	return meteredElements{m.View.Elements(e), m.bytes}
}

func (m meteredElements) Put(key, value []byte) {
	*m.bytes += len(value)
	m.Elements.Put(key, value)
}

// An item costs the pieces with its bits, however large the filter is. Creating a filter, or adding an item again, costs none.
func TestAnItemCostsItsPieces(t *testing.T) {
	const hashes, piece, head = 8, 512, 100
	for _, capacity := range []int{100_000, 1 << 30} {
		v := meter{&memview.View{}, new(int)}
		cost := func(line string, more ...[]byte) (bytes, reads int) {
			*v.bytes, v.Reads = 0, 0
			do(t, v, line, more...)
			return *v.bytes, v.Reads
		}
		if bytes, _ := cost(fmt.Sprint("bf.reserve f 0.01 ", capacity)); bytes > head {
			t.Errorf("a new filter for %d items stores %d bytes", capacity, bytes)
		}
		do(t, v, "bf.madd f", items("", 1000)...)
		bytes, reads := cost("bf.add f new")
		t.Logf("capacity %d: a new item stores %d bytes", capacity, bytes)
		if bytes == 0 || bytes > hashes*piece+head || reads > 2*hashes {
			t.Errorf("in a filter for %d items, a new one stores %d bytes and reads %d pieces", capacity, bytes, reads)
		}
		if bytes, reads = cost("bf.add f new"); bytes > 0 || reads > hashes {
			t.Errorf("in a filter for %d items, a known one stores %d bytes and reads %d pieces", capacity, bytes, reads)
		}
	}
}

// Programs copy a filter with BF.SCANDUMP and BF.LOADCHUNK, or with DUMP and RESTORE. Its layers do not end with a piece or a chunk.
func TestCopiesHaveTheItems(t *testing.T) {
	v, in := &memview.View{}, items("", 3000)
	do(t, v, "bf.reserve f 1e-6 200 expansion 2000")
	do(t, v, "bf.madd f", in...)
	chunks := 0
	for cursor := "0"; ; chunks++ {
		reply := do(t, v, "bf.scandump f "+cursor)
		if cursor = string(reply.Elems[0].Text); cursor == "0" {
			break
		}
		if loaded := do(t, v, "bf.loadchunk chunked "+cursor, reply.Elems[1].Text); loaded.Kind != '+' {
			t.Fatalf("the chunk before %s: %s", cursor, loaded.String())
		}
	}
	payload := do(t, v, "dump f").Text
	do(t, v, "restore restored 0", payload)
	for _, key := range []string{"chunked", "restored"} {
		if n := present(t, v, key, in); n != len(in) || chunks != 4 || !bytes.Equal(do(t, v, "dump "+key).Text, payload) {
			t.Errorf("%s has %d of %d items after %d chunks, or another payload", key, n, len(in), chunks)
		}
	}
	v.Rules = format.BloomFilters.Since - 1
	if got := do(t, v, "restore old 0", payload); !strings.Contains(got.String(), "Bad data format") {
		t.Errorf("RESTORE in an older format: %s", got.String())
	}
}

// Clients get the replies of Redis 8: booleans and maps in RESP3, integers and arrays in RESP2.
func TestReplies(t *testing.T) {
	const wrongType = "-" + eval.ErrWrongType
	v := &memview.View{}
	for _, c := range []struct{ line, resp3, resp2 string }{
		{line: "set string v", resp3: "+OK"},
		{line: "bf.add f a", resp3: "#t"},
		{"bf.add f a", "#f", ":0"},
		{line: "bf.madd f a b b", resp3: "*3 #f #t #f"},
		{"bf.exists f b", "#t", ":1"},
		{"bf.mexists f a c", "*2 #t #f", "*2 :1 :0"},
		{"bf.exists none a", "#f", ":0"},
		{"bf.exists string a", "#f", ":0"},
		{line: "bf.card f", resp3: ":2"},
		{line: "bf.card none", resp3: ":0"},
		{line: "bf.card string", resp3: wrongType},
		{line: "bf.info f", resp3: "%5 +Capacity :100 +Size :240 +Number of filters :1 +Number of items inserted :2 +Expansion rate :2"},
		{"bf.info f ITEMS", "%1 +Number of items inserted :2", "*1 :2"},
		{line: "bf.info f x", resp3: "-Invalid information value"},
		{line: "bf.info none", resp3: "-ERR not found"},
		{line: "bf.debug f", resp3: "*2 $6 size:2 $73 bytes:144 bits:1152 hashes:8 hashwidth:64 capacity:100 size:2 ratio:0.005"},
		{line: "type f", resp3: "+MBbloom--"},
		{line: "bf.add string a", resp3: wrongType},
		{line: "get f", resp3: wrongType},

		{line: "bf.reserve f 0.1 1", resp3: "-ERR item exists"},
		{line: "bf.reserve string 0.1 1", resp3: wrongType},
		{line: "bf.reserve g x 1", resp3: "-ERR bad error rate"},
		{line: "bf.reserve g 1 1", resp3: "-ERR error rate must be in the range (0.000000, 1.000000)"},
		{line: "bf.reserve g 0.1 x", resp3: "-ERR bad capacity"},
		{line: "bf.reserve g 0.1 0", resp3: "-ERR capacity must be in the range [1, 1073741824]"},
		{line: "bf.reserve g 0.1 1 expansion", resp3: "-ERR no expansion"},
		{line: "bf.reserve g 0.1 1 expansion x", resp3: "-ERR bad expansion"},
		{line: "bf.reserve g 0.1 1 expansion -1", resp3: "-ERR expansion must be in the range [0, 32768]"},
		{line: "bf.reserve g 0.1 1 expansion 2 nonscaling", resp3: "-Nonscaling filters cannot expand"},
		{line: "bf.reserve g 1e-100 1000000000", resp3: "-ERR could not create filter; a Bloom filter has at most 4294967296 bytes"},
		{line: "bf.reserve g 0.001 2 expansion 0", resp3: "+OK"},
		{"bf.info g expansion", "%1 +Expansion rate _", "*1 _"},
		{line: "bf.madd g a b c a", resp3: "*3 #t #t -ERR non scaling filter is full"},
		{line: "bf.add g a", resp3: "#f"},

		{line: "bf.insert h nocreate items a", resp3: "-ERR not found"},
		{line: "bf.insert h error 2 items a", resp3: "-Bad error rate"},
		{line: "bf.insert h capacity 0 items a", resp3: "-Bad capacity"},
		{line: "bf.insert h expansion x items a", resp3: "-Bad expansion"},
		{line: "bf.insert h x items a", resp3: "-Unknown argument received"},
		{line: "bf.insert h nocreate items", resp3: "-ERR wrong number of arguments for 'bf.insert' command"},
		{line: "bf.insert h capacity 1 expansion 3 items a items c", resp3: "*3 #t #t #t"},
		{line: "bf.info h capacity", resp3: "%1 +Capacity :4"},
		{line: "expire h 100", resp3: ":1"},
		{line: "bf.add h d", resp3: "#t"},
		{line: "ttl h", resp3: ":100"},

		{line: "bf.scandump none 0", resp3: "-ERR not found"},
		{line: "bf.scandump f x", resp3: "-Second argument must be numeric"},
		{line: "bf.scandump f 145", resp3: "*2 :0 $0 "},
		{line: "bf.scandump f -9223372036854775808", resp3: "*2 :0 $0 "},
		{line: "bf.loadchunk none 1 x", resp3: "-ERR received bad data"},
		{line: "bf.loadchunk none 2 x", resp3: "-ERR not found"},
		{line: "bf.loadchunk f 1 xx", resp3: "-ERR received bad data"},
		{line: "bf.loadchunk f 1 x", resp3: "-ERR invalid offset - no link found"},
		{line: "bf.loadchunk f 146 xx", resp3: "-ERR invalid chunk - Too big for current filter"},

		{line: "bf.reserve huge 0.001 1000000000", resp3: "+OK"},
		{line: "dump huge", resp3: "-ERR the value takes more than 53477376 bytes"},
	} {
		for i, want := range []string{c.resp3, c.resp2} {
			if want == "" {
				continue
			}
			v.SetRESP3(i == 0)
			args := bytes.Fields([]byte(c.line))
			if got := strings.ReplaceAll(string(command.Evaluate(v, command.Resolve(args), args, nil)), "\r\n", " "); got != want+" " {
				t.Errorf("%s in RESP%d: %q, want %q", c.line, 3-i, got, want)
			}
		}
	}
}

// A filter from Redis keeps its items only if they have the same bits here. RedisBloom 8.8 has computed these.
func TestItemsHaveTheBitsOfRedis(t *testing.T) {
	v := &memview.View{}
	do(t, v, "bf.insert f capacity 10 items a 12345678", []byte(""), []byte("an item of more than two words"))
	if got, want := fmt.Sprintf("%x", do(t, v, "bf.scandump f 1").Elems[1].Text), "03540419009128211850138000600310"; got != want {
		t.Errorf("the bits are %s, want %s", got, want)
	}
}

// Each item probes every layer. A command with too many for its filter fails, and changes nothing.
func TestProbesAreBounded(t *testing.T) {
	short.Skip(t, short.Size)
	v := &memview.View{}
	do(t, v, "bf.reserve f 0.01 1 expansion 1")
	do(t, v, "bf.madd f", items("old", 1000)...)
	before, many := do(t, v, "dump f").String(), items("new", 50_000)
	for _, line := range []string{"bf.madd f", "bf.insert f items", "bf.mexists f"} {
		if err := do(t, v, line, many...).Err(); err == nil || !strings.Contains(err.Error(), "more than 16777216 probes") {
			t.Errorf("%s: %v", line, err)
		}
	}
	if do(t, v, "dump f").String() != before {
		t.Error("a command that failed has changed the filter")
	}
	if n := present(t, v, "f", items("old", 100)); n != 100 {
		t.Errorf("%d of 100 items are found", n)
	}
}
