//go:build record

package upgrade

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// farAway is an expiry in the year 2200, in milliseconds.
const farAway = 7_258_118_400_000

// startRecording starts a release at addresses that no other test uses, because the directories remember them.
func startRecording(t *testing.T, cfg cluster.Config) *cluster.Cluster {
	c := prepare(t, cfg)
	for i, n := range c.Nodes {
		host := fmt.Sprintf("127.0.58.%d:", i+1)
		n.Addr, n.PeerAddr, n.HTTPAddr, n.ClusterAddr = host+"9871", host+"9872", host+"9873", host+"9874"
		if i > 0 {
			n.Join(c.Nodes[0].PeerAddr)
		}
	}
	must(t, c.StartAll(step(t, "starting the release")))
	return c
}

// pack writes the directories to an archive. The window of zstd is long enough to store the same data of three nodes once.
func pack(t *testing.T, c *cluster.Cluster, archive string) {
	args := []string{"-c", "-C", c.Dir, "--owner=0", "--group=0", "--numeric-owner", "--sort=name", "--exclude=BALLAST*"}
	args = append(args, "--format=posix", "--pax-option=delete=atime,delete=ctime") // with the nanoseconds, which a node notes for the files of Redis
	for _, n := range c.Nodes {
		args = append(args, n.Name)
	}
	packed, err := exec.Command("tar", args...).Output()
	must(t, err)
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(16<<20))
	must(t, err)
	must(t, os.WriteFile(archive, z.EncodeAll(packed, nil), 0o644))
}

func TestRecordFormat0(t *testing.T) {
	c := startRecording(t, cluster.Config{Nodes: 1, Tablets: 4, Release: cluster.Format0})
	must(t, connect(t, c.Nodes[0], 0).MSet(t.Context(), "a", 1, "b", 2).Err())
	c.Stop()
	pack(t, c, format0Archive)
}

func TestRecordFormat1(t *testing.T) { record(t, release1) }

func TestRecordFormat2(t *testing.T) { record(t, release2) }

func TestRecordFormat3(t *testing.T) { record(t, release3) }

func TestRecordFormat4(t *testing.T) { record(t, release4) }

func TestRecordFormat5(t *testing.T) { record(t, release5) }

func TestRecordFormat6(t *testing.T) { record(t, release6) }

func TestRecordFormat7(t *testing.T) { record(t, release7) }

func record(t *testing.T, r release) {
	flags := []string{"--memory", "64MiB"}
	if r.format >= 5 {
		flags = append(flags, "--zone", recordedZone)
	}
	c := startRecording(t, cluster.Config{Tablets: 4, Release: r.commit, Flags: flags})
	n := c.Nodes[0]
	quord(t, c, n, "keyspace", "set", "kept:", "--together")
	quord(t, c, n, "keyspace", "set", "session:", "--read", "session", "--w", "2")
	quord(t, c, n, "keyspace", "set", "--db", "4", "--together", "--read", "quorum")
	w := writer{t, n, 0}
	w.do("config", "set", "maxmemory-policy", "volatile-ttl")
	w.do("script", "load", storedScript)
	w.do("function", "load", "#!lua name=first\nredis.register_function('kind', function(keys) return redis.call('type', keys[1]).ok end)")
	w.allTypes("", 3, 600)
	w.allTypes("kept:", 3, 150)
	w.do("set", "string:long", strings.Repeat("0123456789", 30_000))
	w.do("setbit", "bitmap", 800_000, 1)
	w.do("set", "\x00\xff\r\n key", "\x00\xff\r\n")
	w.do("mset", "", "", "a", 1, "session:1", "x")
	writer{t, n, 1}.allTypes("swapped:", 3)
	writer{t, n, 4}.allTypes("", 3)
	writer{t, n, 15}.allTypes("flushed:", 3, 150)
	writer{t, n, 15}.do("flushdb")
	w.do("swapdb", 1, 2)
	splitFirstTablet(t, c)
	if r.format >= 2 {
		addGainsOfFormat2(t, c, r)
	}
	if r.format >= 3 {
		addGainsOfFormat3(t, c)
	}
	if r.format >= 4 {
		addGainsOfFormat4(writer{t, n, 0})
	}
	if r.format >= 5 {
		addGainsOfFormat5(t, c)
	}
	if r.format >= 6 {
		addGainsOfFormat6(t, c)
	}
	if r.format >= 7 {
		addGainsOfFormat7(w)
	}

	// With this little memory, a long value causes a checkpoint. So Pebble has the data so far, and the journal the rest.
	w.do("setrange", "long", 2<<20, "x")
	w.do("del", "long")
	w.allTypes("journal:", 3, 150)
	w.do("function", "load", "#!lua name=second\nredis.register_function('one', function() return 1 end)")
	w.do("del", "kept:set:150")
	w.do("ltrim", "list:600", 20, -20)
	w.do("zremrangebyrank", "zset:600", 100, 300)
	w.renameToOtherSlot(c, "hash:600")
	_, err := c.WaitHealthy(step(t, "becoming healthy"), n, func(s admin.Status) bool { return s.Tablets.Moving == 0 })
	must(t, err)
	if r.format >= 2 {
		killWithLocksAndHints(t, c, r)
	} else {
		killWithUnappliedEntries(t, c, r)
	}
	if r.format >= 3 {
		wantMoveUnderWay(t, n)
	}
	if r.format >= 4 {
		wantBlobsAndDeletions(t, c)
	}
	pack(t, c, r.archive())

	// The release itself says what the directories contain.
	oracle := prepare(t, cluster.Config{Release: r.commit})
	unpack(t, oracle, r.archive())
	resume(t, oracle)
	awaitExpiry(t, oracle.Nodes[0])
	awaitMergesAndMoves(t, oracle)
	lines := r.everything(t, oracle, oracle.Nodes[0])
	if !slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, "unapplied") }) {
		t.Fatal("the entries that were not applied are lost")
	}
	must(t, os.WriteFile(r.listing(), []byte(strings.Join(lines, "\n")+"\n"), 0o644))
	must(t, os.RemoveAll(r.backup()))
	if r.format >= 3 {
		recordArchive(t, oracle, r)
	} else if r.format == 2 {
		r.run(t, "backup", r.backup(), "--addr", oracle.Nodes[0].Addr)
	}
}

