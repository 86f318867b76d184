package ft

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	commands "github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/document"
	"github.com/quorddb/quord/internal/redis/search/scan"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// testRoom is the room of parts and results, unless a test sets another.
const testRoom = 16 << 20

// tablet is an eval.Placed with the shard of its keys. It records the calls of a search.
type tablet struct {
	memview.View
	shard *shard.Shard
	alone bool

	slot             uint16
	untouched        bool
	touched, expired []string
	gets             int
	// slowness multiplies the work. Spend panics beyond a maxWork other than 0.
	slowness, maxWork int
}

func (v *tablet) LookIn(slot uint16) { v.slot = slot }

func (v *tablet) SetTouching(on bool) { v.untouched = !on }

func (v *tablet) HoldsAll() bool { return v.alone }

func (v *tablet) NoteExpired(key []byte, at int64) {
	v.expired = append(v.expired, fmt.Sprint(string(key), " ", at))
}

func (v *tablet) Get(key []byte) (record.Record, bool) {
	if v.gets++; v.slot != slot.Of(key) {
		return record.Record{}, false
	}
	if !v.untouched {
		v.touched = append(v.touched, string(key))
	}
	return v.View.Get(key)
}

func (v *tablet) ScanKeys(_ []byte, from uint16, hash uint64, fn func(uint16, uint64, []byte, *eval.LazyRecord) bool) {
	eval.ScanRecords(v, from, hash, fn)
}

func (v *tablet) Spend(n int) int {
	sum := v.View.Spend(n * max(v.slowness, 1))
	if v.maxWork > 0 && sum > v.maxWork {
		panic("too slow")
	}
	return sum
}

// cluster has one index, and divides its keys among tablets.
type cluster struct {
	t       testing.TB
	index   *schema.Index
	tablets []*tablet
	unfit   bool // the tablets have no shards
}

func newCluster(t testing.TB, tablets int, definition string, writes ...string) *cluster {
	t.Helper()
	x, err := schema.Parse("idx", strings.Fields(definition))
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, index: x}
	for range tablets {
		c.tablets = append(c.tablets, &tablet{shard: shard.New(x), alone: tablets == 1})
	}
	for _, line := range writes {
		c.write(line)
	}
	return c
}

// split splits a command at the spaces outside of 'quotes'. A word such as <1,2> becomes a blob of float32.
func split(line string) (args [][]byte) {
	for i, part := range strings.Split(line, "'") {
		if i%2 == 1 {
			args = append(args, []byte(part))
			continue
		}
		for word := range strings.FieldsSeq(part) {
			var x, y float32
			if _, err := fmt.Sscanf(word, "<%g,%g>", &x, &y); err == nil {
				args = append(args, binary.LittleEndian.AppendUint64(nil, uint64(math.Float32bits(y))<<32|uint64(math.Float32bits(x))))
			} else {
				args = append(args, []byte(word))
			}
		}
	}
	return args
}

// write executes a command in the tablet of its key, and indexes the key. The time must still be 0.
func (c *cluster) write(line string) {
	c.t.Helper()
	args := split(line)
	c.writeTo(c.tablets[int(slot.Of(args[1]))%len(c.tablets)], args)
}

func (c *cluster) writeTo(v *tablet, args [][]byte) {
	c.t.Helper()
	if reply := commands.Evaluate(&v.View, commands.Lookup(args[0]), args, nil); reply[0] == '-' {
		c.t.Fatalf("%q: %s", args, reply)
	}
	at := shard.Place{Key: string(args[1]), Slot: slot.Of(args[1])}
	if d, found := document.NewReader(c.index, 0).Read(v, at); found && c.index.Holds(args[1]) {
		v.shard.Put(d)
	} else {
		v.shard.Delete(at)
	}
	v.touched, v.gets = nil, 0
}

func (c *cluster) setTime(now int64) {
	for _, v := range c.tablets {
		v.Time, v.expired = now, nil
	}
}

func (c *cluster) view(v *tablet) *shard.View {
	if c.unfit {
		return nil
	}
	return v.shard.View()
}

