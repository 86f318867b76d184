package differential

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/pipeline"
	"github.com/quorddb/quord/test/breadth"
	"github.com/quorddb/quord/test/cluster"
)

var moreSizes = flag.String("sizes", "", "further sizes: `drawn` compares a share of the operations at each, by -seed, in minutes; `all` takes an hour")

// drawnSize is a size at which another path begins. With -sizes drawn, one in oneIn operations is compared.
type drawnSize struct {
	elements, bytes, oneIn int
}

// sizes begins with the one that every run compares.
var sizes = []drawnSize{
	{2, eval.LongValue, 1},          // a value is lent; a string has pieces
	{129, 0, 1},                     // a collection leaves its record
	{4097, 0, 4},                    // the coordinator fetches a collection in several pages
	{1<<16 + 1, 0, 48},              // a read takes a slower class; an entry ends early
	{6, 4<<10 + 1, 2},               // an element leaves its record; a stored result is long
	{6, pipeline.LongReply + 1, 2},  // a reply counts against the memory of replies
	{2, eval.LongValue - 1, 2},      // the longest value that is copied
	{2, 256<<10 + 1, 4},             // a reply is written in chunks; requests are not merged
	{2, command.MaxFetched + 1, 12}, // a run has one command; a message takes a lane of its own
	{2, wire.FrameSize + 1, 32},     // a message has several frames; two values end an entry
}

// Every data command answers as in Redis at every size, however a client sends it and whichever node it asks. Commands of modules are
// compared with a node that is alone.
func TestSizesInEveryContext(t *testing.T) {
	short.Skip(t, short.Program)
	s := startSized(t)
	chosen := map[string][]drawnSize{"": sizes[:1], "drawn": sizes[1:], "all": sizes}[*moreSizes]
	if chosen == nil {
		t.Fatalf("-sizes is %q, want drawn or all", *moreSizes)
	}
	seen, random := map[string]bool{}, rand.New(rand.NewPCG(*seed, 0))
	for _, size := range chosen {
		for _, p := range s.places {
			t.Run(fmt.Sprintf("%d elements of %d bytes/%s", size.elements, size.bytes, p.name), func(t *testing.T) {
				c := sizedComparison{t: t, place: p, node: dialNode(t, p.addr), references: s.references, filled: map[*Redis]*breadth.Command{}}
				for _, r := range append(slices.Clone(s.references), c.node) {
					do(t, r, "FLUSHALL")
					do(t, r, "CONFIG", "SET", "maxmemory-policy", "noeviction")
					do(t, r, "SET", p.keys[3], "other")
				}
				for o := range breadth.Operations(breadth.Size{Elements: size.elements, Bytes: size.bytes}, [3]string(p.keys)) {
					if id := p.name + o.Template; !seen[id] && (*moreSizes == "all" || random.IntN(size.oneIn) == 0) {
						seen[id] = true
						c.compare(o)
					}
				}
			})
		}
	}
}

// sizedPlace is a node with four keys: those of an operation, and another one.
type sizedPlace struct {
	name, addr string
	keys       []string
}

type sizedServers struct {
	places []sizedPlace
	// references are Redis 8, Valkey, and a node that is alone.
	references []*Redis
}

func startSized(t *testing.T) (s sizedServers) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	patient := []string{"--request-timeout", "1m"} // for tens of megabytes on a busy machine
	s.references = []*Redis{newTestRedis8(t), newTestValkey(t)}
	for _, r := range s.references {
		must(t, r, "CONFIG SET proto-max-bulk-len 32mb")
	}
	s.references = append(s.references, dialNode(t, startCluster(ctx, t, cluster.Config{Nodes: 1, Flags: patient}).Nodes[0].Addr))
	c := startCluster(ctx, t, cluster.Config{Nodes: 3, Tablets: 8, Flags: patient})
	if _, err := c.WaitHealthy(ctx, c.Nodes[0], func(s admin.Status) bool { return s.Tablets.Moving == 0 }); err != nil {
		t.Fatal(err)
	}
	for _, r := range append(slices.Clone(s.references), dialNode(t, c.Nodes[0].Addr)) {
		do(t, r, "FUNCTION", "LOAD", contextLibrary)
	}
	var (
		apart   []string
		tablets []int
		leader  string
	)
	for i := 0; len(apart) < 4; i++ {
		l, err := c.Lookup(ctx, c.Nodes[0], fmt.Sprint("key", i))
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(tablets, l.Tablet) {
			apart, tablets, leader = append(apart, l.Key), append(tablets, l.Tablet), l.Leader.Addr
		}
	}
	var together []string
	for i := range 4 {
		together = append(together, fmt.Sprintf("{%s}%d", apart[3], i))
	}
	other := c.Nodes[slices.IndexFunc(c.Nodes, func(n *cluster.Node) bool { return n.Addr != leader })].Addr
	s.places = []sizedPlace{{"at the leader", leader, together}, {"through another node", other, together}, {"across tablets", other, apart}}
	return s
}

// sizedComparison compares operations in one place.
type sizedComparison struct {
	t          *testing.T
	place      sizedPlace
	node       *Redis
	references []*Redis
	filled     map[*Redis]*breadth.Command // the first command of the Fill whose data is unchanged in a server
	count      int
}

