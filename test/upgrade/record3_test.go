//go:build record

package upgrade

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	stored "github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/test/cluster"
)

var moving = slot.Keyspace{Prefix: "moving:"}

// addGainsOfFormat3 stores documents, filters, limited keyspaces, a family, history, and the keys that will move.
func addGainsOfFormat3(t *testing.T, c *cluster.Cluster) {
	n := c.Nodes[0]
	w := writer{t, n, 0}
	w.do("acl", "setuser", "tenant", "on", ">secret", "~*", "+@json", "+@bloom", "db=0,4")
	quord(t, c, n, "set", "pipelines", "independent")
	quord(t, c, n, "keyspace", "set", "cache:", "--maxmemory", "10MiB", "--maxmemory-policy", "allkeys-lru")
	quord(t, c, n, "keyspace", "set", "--db", "2", "--maxmemory", "20MiB")
	w.do("quord.attempt", "begin", "import")
	w.newTypes("", 3, 600)
	w.newTypes("cache:", 3)
	w.newTypes(moving.Prefix, 150)
	w.allTypes(moving.Prefix, 150)
	mset := []any{"mset"}
	for i, key := range crowd() {
		mset = append(mset, key, i)
	}
	writer{t, n, crowdDatabase}.do(mset...)

	client := connect(t, n, 0)
	eventually(t, "learning a family", func() error {
		for i := range 6 {
			keys := []string{"queue:mail:id", fmt.Sprint("queue:mail:", i)}
			must(t, client.Eval(t.Context(), "return redis.call('set', KEYS[2], redis.call('incr', KEYS[1]))", keys).Err())
		}
		s, err := c.Status(t.Context(), n)
		if err == nil && (s.Families == nil || s.Families.Learned == 0 || s.Move != nil) {
			err = fmt.Errorf("the families are %+v", s.Families)
		}
		return err
	})

	quord(t, c, n, "set", "history", historyTime.String())
	before := time.Now().Unix()
	w.do("hset", cursorKey, "cursor", firstCursor(t, n), "time", before)
}

// newTypes writes a document and a filter for each number of elements, and a stream with the state that format 3 has added.
func (w writer) newTypes(prefix string, lengths ...int) {
	for _, length := range lengths {
		document := `{"numbers":[12345678901234567890,-1,0.1,1e300],"text":"\u00e4\n","empty":{},"none":null`
		filter := []any{"bf.insert", fmt.Sprint(prefix, "filter:", length), "capacity", 50, "items"}
		for i := range length {
			document += fmt.Sprintf(`,"e%d":[%[1]d,{"a":true}]`, i)
			filter = append(filter, fmt.Sprint("e", i))
		}
		w.do("json.set", fmt.Sprint(prefix, "json:", length), "$", document+"}")
		w.do(filter...)
	}
	w.do("bf.insert", prefix+"filter:wide", "capacity", 100_000, "nonscaling", "items", "e1")
	w.do("pexpireat", prefix+"filter:wide", farAway)
	jobs := prefix + "jobs"
	w.do("xadd", jobs, "1-1", "f", "v")
	w.do("xadd", jobs, "idmp", "producer", "message", "*", "f", "v")
	w.do("xgroup", "create", jobs, "g", 0)
	w.do("xreadgroup", "group", "g", "c", "streams", jobs, ">")
	w.do("xnack", jobs, "g", "fail", "ids", 1, "1-1")
}

// beginMove returns when the first keys of the crowd have arrived in their new tablet.
func beginMove(t *testing.T, n *cluster.Node) {
	ctx, c := step(t, "beginning the move"), connect(t, n, 0)
	go c.Do(ctx, "quord.keyspace", "set", "prefix", moving.Prefix, "together") // the kill ends it
	for most := int64(0); most < crowdSize*2/5; {
		ring, err := c.Do(ctx, "quord.ring", "tablets").Slice()
		must(t, err)
		for _, tablet := range field(ring, "tablet_list").([]any) {
			most = max(most, field(tablet.([]any), "keys").(int64))
		}
	}
}

// field returns a value of a map in RESP2.
func field(pairs []any, name string) any {
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i] == name {
			return pairs[i+1]
		}
	}
	return nil
}

// wantMoveUnderWay checks that a stopped node has keys of the crowd in their old slots and in the new one.
func wantMoveUnderWay(t *testing.T, n *cluster.Node) {
	moved := 0
	lower, upper := stored.Range(stored.Head, crowdDatabase, moving.Slot(), moving.Slot())
	must(t, openCopy(t, n).Scan(lower, upper, func(_, _ []byte) bool {
		moved++
		return true
	}))
	t.Logf("%d of %d keys have moved", moved, crowdSize)
	if moved < 100 || moved > crowdSize-100 {
		t.Fatal("the move is not under way; record again")
	}
}

// recordArchive lets the release write a backup, and an archive with changes of each kind.
func recordArchive(t *testing.T, c *cluster.Cluster, r release) {
	binary, err := cluster.Release(r.commit)
	must(t, err)
	n := c.Nodes[0]
	archiveDuring(t, c, binary, r.backup(), func() {
		w := writer{t, n, 0}
		w.do("acl", "setuser", "later", "on", ">secret", "~later:*", "+@read")
		quord(t, c, n, "keyspace", "set", "later:", "--read", "quorum")
		w.do("function", "load", "#!lua name=third\nredis.register_function('three', function() return 3 end)")
		w.allTypes("later:", 150)
		w.newTypes("later:", 3)
		for _, line := range []string{
			"mset later:a 1 later:b 2 later:c 3", "spop set:600 9", "lmove list:600 later:moved left right", "zunionstore later:union 2 zset:600 zset:3",
			"copy filter:600 later:filter", "copy json:600 later:json", "copy stream:600 later:stream", "rename filter:3 later:renamed",
			"json.del json:600 $.e7", "json.numincrby json:3 $.numbers[*] 1", "xtrim stream:600 maxlen 0", "xadd stream:600 * f v",
			"xreadgroup group g c streams stream:600 >", "move hash:3 7", "swapdb 7 8", "incr cart:count",
		} {
			w.line(line)
		}
		if r.format >= 4 {
			changeGainsOfFormat4(w)
		}
		if r.format >= 6 {
			changeGainsOfFormat6(w)
		}
		if r.format >= 7 {
			addGainsOfFormat7(w)
		}
		writer{t, n, 4}.do("flushdb")
		must(t, os.WriteFile(r.laterListing(), []byte(strings.Join(r.everything(t, c, n), "\n")+"\n"), 0o644))
		archiveCatchesUp(t, c) // users and keyspaces are right only to a second
		w.do("del", deletedKey)
		archiveCatchesUp(t, c)
		w.do("set", lastKey, lastKey)
	})
}
