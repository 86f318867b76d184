package differential

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
)

// texts returns n different random texts. Numbers at the limits of the encodings and long texts occur among them.
func texts(r *rand.Rand, n int) [][]byte {
	edges := []int64{0, 1, -1, 12, 13, 127, 128, -128, 4095, 4096, -4096, -4097, 32767, -32769, 1 << 23, -1<<23 - 1, math.MaxInt32, math.MinInt32 - 1, math.MaxInt64, math.MinInt64}
	seen := map[string]bool{}
	var list [][]byte
	for len(list) < n {
		var b []byte
		switch r.IntN(10) {
		case 0, 1, 2:
			b = strconv.AppendInt(nil, r.Int64()>>r.IntN(63), 10)
		case 3:
			b = strconv.AppendInt(nil, edges[r.IntN(len(edges))], 10)
		case 4:
			if r.IntN(40) == 0 { // around the sizes at which the length of an element takes another byte
				b = make([]byte, []int{60, 122, 4090, 16370, 16376}[r.IntN(5)]+r.IntN(8))
				b[0] = byte(r.IntN(256))
			}
		default:
			b = make([]byte, r.IntN(20))
			for i := range b {
				b[i] = byte(r.IntN(256))
			}
		}
		if !seen[string(b)] {
			seen[string(b)] = true
			list = append(list, b)
		}
	}
	return list
}

// value is a value and its payload.
type value struct {
	kind    rdb.Kind
	payload []byte
	// words is the content as the commands of Redis return it, flattened.
	words []string
	// command reads it.
	command []string
}

// randomValue returns a value of a kind with n elements.
func randomValue(r *rand.Rand, kind rdb.Kind, n int) value {
	list := texts(r, n)
	v := value{kind: kind}
	all := slices.Values(list)
	add := func(b []byte) { v.words = append(v.words, string(b)) }
	switch kind {
	case rdb.String:
		v.payload, v.command = rdb.AppendString(nil, list[0]), []string{"GET", "k"}
		add(list[0])
	case rdb.List:
		v.payload, v.command = rdb.AppendList(nil, all), []string{"LRANGE", "k", "0", "-1"}
		for _, b := range list {
			add(b)
		}
	case rdb.Set:
		v.payload, v.command = rdb.AppendSet(nil, all), []string{"SMEMBERS", "k"}
		for _, b := range list {
			add(b)
		}
		slices.Sort(v.words)
	case rdb.SortedSet:
		scores := make([]float64, n)
		for i := range scores {
			scores[i] = float64(i) + float64(r.IntN(4))/8
		}
		scores[n-1] = math.Inf(1)
		v.payload = rdb.AppendSortedSet(nil, func(yield func([]byte, float64) bool) {
			for i, b := range list {
				if !yield(b, scores[i]) {
					return
				}
			}
		})
		v.command = []string{"ZRANGE", "k", "0", "-1", "WITHSCORES"}
		for i, b := range list {
			add(b)
			v.words = append(v.words, strings.ToLower(strings.TrimPrefix(strconv.FormatFloat(scores[i], 'g', -1, 64), "+")))
		}
	case rdb.Hash:
		v.payload = rdb.AppendHash(nil, false, func(yield func(rdb.Field) bool) {
			for i, b := range list {
				if !yield(rdb.Field{Name: b, Value: list[n-1-i]}) {
					return
				}
			}
		})
		v.command = []string{"HGETALL", "k"}
		for i, b := range list {
			add(b)
			add(list[n-1-i])
		}
	case rdb.Stream:
		v.payload, v.words = randomStream(r, list)
		v.command = []string{"XRANGE", "k", "-", "+"}
	}
	return v
}

