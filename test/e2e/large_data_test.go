package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/parts"
)

// largeData is a set of long values and large collections of every type. The same calls write the same keys, but for SPOP and the times of
// deliveries. readData compares them.
type largeData struct {
	// prefix begins the name of each key.
	prefix string
	// elements is the length of each large collection, and members that of one set with short members.
	elements, members int
	// longest is the length of the longest string, and longElement that of the longest element of each collection.
	longest, longElement int
}

const (
	// partElements is the most elements that a part of a backup holds.
	partElements = parts.Size / parts.Overhead
	// packedElements is the most elements that a collection keeps in the record of its key.
	packedElements = 128
	// entryBytes ends a log entry, a reply of the feed, and a file of an archive.
	entryBytes = 8 << 20
	// farExpiry is in the year 2100.
	farExpiry = 4_102_444_800_000
)

// quickData has collections of several parts that exceed a MiB, from which RENAME is recorded as it is. One log entry cannot store its members.
var quickData = largeData{prefix: "large:", elements: 3 * partElements, members: 150_000, longest: entryBytes + 1, longElement: parts.Size + 1}

// command returns the words of a text, and further ones. In the text, @ stands for the prefix.
func (d largeData) command(text string, more ...any) (words []any) {
	for word := range strings.FieldsSeq(text) {
		words = append(words, strings.ReplaceAll(word, "@", d.prefix))
	}
	return append(words, more...)
}

// batches returns commands that each add the words of up to a thousand numbers to a text, for the numbers below n.
func (d largeData) batches(text string, n int, words func(i int) []any) (all [][]any) {
	for i := range n {
		if i%1000 == 0 {
			all = append(all, d.command(text))
		}
		all[len(all)-1] = append(all[len(all)-1], words(i)...)
	}
	return all
}

func largeElement(i int) string {
	return fmt.Sprintf("%07d\r\n\x00\xff%s", i, strings.Repeat("x", 40+i%90))
}

func oneElement(i int) []any { return []any{largeElement(i)} }

// collections returns the commands that create one collection of each type. The name of each key ends with a suffix.
func (d largeData) collections(suffix string, n int, element func(i int) string) [][]any {
	alone := func(i int) []any { return []any{element(i)} }
	all := slices.Concat(
		d.batches("RPUSH @list"+suffix, n, alone),
		d.batches("SADD @set"+suffix, n, alone),
		d.batches("ZADD @zset"+suffix, n, func(i int) []any { return []any{float64(i%1000) / 7, element(i)} }),
		d.batches("HSET @hash"+suffix, n, func(i int) []any { return []any{i, element(i)} }),
	)
	for i := range n {
		all = append(all, d.command("XADD @stream"+suffix, fmt.Sprint(i+1, "-1"), "field", element(i)))
	}
	return all
}

// fill creates the keys.
func (d largeData) fill(ctx context.Context, t *testing.T, db *redis.Client) {
	t.Helper()
	all := d.collections("", d.elements, largeElement)
	for _, n := range []int{packedElements, packedElements + 1} {
		all = append(all, d.collections(fmt.Sprint(":", n), n, func(i int) string { return fmt.Sprint(i) })...)
	}
	lengths := []int{0, longstring.PieceSize + 1, longstring.Long - 1, longstring.Long, d.longElement, 1}
	all = append(all, d.collections(":long", len(lengths), func(i int) string { return string(randomBytes(uint64(i), lengths[i])) })...)
	for _, n := range []int{longstring.Long - 1, longstring.Long, parts.StringSize, parts.StringSize + 1} {
		all = append(all, d.command(fmt.Sprint("SET @string:", n), randomBytes(uint64(n), n), "PXAT", farExpiry+n))
	}
	for i := range 100 {
		all = append(all, d.command("SETBIT @bitmap", 8*longstring.MaxPlain/99*i+i, 1))
	}
	for i := range partElements + 1 {
		all = append(all, d.command("HPEXPIREAT @hash", farExpiry+i, "FIELDS", 1, 2*i))
	}
	objects := make([]string, d.elements)
	for i := range objects {
		objects[i] = fmt.Sprintf(`{"n":%d,"part":%d.25,"text":"é\n%d"}`, i, i, i)
	}
	send(ctx, t, db, all,
		d.batches("SADD @members", d.members, func(i int) []any { return []any{i} }),
		[][]any{
			d.command("SET @string", randomBytes(1, d.longest)),
			d.command("JSON.SET @json $", `{"all":[`+strings.Join(objects, ",")+`],"steps":[]}`),
			d.command("PEXPIREAT @zset", farExpiry),
			d.command("XGROUP CREATE @stream workers 0"),
			d.command("XGROUP CREATE @stream idle $"),
			d.command("XGROUP CREATECONSUMER @stream idle nobody"),
			d.command("XREADGROUP GROUP workers ada COUNT", partElements+1000, "STREAMS", d.prefix+"stream", ">"),
			d.command("XREADGROUP GROUP workers bob COUNT 1000 STREAMS @stream >"),
			d.command("XTRIM @stream MINID 101"), // their pending entries stay
			d.command("BF.RESERVE @bloom 0.01", 100*d.elements),
			d.command("CF.RESERVE @cuckoo", 100*d.elements),
			d.command("CMS.INITBYDIM @counts", 8*d.elements, 4),
			d.command("TOPK.RESERVE @top 1000", 4*d.elements, 4, 0.9),
		},
		d.sketches(0, d.elements/2),
	)
}

