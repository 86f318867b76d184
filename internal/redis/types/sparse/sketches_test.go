package sparse_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/murmur"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/sketch"
)

func evaluate(v eval.View, line string, more ...[]byte) []byte {
	args := append(bytes.Fields([]byte(line)), more...)
	return command.Evaluate(v, command.Resolve(args), args, nil)
}

// do executes the words of a line, followed by further arguments. The command must succeed.
func do(t *testing.T, v eval.View, line string, more ...[]byte) resp.Value {
	t.Helper()
	reply, _, err := resp.Parse(evaluate(v, line, more...))
	if err = errors.Join(err, reply.Err()); err != nil {
		t.Fatalf("%.80s: %v", line, err)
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

func number(v resp.Value) int {
	n, _ := v.Int() // any other reply counts as 0
	return int(n)
}

func total(array resp.Value) (n int) {
	for _, e := range array.Elems {
		n += number(e)
	}
	return n
}

// skewed returns a stream in which the item with the number i occurs most/(i+1) times.
func skewed(most int) (distinct, stream [][]byte) {
	distinct = items("item:", most)
	for i, item := range distinct {
		stream = append(stream, slices.Repeat([][]byte{item}, most/(i+1))...)
	}
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(stream), func(i, j int) { stream[i], stream[j] = stream[j], stream[i] })
	return distinct, stream
}

// A cuckoo filter misses no item, also after it has grown and others were deleted. Each layer adds at most its rate of false positives.
func TestErrorsOfCuckooFilters(t *testing.T) {
	const added, tried = 6000, 40_000
	in, out := items("in:", added), items("out:", tried)
	for _, options := range []string{"8192", "8192 bucketsize 1", "6144 bucketsize 3 maxiterations 500", "1024", "16 expansion 4"} {
		v := &memview.View{}
		do(t, v, "cf.reserve f "+options)
		if n := total(do(t, v, "cf.insert f items", in...)); n != added {
			t.Fatalf("%s: the replies add up to %d", options, n)
		}
		info := do(t, v, "cf.info f").Elems
		got, bound := float64(total(do(t, v, "cf.mexists f", out...)))/tried, float64(2*number(info[5])*number(info[11]))/255
		t.Logf("%s: %.4f of %.4f in %d layers", options, got, bound, number(info[5]))
		if got > bound || got < bound/4 {
			t.Errorf("%s: the rate of false positives is %.4f, and its bound %.4f", options, got, bound)
		}
		for _, item := range in {
			if number(do(t, v, "cf.del f", item)) != 1 {
				t.Fatalf("%s: %s is missing", options, item)
			}
		}
		if n := total(do(t, v, "cf.mexists f", in...)); n != 0 {
			t.Errorf("%s: %d deleted items are left", options, n)
		}
	}
}

// An item that finds a filter full pushes no other one out.
func TestAFullCuckooFilterKeepsItsItems(t *testing.T) {
	v, all := &memview.View{}, items("", 1000)
	do(t, v, "cf.reserve f 256 expansion 0")
	kept := 0
	for i, reply := range do(t, v, "cf.insert f items", all...).Elems {
		if number(reply) == 1 {
			kept++
			if number(do(t, v, "cf.del f", all[i])) != 1 {
				t.Errorf("%s is missing", all[i])
			}
		}
	}
	if kept < 240 || kept > 256 {
		t.Errorf("the filter has taken %d items", kept)
	}
}

// An export reads the chunks at different times. A fingerprint that could move from one to another might be in neither.
func TestBothBucketsOfAnItemAreInOneChunk(t *testing.T) {
	for _, item := range items("", 8) {
		v := &memview.View{}
		do(t, v, "cf.reserve f 3000000 bucketsize 3")
		do(t, v, "cf.insert f items", slices.Repeat([][]byte{item}, 6)...)
		var used []int
		for c := do(t, v, "cf.scandump f 1").Elems; number(c[0]) > 0; c = do(t, v, "cf.scandump f", c[0].Text).Elems {
			used = append(used, len(c[1].Text)-bytes.Count(c[1].Text, []byte{0}))
		}
		if slices.Sort(used); !slices.Equal(used, []int{0, 0, 0, 6}) {
			t.Errorf("the chunks have %v fingerprints of %s", used, item)
		}
	}
}

// An estimate is never too low, and exceeds the chosen error at most with the chosen probability. A merge equals one sketch of all items.
func TestErrorsOfCountMinSketches(t *testing.T) {
	const most = 3000
	distinct, stream := skewed(most)
	var pairs [][]byte
	for _, item := range stream {
		pairs = append(pairs, item, []byte("1"))
	}
	for _, c := range []struct{ share, probability float64 }{{0.01, 0.5}, {0.002, 0.1}, {0.001, 0.001}} {
		v := &memview.View{}
		for key, some := range map[string][][]byte{"all": pairs, "a": pairs[:1000], "b": pairs[1000:]} {
			do(t, v, fmt.Sprintln("cms.initbyprob", key, c.share, c.probability))
			do(t, v, "cms.incrby "+key, some...)
		}
		beyond := 0
		for i, estimate := range do(t, v, "cms.query all", distinct...).Elems {
			switch surplus := number(estimate) - most/(i+1); {
			case surplus < 0:
				t.Fatalf("%v: %s is counted %d times too few", c, distinct[i], -surplus)
			case float64(surplus) > c.share*float64(len(stream)):
				beyond++
			}
		}
		if float64(beyond) > c.probability*most {
			t.Errorf("%v: %d of %d estimates are beyond the error", c, beyond, most)
		}
		do(t, v, "cms.merge a 3 b a b weights -2 1 3")
		if !bytes.Equal(evaluate(v, "dump a"), evaluate(v, "dump all")) {
			t.Errorf("%v: the merge differs", c)
		}
	}
}

// A list finds the most frequent items in their order, with nearly their counts. No estimate is too high.
func TestErrorsOfTopKLists(t *testing.T) {
	const most, k = 3000, 20
	distinct, stream := skewed(most)
	v := &memview.View{}
	do(t, v, fmt.Sprint("topk.reserve l ", k, " 200 5 0.9"))
	do(t, v, "topk.add l", stream...)
	listed := do(t, v, "topk.list l withcount").Elems
	for i := range k {
		if name, n, want := listed[2*i].Text, number(listed[2*i+1]), most/(i+1); !bytes.Equal(name, distinct[i]) || n > want || n < want*97/100 {
			t.Errorf("place %d has %s with %d, want %d", i, name, n, want)
		}
	}
	for i, estimate := range do(t, v, "topk.count l", distinct...).Elems {
		if number(estimate) > most/(i+1) {
			t.Errorf("%s is counted %d times", distinct[i], number(estimate))
		}
	}
}

// An increment wears a bucket down like as many single additions. With the decay 1/2, a count of 4 takes 16+8+4+2 tries on average.
func TestAnIncrementIsLikeAdditions(t *testing.T) {
	const buckets, tries = 300, 400
	for _, line := range []string{fmt.Sprint("topk.incrby l new ", tries), "topk.add l" + strings.Repeat(" new", tries)} {
		v := &memview.View{}
		do(t, v, fmt.Sprint("topk.reserve l 1 1 ", buckets, " 0.5"))
		do(t, v, "topk.incrby l old 4")
		do(t, v, line)
		used := 0
		for bucket := range slices.Chunk(do(t, v, "topk.scandump l 1").Elems[1].Text, sketch.BucketBytes) {
			used += tries + 1 - int(binary.LittleEndian.Uint32(bucket[4:]))
		}
		if used < 27*buckets || used > 33*buckets {
			t.Errorf("%.20s: %d tries on average", line, used/buckets)
		}
	}
}

// Names of any length stay whole while others come and go, and their gaps do not add up.
func TestNamesOfATopKList(t *testing.T) {
	const k = 5
	v, chance := &memview.View{}, rand.New(rand.NewPCG(1, 2))
	do(t, v, fmt.Sprint("topk.reserve l ", k, " 100000 3 0.9"))
	names := make([]string, k) // of the free entries
	for i := range 2000 {
		names = append(names, strings.Repeat(fmt.Sprint(i, ":"), 1+chance.IntN(200)))
		if got := do(t, v, fmt.Sprintln("topk.incrby l", names[i+k], i+1)).Elems[0].Text; string(got) != names[i] {
			t.Fatalf("%.20s is expelled, want %.20s", got, names[i])
		}
	}
	if n := len(do(t, v, "topk.scandump l 2400001").Elems[1].Text); n == 0 || n > 2*k*1010 {
		t.Errorf("the list takes %d bytes", n)
	}
	before := evaluate(v, "dump l")
	reply := evaluate(v, "topk.incrby l a 9000", make([]byte, sketch.MaxNames), []byte("9000"))
	if !bytes.Contains(reply, []byte("at most 4194304 bytes")) || !bytes.Equal(evaluate(v, "dump l"), before) {
		t.Errorf("a name beyond the limit: %.80q", reply)
	}
}

// filled returns a view with a key of each kind, named like the prefix of its commands.
func filled(t *testing.T) eval.View {
	v := &memview.View{}
	do(t, v, "cf.insert cf capacity 64 items", items("", 300)...)
	do(t, v, "cms.initbyprob cms 0.013 0.03")
	do(t, v, "cms.incrby cms", items("", 300)...)
	do(t, v, "topk.reserve topk 7")
	do(t, v, "topk.incrby topk", items("", 300)...)
	return v
}

// The hashes and the random choices are part of the format. With others, replicas would diverge, and stored filters would lose their items.
func TestBytesAreTheSameEverywhere(t *testing.T) {
	v := filled(t)
	for key, want := range map[string]uint64{"cf": 0xf46dbb61b21dc031, "cms": 0x6dfcf87e90ddc0a3, "topk": 0xe48f078ca7f33909} {
		if got := murmur.Hash(evaluate(v, "dump "+key), 0); got != want {
			t.Errorf("%s has the hash %#x", key, got)
		}
	}
}

// Chunks and payloads give equal copies. An older format refuses the payloads, and no format takes one with the type of Redis.
func TestCopies(t *testing.T) {
	for _, key := range []string{"cf", "cms", "topk"} {
		v, scan := filled(t), key+".scandump "+key
		for c := do(t, v, scan+" 0").Elems; number(c[0]) > 0; c = do(t, v, scan, c[0].Text).Elems {
			do(t, v, key+".loadchunk loaded", c[0].Text, c[1].Text)
		}
		payload := do(t, v, "dump loaded").Text
		do(t, v, "restore restored 0", payload)
		if !bytes.Equal(evaluate(v, "dump restored"), evaluate(v, "dump "+key)) {
			t.Errorf("the copy of %s differs", key)
		}
		ofRedis := rdb.BeginModule(nil, string(do(t, v, "type "+key).Text), 1)
		ofRedis.Unsigned(1)
		for f, payload := range map[format.Number][]byte{format.Sketches.Since - 1: payload, format.Newest: ofRedis.End()} {
			if got := string(evaluate(&memview.View{Rules: f}, "restore k 0", payload)); got != "-"+eval.ErrPayload+"\r\n" {
				t.Errorf("%s in format %d: %q", key, f, got)
			}
		}
	}
}

// An item reads and stores only its own pieces, however large the sketch is.
func TestAnItemCostsItsPieces(t *testing.T) {
	for _, c := range []struct {
		create, add string
		pieces      int
	}{{"cf.reserve k 1000000000", "cf.add k a", 1}, {"cms.initbydim k 100000000 5", "cms.incrby k a 1", 5}, {"topk.reserve k 10 64000000 5 0.9", "topk.add k a", 6}} {
		v := &memview.View{}
		do(t, v, c.create)
		do(t, v, c.add)
		v.Reads = 0
		do(t, v, c.add)
		r, _ := v.Get([]byte("k")) // do has created it
		if int(collection.Len(&r)) != c.pieces || v.Reads > 2*c.pieces || collection.ElementBytes(&r) < 1<<30 {
			t.Errorf("%s stores %d pieces with %d reads, and counts %d bytes", c.add, collection.Len(&r), v.Reads, collection.ElementBytes(&r))
		}
	}
}

// A short command cannot occupy a replica for long, and has no effect if it would.
func TestProbesAreBounded(t *testing.T) {
	short.Skip(t, short.Size)
	for create, line := range map[string]string{
		"cf.reserve k 4 expansion 0 maxiterations 65535": "cf.insert k items", "cms.initbydim k 1 1100": "cms.incrby k", "topk.reserve k 1 1 1100 1": "topk.incrby k",
	} {
		v := &memview.View{}
		do(t, v, create)
		before, reply := evaluate(v, "dump k"), evaluate(v, line, items("", 20_000)...)
		if !bytes.HasPrefix(reply, []byte("-ERR the items need more than")) || !bytes.Equal(evaluate(v, "dump k"), before) {
			t.Errorf("%s: %.80q", line, reply)
		}
	}
}

// Clients can load any header and any bytes. No command may crash on them, or store a header that it cannot read.
func FuzzLoadedSketches(f *testing.F) {
	f.Fuzz(func(t *testing.T, header, data []byte, offset uint16) {
		for prefix, lines := range map[string][]string{
			"cf":   {"insert k items a a a a a b", "del k a", "count k a"},
			"cms":  {"incrby k a 9223372036854775807", "merge k 2 k k weights 2 -1", "query k a"},
			"topk": {"incrby k a 100 an-item-with-a-longer-name 1000", "query k a", "list k withcount"},
		} {
			v := &memview.View{}
			payload := rdb.BeginModule(nil, map[string]string{"cf": rdb.CuckooType, "cms": rdb.CountMinType, "topk": rdb.TopKType}[prefix], 1)
			payload.Text(header)
			payload.Text(data)
			evaluate(v, "restore restored 0", payload.End())
			if evaluate(v, prefix+".loadchunk k 1", header)[0] == '-' {
				continue
			}
			evaluate(v, fmt.Sprint(prefix, ".loadchunk k ", 1+int(offset)+len(data)), data)
			for _, line := range lines {
				evaluate(v, prefix+"."+line)
			}
			do(t, v, prefix+".info k")
		}
	})
}