// parts does all that precedes the merge. Like a node, it first gives each tablet little room.
func (c *cluster) parts(args [][]byte) (call *Call, parts [][]byte, err error) {
	if call, err = Parse(c.index, args); err != nil {
		return nil, nil, err
	}
	var counts []byte
	if call.NeedsCounts() && len(c.tablets) > 1 {
		for _, v := range c.tablets {
			part, err := call.Counts(v, c.view(v))
			if err != nil {
				return nil, nil, err
			}
			parts = append(parts, part)
		}
		if counts, err = SumCounts(parts); err != nil {
			return nil, nil, err
		}
	}
	parts, windows := make([][]byte, len(c.tablets)), slices.Repeat([]Window{AllRows}, len(c.tablets))
	var pool scan.Pool
	ask := func(i int) (err error) {
		v := c.tablets[i]
		if len(c.tablets) > 1 && call.Pooled() { // the size of such a part depends on the earlier ones
			parts[i], _, err = call.With(pool.Share(uint32(i))).Part(v, c.view(v), counts, windows[i], testRoom)
			return err
		}
		part, needs, err := call.Part(v, c.view(v), counts, windows[i], 1000)
		if needs > 0 {
			if part, _, err = call.Part(v, c.view(v), counts, windows[i], needs); len(part) != needs {
				c.t.Fatalf("%q: a part of %d bytes has needed %d: %v", args, len(part), needs, err)
			}
		}
		parts[i] = part
		return err
	}
	paged := len(c.tablets) > 1 && call.Paged()
	if paged {
		clear(windows)
	}
	for i := range c.tablets {
		if err := ask(i); err != nil {
			return nil, nil, err
		}
	}
	if !paged {
		return call, parts, nil
	}
	lacking, err := call.Lacking(parts, windows, testRoom)
	for i, w := range lacking {
		if w != (Window{}) && err == nil {
			windows[i] = w
			err = ask(i)
		}
	}
	return call, parts, err
}

func (c *cluster) result(line string, room int) (*Result, error) {
	call, parts, err := c.parts(split(line))
	if err != nil {
		return nil, err
	}
	return call.Merge(parts, room)
}

// reply returns the reply to a command in a protocol, in the form of show, or the text of its error.
func (c *cluster) reply(line string, resp3 bool) string {
	c.t.Helper()
	r, err := c.result(line, testRoom)
	if err != nil {
		return err.Error()
	}
	reply := r.Append(nil, resp3)
	if r.info == nil && !resp3 && len(reply) > r.Bytes() {
		c.t.Errorf("%s: the reply has %d bytes, and its result counts %d", line, len(reply), r.Bytes())
	}
	return show(decode(c.t, reply, resp3))
}

// decode returns a reply as a client of a protocol gets it.
func decode(t testing.TB, reply []byte, resp3 bool) resp.Value {
	t.Helper()
	var err error
	if !resp3 {
		if reply, err = resp.Downgrade(nil, reply); err != nil {
			t.Fatal(err)
		}
	}
	v, rest, err := resp.Parse(reply)
	if err != nil || len(rest) > 0 {
		t.Fatalf("%q is not one reply: %v", reply, err)
	}
	return v
}

// show writes an array in brackets, a map in braces, an integer after a colon, a double after a comma, and a string as it is.
func show(v resp.Value) string {
	elements := make([]string, len(v.Elems))
	for i, e := range v.Elems {
		elements[i] = show(e)
	}
	switch v.Kind {
	case '*':
		return "[" + strings.Join(elements, " ") + "]"
	case '%':
		return "{" + strings.Join(elements, " ") + "}"
	case ':', ',', '_':
		return string(v.Kind) + string(v.Text)
	}
	return string(v.Text)
}

// exchange is a command with its reply in RESP2.
type exchange struct{ command, reply string }

// check checks the replies to commands after some writes, in one tablet and in several.
func check(t *testing.T, definition string, writes []string, exchanges []exchange) {
	t.Helper()
	for _, tablets := range []int{1, 3} {
		newCluster(t, tablets, definition, writes...).check(exchanges...)
	}
}

func (c *cluster) check(exchanges ...exchange) {
	c.t.Helper()
	for _, e := range exchanges {
		if got := c.reply(e.command, false); got != e.reply {
			c.t.Errorf("%.200s in %d tablets:\ngot  %s\nwant %s", e.command, len(c.tablets), got, e.reply)
		}
	}
}

const shopDefinition = "PREFIX 1 p: SCHEMA name TEXT SORTABLE kind TAG cost AS price NUMERIC at GEO note TEXT NOINDEX"

var shop = []string{
	"HSET p:1 name 'Red boat' kind toy cost 10.50 at 10,50",
	"HSET p:2 name 'blue boats and a boat' kind Ship cost 900",
	"HSET p:3 name 'Car' kind toy cost 5 note fast",
	"HSET p:4 name 'apple'",
	"HSET p:5 name 'broken boat' cost much",
	"HSET other name boat",
	"SET p:6 boat",
}

const vectorsDefinition = "SCHEMA kind TAG n NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"

var vectors = []string{
	"HSET a kind x n 5 v <0.1,0>", "HSET b kind y n 4 v <1,0>", "HSET c kind x n 3 v <0,1>", "HSET d kind y n 2 v <2,0>",
	"HSET e kind x n 1 v <3,0>", "HSET f kind x n 0",
}

const (
	// atOrigin ends a command whose parameter v is the origin.
	atOrigin       = " PARAMS 2 v <0,0> DIALECT 2"
	jsonDefinition = "ON JSON SCHEMA $.name AS name TEXT $.tags[*] AS tags TAG $.n AS n NUMERIC SORTABLE $.ok AS ok TAG"
)

var jsonDocuments = []string{
	`JSON.SET j:1 $ {"name":"one","tags":["a","b"],"n":2,"ok":true}`,
	`JSON.SET j:2 $ {"name":null,"tags":["b"],"n":[1.5,7]}`,
}