// sketches returns the commands that add some items to each sketch.
func (d largeData) sketches(first, n int) [][]any {
	item := func(i int) []any { return []any{first + i} }
	return slices.Concat(
		d.batches("BF.MADD @bloom", n, item),
		d.batches("CF.INSERT @cuckoo ITEMS", n, item),
		d.batches("CMS.INCRBY @counts", n, func(i int) []any { return []any{first + i, 1 + i%5} }),
		d.batches("TOPK.ADD @top", n, func(i int) []any { return []any{first + i%3000} }),
		d.batches("PFADD @distinct", n, item),
	)
}

// change sends costly commands to the keys of fill. round counts its calls from 1.
func (d largeData) change(ctx context.Context, t *testing.T, db *redis.Client, round int) {
	t.Helper()
	const script = "for i = 1, ARGV[1] do redis.call('HSET', KEYS[1], i, redis.call('LPOP', KEYS[2])) end return 0"
	var searches [][]any // each reads the whole list
	for i := range 40 {
		searches = append(searches, d.command("LINSERT @list BEFORE", largeElement(d.elements-i-1), "gone"), d.command("LREM @list 0 gone"))
	}
	some := partElements + 1
	send(ctx, t, db, searches,
		d.batches("SADD @members", d.members/3, func(i int) []any { return []any{-round*d.members + i} }),
		d.batches("SREM @set", 1500, func(i int) []any { return oneElement(7*i + round) }),
		d.sketches(round*d.elements, 1000),
		[][]any{
			d.command("SPOP @members", some),
			d.command("SORT @list ALPHA DESC STORE @{sorted}"),
			d.command("RENAME @{sorted} @{sorted}:renamed"),
			d.command("LMOVEM @{sorted}:renamed @{sorted}:moved LEFT RIGHT COUNT", some, "BULK"),
			d.command("EVAL", script, 2, d.prefix+"{sorted}:hash", d.prefix+"{sorted}:moved", some-1),
			d.command("SUNIONSTORE @union @set @set:long"),
			d.command("ZINTERSTORE @inter 2 @zset @union"),
			d.command("RENAME @inter @renamed"),
			d.command("ZREMRANGEBYRANK @renamed 100", some),
			d.command("DEL @union"),
			d.command("COPY @hash @hash DB 1 REPLACE"),
			d.command("COPY @stream @stream DB 1 REPLACE"),
			d.command("COPY @bloom @bloom DB 1 REPLACE"),
			d.command("COPY @bitmap @bitmap DB 1 REPLACE"),
			d.command("XAUTOCLAIM @stream workers", fmt.Sprint("heir", round), 0, 1000*round, "COUNT", 1500, "JUSTID"),
			d.command("XREADGROUP GROUP workers ada COUNT 1500 STREAMS @stream >"),
			d.command("XDEL @stream", fmt.Sprint(200+round, "-1")),
			d.command("XACK @stream workers", fmt.Sprint(300+round, "-1")),
			d.command("BITOP XOR @bits", fmt.Sprint(d.prefix, "string:", parts.StringSize+1), fmt.Sprint(d.prefix, "string:", longstring.Long)),
			d.command("SETRANGE @string", parts.StringSize-round, randomBytes(uint64(round), longstring.Long)),
			d.command("APPEND", fmt.Sprint(d.prefix, "string:", longstring.Long-1), round),
			d.command("LSET @list:long 1", randomBytes(uint64(round), d.longElement)),
			d.command("JSON.NUMINCRBY @json", fmt.Sprintf("$.all[:%d].part", some), 0.1),
		},
	)
}