// writer writes to one database.
type writer struct {
	t        *testing.T
	n        *cluster.Node
	database int
}

func (w writer) do(args ...any) {
	w.t.Helper()
	if err := connect(w.t, w.n, w.database).Do(w.t.Context(), args...).Err(); err != nil {
		w.t.Fatalf("%.200v: %v", args, err)
	}
}

// allTypes writes a key of each type for each number of elements, and one more that expires.
func (w writer) allTypes(prefix string, lengths ...int) {
	const fill = `
	local key, kind, n, far = KEYS[1], ARGV[1], tonumber(ARGV[2]), ARGV[3]
	local all = {}
	local function add(...) for _, v in ipairs{...} do all[#all + 1] = v end end
	for i = 1, n do
		local e = 'e' .. i .. string.rep('\254\0', i % 50 == 3 and 40 or 0)
		if kind == 'hash' or kind == 'fields' then add(e, i)
		elseif kind == 'numbers' then add(i * 7 - 9)
		elseif kind == 'zset' then add(i == 2 and '-inf' or i * 7 % 101 / 10, e)
		elseif kind == 'geo' then add(13 + i / 100, 38 + i % 9, e)
		elseif kind == 'hyperloglog' then add(e, e .. 'a', e .. 'b', e .. 'c', e .. 'd')
		elseif kind == 'stream' then redis.call('xadd', key, i .. '-1', e, i, 'f', 'v')
		else add(e) end
	end
	local adds = {hash = 'hset', fields = 'hset', list = 'lpush', set = 'sadd', numbers = 'sadd', zset = 'zadd', geo = 'geoadd', hyperloglog = 'pfadd'}
	if adds[kind] then redis.call(adds[kind], key, unpack(all)) end
	if kind == 'string' then redis.call('set', key, table.concat(all)) end
	if kind == 'fields' then
		for i = 1, math.min(n, 20), 2 do redis.call('hpexpireat', key, far + i, 'fields', 1, all[2 * i - 1]) end
	end
	if kind == 'stream' then
		redis.call('xgroup', 'create', key, 'g', 0)
		redis.call('xgroup', 'create', key, 'idle', '$')
		redis.call('xgroup', 'createconsumer', key, 'g', 'new')
		redis.call('xreadgroup', 'group', 'g', 'c', 'count', n - 1, 'streams', key, '>')
		redis.call('xack', key, 'g', '1-1')
		redis.call('xclaim', key, 'g', 'd', 0, '2-1')
		redis.call('xdel', key, '3-1')
	end
	return 1`
	for _, kind := range strings.Fields("string hash fields list set numbers zset geo hyperloglog stream") {
		for _, length := range lengths {
			w.do("eval", fill, 1, prefix+kind+":"+strconv.Itoa(length), kind, length, farAway)
		}
		key := prefix + kind + ":expires"
		w.do("eval", fill, 1, key, kind, lengths[len(lengths)-1]/4+3, farAway)
		w.do("pexpireat", key, farAway+len(key))
	}
}