// compare sends an operation in each context, and then compares the data.
func (c *sizedComparison) compare(o breadth.Operation) {
	t := c.t
	reference := c.referenceFor(slices.Concat(o.Fill[1:2], o.Prepare, o.Commands(nil)))
	var prepared []byte
	for _, r := range []*Redis{c.node, reference} {
		do(t, r, "HELLO", "3")
		if c.filled[r] != &o.Fill[0] {
			c.mustRun(r, o.Fill)
			c.filled[r] = &o.Fill[0]
		}
		if o.Prepare != nil {
			replies := c.mustRun(r, o.Prepare)
			prepared, _, _ = resp.BulkAt(replies[len(replies)-1]) // nil if it is no string, and then it is not used
		}
	}
	operation := o.Commands(prepared)
	c.count++
	for i, way := range commandContexts {
		if !way.takes(operation) {
			continue
		}
		protocol := strconv.Itoa(2 + (c.count+i)%2)
		do(t, c.node, "HELLO", protocol)
		do(t, reference, "HELLO", protocol)
		commands := way.surround(operation, c.place.keys[3])
		want, got := way.send(t, reference, c.place.keys, commands), way.send(t, c.node, c.place.keys, commands)
		c.wantSame(fmt.Sprintf("%s, %s in RESP%s", o.Name, way.name, protocol), commands, want, got)
	}
	if slices.ContainsFunc(slices.Concat(o.Prepare, operation), func(args breadth.Command) bool { return command.Resolve(args).IsWrite() }) {
		clear(c.filled)
		if !slices.ContainsFunc(operation, changesAtRandom) {
			c.compareData(o.Name, reference)
		}
	}
	for _, r := range []*Redis{c.node, reference} {
		do(t, r, "SET", c.place.keys[3], "other")
	}
}

// referenceFor returns the first server that knows all commands. Quord and Valkey print places as Redis 7 does.
func (c *sizedComparison) referenceFor(commands []breadth.Command) *Redis {
	return c.references[slices.IndexFunc(c.references, func(r *Redis) bool {
		return !slices.ContainsFunc(commands, func(args breadth.Command) bool {
			return r == c.references[0] && command.Resolve(args).Group == "geo" || !bytes.HasPrefix(do(c.t, r, "COMMAND", "INFO", string(args[0])), []byte("*1\r\n*"))
		})
	})]
}

func (c *sizedComparison) mustRun(r *Redis, commands []breadth.Command) [][]byte {
	replies := exchange(c.t, r, commands...)
	for i, reply := range replies {
		if reply[0] == '-' {
			c.t.Fatalf("%s answers %.200s with %s", addrOf(r), gen.Format(commands[i]), shorten(reply))
		}
	}
	return replies
}

// wholeReads has the command that reads all of a key, by its type.
var wholeReads = map[string]string{
	"none": "EXISTS %s", "string": "GET %s", "list": "LRANGE %s 0 -1", "set": "SMEMBERS %s", "zset": "ZRANGE %s 0 -1 WITHSCORES", "hash": "HGETALL %s",
	"stream": "XRANGE %s - +", "ReJSON-RL": "JSON.GET %s", "MBbloom--": "DUMP %s", "MBbloomCF": "DUMP %s", "CMSk-TYPE": "DUMP %s", "TopK-TYPE": "TOPK.INFO %s",
}

func (c *sizedComparison) compareData(after string, reference *Redis) {
	var commands []breadth.Command
	for _, r := range []*Redis{c.node, reference} {
		do(c.t, r, "HELLO", "3")
	}
	for _, key := range c.place.keys {
		kind := strings.TrimSpace(say(c.t, reference, "TYPE %s", key)[1:])
		commands = append(commands, wordsOf(strings.Fields(fmt.Sprintf(wholeReads[kind], key))...))
	}
	c.wantSame("the data after "+after, commands, exchange(c.t, reference, commands...), exchange(c.t, c.node, commands...))
}

func (c *sizedComparison) wantSame(what string, commands []breadth.Command, want, got [][]byte) {
	random := slices.ContainsFunc(commands, changesAtRandom)
	for i, args := range commands {
		if want[i][0] != got[i][0] || !random && !slices.Contains(ofTheServer, nameOf(args)) && !gen.Same(args, want[i], got[i]) {
			c.t.Errorf("%s:\n%.200s\nwant %s\ngot  %s", what, gen.Format(args), shorten(want[i]), shorten(got[i]))
			return
		}
	}
}

// ofTheServer lists the commands whose replies depend on the storage, the clock or the random numbers of a server. Only their kinds are compared.
var ofTheServer = strings.Fields(`HSCAN SSCAN ZSCAN SCAN RANDOMKEY DBSIZE XINFO|STREAM XINFO|CONSUMERS OBJECT|ENCODING`)

func changesAtRandom(args breadth.Command) bool {
	return nameOf(args) == "SPOP" || nameOf(args) == "XADD" && slices.ContainsFunc(args, func(word []byte) bool { return string(word) == "*" })
}