// step is the nth of a sequence of transactions on the keys of fill. A copy of one moment has the first ones, and the key "step" counts them.
func (d largeData) step(ctx context.Context, db *redis.Client, n int) error {
	queue := func(p redis.Pipeliner) error {
		for _, command := range [][]any{
			d.command("INCR @step"),
			d.command("RPUSH @list", n),
			d.command("LPOP @list"),
			d.command("SADD @set", n),
			d.command("ZINCRBY @zset 0.5", largeElement(n*997%d.elements)),
			d.command("HSET @hash", n*997%d.elements, n),
			d.command("XADD @stream", fmt.Sprint(d.elements+n, "-1"), "step", n),
			d.command("SETRANGE @string", n*99_991%(d.longest-10), n),
			d.command("BF.ADD @bloom", -n),
		} {
			p.Do(ctx, command...)
		}
		return nil
	}
	unlessDone := func(tx *redis.Tx) error {
		done, err := tx.Get(ctx, d.prefix+"step").Int()
		if errors.Is(err, redis.Nil) || err == nil && done < n {
			_, err = tx.TxPipelined(ctx, queue)
		}
		return err
	}
	db = db.WithTimeout(2 * time.Minute)
	_, err := db.TxPipelined(ctx, queue)
	for redis.HasErrorPrefix(err, "UNCERTAIN") || redis.HasErrorPrefix(err, "TRYAGAIN") || errors.Is(err, redis.TxFailedErr) { // behind costly commands
		err = db.Watch(ctx, unlessDone, d.prefix+"step")
	}
	return err
}

// steps returns the number of steps that a cluster has.
func (d largeData) steps(ctx context.Context, t *testing.T, db *redis.Client) int {
	t.Helper()
	n, err := db.Get(ctx, d.prefix+"step").Int()
	if !errors.Is(err, redis.Nil) {
		must(t, err)
	}
	return n
}

// keepWriting makes up to ten steps a second until stop is called. It returns after the first one.
func (d largeData) keepWriting(ctx context.Context, t *testing.T, db *redis.Client) (stop func()) {
	t.Helper()
	n := d.steps(ctx, t, db) + 1
	must(t, d.step(ctx, db, n))
	stopped := make(chan struct{})
	var writing sync.WaitGroup
	writing.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); ; {
			select {
			case <-stopped:
				return
			case <-tick:
			}
			n++
			if err := d.step(ctx, db, n); err != nil {
				t.Errorf("step %d: %v", n, err)
				return
			}
		}
	})
	stop = sync.OnceFunc(func() { close(stopped); writing.Wait() })
	t.Cleanup(stop)
	return stop
}

// send executes lists of commands, none of which may fail. Each pipeline has one key, because the coordinator would execute a mixed one as a
// single request, which may take longer than the timeout.
func send(ctx context.Context, t *testing.T, db *redis.Client, lists ...[][]any) {
	t.Helper()
	for rest := slices.Concat(lists...); len(rest) > 0; {
		p, key := db.WithTimeout(2*time.Minute).Pipeline(), rest[0][1]
		for ; len(rest) > 0 && rest[0][1] == key && p.Len() < 500; rest = rest[1:] {
			p.Do(ctx, rest[0]...)
		}
		replies, _ := p.Exec(ctx) // each reply has its error
		for _, reply := range replies {
			if err := reply.Err(); err != nil {
				t.Fatalf("%.60s: %v", fmt.Sprint(reply.Args()[:2]), err)
			}
		}
	}
}