// renameToOtherSlot leaves the elements of a large collection in another slot than its key.
func (w writer) renameToOtherSlot(c *cluster.Cluster, key string) {
	from, err := c.Lookup(w.t.Context(), w.n, key)
	must(w.t, err)
	for i := 0; ; i++ {
		to, err := c.Lookup(w.t.Context(), w.n, "renamed:"+strconv.Itoa(i))
		must(w.t, err)
		if to.Tablet == from.Tablet && to.Slot != from.Slot {
			w.do("rename", key, to.Key)
			return
		}
	}
}

// killWithUnappliedEntries kills all nodes when they have entries on disk that none knows to be committed. The leader
// sends them while its followers are paused, and is dead before they answer. No event tells when a node has written them,
// so the function waits for fixed times, and checks the result.
func killWithUnappliedEntries(t *testing.T, c *cluster.Cluster, r release) {
	l, err := c.Lookup(t.Context(), c.Nodes[0], "kept:unapplied")
	must(t, err)
	at := slices.IndexFunc(c.Nodes, func(n *cluster.Node) bool { return n.Addr == l.Leader.Addr })
	leader, followers := c.Nodes[at], slices.Delete(slices.Clone(c.Nodes), at, at+1)
	var conns []net.Conn
	for range 3 {
		conn, err := net.Dial("tcp", leader.Addr)
		must(t, err)
		defer conn.Close()
		conns = append(conns, conn)
	}
	if r.format >= 3 {
		beginMove(t, leader)
	}
	brief := writer{t, leader, briefDatabase}
	brief.do("set", "a", 1, "px", 2000)
	brief.do("hsetex", "b", "px", 2000, "fields", 2, "f", 1, "g", 2)
	writer{t, leader, 0}.do("set", "kept:acknowledged", 1)
	for _, n := range followers {
		must(t, n.Pause())
	}
	for i, commands := range [][]string{
		{"set kept:unapplied 1", "rpush kept:list:150 unapplied", "spop kept:numbers:150 70", "xadd kept:stream:150 900-1 f v"},
		{"multi", "zpopmin kept:zset:150 9", "hincrbyfloat kept:hash:150 e1 0.1", "exec"},
		{"eval return(redis.call('sadd',KEYS[1],math.random(1000000))) 1 kept:random"},
	} {
		var b []byte
		for _, command := range commands {
			words := strings.Fields(command)
			b = resp.AppendArray(b, len(words))
			for _, word := range words {
				b = resp.AppendBulk(b, word)
			}
		}
		_, err := conns[i].Write(b)
		must(t, err)
		must(t, workload.Sleep(t.Context(), 50*time.Millisecond))
	}
	must(t, workload.Sleep(t.Context(), 150*time.Millisecond))
	must(t, leader.Pause())
	for _, n := range followers {
		must(t, n.Resume())
	}
	must(t, workload.Sleep(t.Context(), 250*time.Millisecond))
	c.Stop()

	entries := len(conns)
	if r.format >= 3 {
		entries = 2 // not every write gets an entry of its own before the kill
	}
	for _, n := range c.Nodes {
		s := openCopy(t, n)
		must(t, s.Groups(func(g kv.Group) error {
			if int(g.ID) == l.Tablet {
				t.Logf("%s has %d entries that are not committed", n.Name, g.Last-g.Hard.Commit)
				if g.Last < g.Hard.Commit+uint64(entries) {
					t.Errorf("%s has too few; record again", n.Name)
				}
			}
			return nil
		}))
	}
}

// openCopy opens a copy of a stopped node's store, until the end of the test.
func openCopy(t *testing.T, n *cluster.Node) *store.Store {
	dir := filepath.Join(t.TempDir(), "store")
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(n.Dir, "store"))))
	s, err := store.Open(store.Config{Dir: dir})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}