// randomStream returns a stream with an entry for each text, a group and pending entries.
func randomStream(r *rand.Rand, list [][]byte) (payload []byte, words []string) {
	var entries []rdb.StreamEntry
	id := rdb.StreamID{Time: 1000}
	for i, b := range list {
		if r.IntN(3) == 0 {
			id = rdb.StreamID{Time: id.Time + uint64(r.IntN(1000)) + 1, Number: uint64(r.IntN(3))}
		} else {
			id.Number++
		}
		e := rdb.StreamEntry{ID: id, Fields: [][]byte{[]byte("field"), b}}
		if i%5 == 4 {
			e.Fields = append(e.Fields, b, list[0])
		}
		entries = append(entries, e)
		words = append(words, fmt.Sprintf("%d-%d", id.Time, id.Number))
		for _, f := range e.Fields {
			words = append(words, string(f))
		}
	}
	group := rdb.Group{Name: []byte("group"), Last: id, Read: int64(len(list)), Consumers: []rdb.Consumer{
		{Name: []byte("one"), Seen: 1_700_000_000_000, Active: 1_700_000_000_000}, {Name: []byte("two"), Seen: 1_700_000_000_001, Active: 1_700_000_000_001},
	}}
	for i, e := range entries {
		if i%3 == 0 {
			group.Pending = append(group.Pending, rdb.Pending{ID: e.ID, Consumer: i % 2, Delivered: 1_700_000_000_000 + int64(i), Deliveries: uint64(i + 1)})
		}
	}
	s := &rdb.StreamInfo{Last: id, Deleted: rdb.StreamID{Time: 5}, Added: uint64(len(list) + 1), Groups: []rdb.Group{group}}
	return rdb.AppendStream(nil, s, slices.Values(entries)), words
}

// flat appends the texts of a reply in order.
func flat(words []string, v resp.Value) []string {
	if len(v.Elems) == 0 && v.Kind != '*' {
		return append(words, string(v.Text))
	}
	for _, e := range v.Elems {
		words = flat(words, e)
	}
	return words
}

// Values of every type move to Redis and back: Redis accepts the payloads and has the same data, and its own
// payloads can be read again.
func TestPayloadsGoToRedisAndBack(t *testing.T) {
	redis := newTestRedis(t)
	do(t, redis, "HELLO", "2")
	do(t, redis, "CONFIG", "SET", "sanitize-dump-payload", "yes")
	r := rand.New(rand.NewPCG(*seed, 2))
	for kind := rdb.String; kind <= rdb.Stream; kind++ {
		for _, n := range []int{1, 1, 1, 2, 7, 100, 128, 129, 513, 3000} {
			v := randomValue(r, kind, n)
			if reply := do(t, redis, "RESTORE", "k", "0", string(v.payload), "REPLACE"); string(reply) != "+OK\r\n" {
				t.Fatalf("kind %d with %d elements: %q", kind, n, reply)
			}
			reply, _, err := resp.Parse(do(t, redis, v.command...))
			if err != nil {
				t.Fatal(err)
			}
			got := flat(nil, reply)
			switch kind {
			case rdb.Set:
				slices.Sort(got)
			case rdb.Hash:
				got, v.words = sortPairs(got), sortPairs(v.words)
			}
			if !slices.Equal(got, v.words) {
				t.Fatalf("kind %d with %d elements:\nredis: %.2000q\nquord: %.2000q", kind, n, got, v.words)
			}
			dumped, _, err := resp.BulkAt(do(t, redis, "DUMP", "k"))
			if err != nil {
				t.Fatal(err)
			}
			if want, got := summary(t, v.payload), summary(t, dumped); want != got {
				t.Fatalf("kind %d with %d elements comes back as another value:\n%.2000s\ninstead of\n%.2000s", kind, n, got, want)
			}
		}
	}
}

// sortPairs sorts a list of names and values by name.
func sortPairs(words []string) []string {
	var pairs []string
	for pair := range slices.Chunk(words, 2) {
		pairs = append(pairs, strconv.Quote(pair[0])+strconv.Quote(pair[1]))
	}
	slices.Sort(pairs)
	return pairs
}

// summary returns the whole value of a payload as text.
func summary(t *testing.T, payload []byte) string {
	t.Helper()
	v, err := rdb.Parse(payload, 1<<26)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	switch v.Kind {
	case rdb.String:
		add("%q", v.Text())
	case rdb.List, rdb.Set:
		for b := range v.Elements() {
			add("%q", b)
		}
	case rdb.SortedSet:
		for b, score := range v.Members() {
			add("%q %v", b, score)
		}
	case rdb.Hash:
		for f := range v.Fields() {
			add("%q %q %d", f.Name, f.Value, f.ExpireAt)
		}
	case rdb.Stream:
		for e := range v.Entries() {
			add("%v %q", e.ID, bytes.Join(e.Fields, []byte(" ")))
		}
		add("%+v", v.Stream())
	}
	if v.Kind != rdb.List {
		slices.Sort(lines)
	}
	return strings.Join(lines, "\n")
}
