package differential

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/resp"
)

// installedRedis8 is the program that tools/conda.sh installs.
const installedRedis8 = "../../bin/tools/redis/bin/redis-server"

// newTestRedis8 skips the test if Redis 8 is not installed.
func newTestRedis8(t *testing.T) *Redis {
	t.Helper()
	short.Skip(t, short.Program)
	if _, err := os.Stat(installedRedis8); errors.Is(err, fs.ErrNotExist) {
		t.Skip("redis-server 8.8 is not installed: tools/conda.sh installs it, or says why it cannot")
	}
	return newTestServer(t, installedRedis8)
}

// ofRedis8 reports whether a command came with format 3. Valkey lacks those.
func ofRedis8(name string) bool { return named(name).Format >= format.Strings3.Since }

// redis8Commands lists, for some groups, the commands that format 3 has brought or changed, and those that show their effects. The others
// follow Redis 7.
var redis8Commands = map[string]string{
	"":           "set delex digest increx bitop get pttl del lpush append setrange",
	"sorted-set": "zadd zunion zinter zunionstore zinterstore zscore del",
	"stream":     "xadd xtrim xdelex xackdel xnack xcfgset xack xgroup xreadgroup xpending xautoclaim xrange xlen del",
}

func eachRedis8Sequence(t *testing.T, seeds int, run func(t *testing.T, cfg gen.Config)) {
	for group, only := range redis8Commands {
		for s := *seed; s < *seed+uint64(seeds); s++ {
			t.Run(fmt.Sprintf("%q seed=%d", group, s), func(t *testing.T) {
				combinations := strings.Fields("zunion zinter zunionstore zinterstore") // TestCollectionsAgreeWithRedis has their older forms
				run(t, gen.Config{Seed: s, Group: group, Keys: 3, UpTo: 3, WithoutValkey: true, Only: strings.Fields(only), Without: combinations})
			})
		}
	}
}

// Programs that use the commands and options of Redis 8 get its replies, in both versions of the protocol.
func TestFormat3AgreesWithRedis8(t *testing.T) {
	redis := newTestRedis8(t)
	eachRedis8Sequence(t, *seeds, func(t *testing.T, cfg gen.Config) { compare(t, redis, cfg, 2+int(cfg.Seed%2)) })
}

// They get its keyspace events, too.
func TestEventsAgreeWithRedis8(t *testing.T) {
	redis := newTestRedis8(t)
	subscriber := subscribeToEvents(t, redis)
	eachRedis8Sequence(t, (*seeds+3)/4, func(t *testing.T, cfg gen.Config) {
		// Since Redis 8, a SET with an expiry in the past has other events.
		cfg.Only = slices.DeleteFunc(cfg.Only, func(name string) bool { return name == "set" })
		compareEvents(t, redis, subscriber, cfg)
	})
}

// A search in a polygon finds the places that Valkey finds, at the same distances from its centre.
func TestPolygonsAgreeWithValkey(t *testing.T) {
	server, polygons := newTestValkey(t), []string{"geoadd", "geosearch", "geosearchstore"}
	for s := *seed; s < *seed+uint64(*seeds); s++ {
		compare(t, server, gen.Config{Seed: s, Group: "geo", Keys: 2, UpTo: 3, Only: append(polygons, "zrem"), Without: polygons}, 3)
	}
}

// Clients find the keys, the flags and the options of the newer commands as in Redis 8.
func TestTheTableAgreesWithRedis8(t *testing.T) {
	redis := newTestRedis8(t)
	theirs := optionsOf(t, do(t, redis, "COMMAND", "DOCS"))
	ours := optionsOf(t, command.AppendCommand(nil, [][]byte{[]byte("command"), []byte("docs")}))
	for _, s := range command.List() {
		if s.Eval == nil || theirs[s.Name] == nil {
			continue
		}
		for option := range theirs[s.Name] {
			if !ours[s.Name][option] {
				t.Errorf("%s lacks the option %s", s.Name, option)
			}
		}
		if !ofRedis8(s.Name) {
			continue
		}
		want := infoOf(t, do(t, redis, "COMMAND", "INFO", s.Name))
		if got := infoOf(t, command.AppendCommand(nil, [][]byte{[]byte("command"), []byte("info"), []byte(s.Name)})); !slices.Equal(want, got) {
			t.Errorf("COMMAND INFO %s\nredis: %s\nquord: %s", s.Name, want, got)
		}
	}
}

// storageFields matches what XINFO STREAM tells of the storage of a server and of its clock.
var storageFields = regexp.MustCompile(`"(radix-tree-\w+|seen-time|active-time)" \(integer\) -?\d+`)

// twins sends commands to Redis and to the evaluation, and compares their replies.
type twins struct {
	t     *testing.T
	redis *Redis
	view  *memview.View
}

// both returns the replies of both.
func (w twins) both(words ...string) (ofRedis, ofQuord resp.Value) {
	w.t.Helper()
	var args [][]byte
	for _, word := range words {
		args = append(args, []byte(word))
	}
	w.view.Time = time.Now().UnixMilli()
	ofRedis, _, errRedis := resp.Parse(do(w.t, w.redis, words...))
	ofQuord, _, errQuord := resp.Parse(evaluate(w.view, args))
	if err := errors.Join(errRedis, errQuord); err != nil {
		w.t.Fatal(err)
	}
	return ofRedis, ofQuord
}

func (w twins) same(line string, values ...any) {
	w.t.Helper()
	words := strings.Split(fmt.Sprintf(line, values...), " ")
	want, got := w.both(words...)
	if storageFields.ReplaceAllString(want.String(), "") != storageFields.ReplaceAllString(got.String(), "") {
		w.t.Fatalf("%q\nredis: %s\nquord: %s", words, want.String(), got.String())
	}
}

// exchange gives each side the other's payload of a key.
func (w twins) exchange(key string) {
	w.t.Helper()
	ofRedis, ofQuord := w.both("DUMP", key)
	restored := evaluate(w.view, [][]byte{[]byte("RESTORE"), []byte(key), []byte("0"), ofRedis.Text, []byte("REPLACE")})
	if replies := string(restored) + string(do(w.t, w.redis, "RESTORE", key, "0", string(ofQuord.Text), "REPLACE")); replies != "+OK\r\n+OK\r\n" {
		w.t.Fatalf("RESTORE in Quord and in Redis: %q", replies)
	}
}

// A producer that sends a message again gets the same entry, also if the stream has moved between Redis and Quord meanwhile. Released
// entries keep their order then. The IDs lie in the future, so that they do not depend on a clock and no message expires.
func TestProducersAndReleasesAgreeWithRedis8(t *testing.T) {
	w, random := twins{t, newTestRedis8(t), &memview.View{}}, rand.New(rand.NewPCG(*seed, 0))
	w.view.SetRESP3(true)
	for _, line := range []string{
		"XADD s 99999999999999-0 f v", "XGROUP CREATE s g $", "XADD s IDMP p first * f v", "SET string v", "XADD none NOMKSTREAM IDMP p a * f v",
		"XADD s IDMP p a 5 f v", "XADD s IDMP p a 5-* f v", "XADD s IDMP  a * f v", "XADD s IDMP p  * f v", "XADD s IDMPAUTO  * f v",
		"XADD s IDMP p a IDMPAUTO p * f v", "XADD s IDMP p a * f", "XADD string IDMP p a * f v", "XADD s IDMP p a LIMIT 1 5 f v",
		"XIDMPRECORD none p a 1", "XIDMPRECORD none p a x", "XIDMPRECORD string p a 1", "XIDMPRECORD s  a 1", "XIDMPRECORD s p  1", "XIDMPRECORD s p a 9",
		"XIDMPRECORD s p first 99999999999999-0", "XIDMPRECORD s p first 99999999999999-1", "XIDMPRECORD s q first 99999999999999-0",
		"XADD s IDMP q first * f v", "XDELEX s IDS 1 1 IDS", "XACKDEL s g ACKED DELREF IDS",
	} {
		w.same("%s", line)
	}
	for i := range *commands / 3 {
		producer, n := random.IntN(3), random.IntN(6)
		switch choice := random.IntN(100); {
		case choice < 35:
			w.same("XADD s MAXLEN 30 IDMP p%d m%d * f v", producer, n)
		case choice < 70:
			w.same("XADD s IDMPAUTO p%d * a %d b%d %d", producer, n%2, n%3, random.IntN(2))
		case choice < 72:
			w.same("XCFGSET s IDMP-MAXSIZE %d IDMP-DURATION %d", 1+n, 100+producer)
		case choice < 85:
			last, _ := w.both("XINFO", "STREAM", "s")
			added, _ := last.Lookup("entries-added")
			count, _ := added.Int()
			w.same("XNACK s g FAIL IDS 1 99999999999999-%d FORCE RETRYCOUNT %d", max(count-int64(n), 0), i)
		case choice < 90:
			w.exchange("s")
		case choice < 93:
			want, got := w.both("XREADGROUP", "GROUP", "g", "c", "COUNT", "2", "CLAIM", "1000000", "NOACK", "STREAMS", "s", ">")
			if a, b := idleTimes.ReplaceAllString(want.String(), ""), idleTimes.ReplaceAllString(got.String(), ""); a != b {
				t.Fatalf("XREADGROUP with CLAIM\nredis: %s\nquord: %s", a, b)
			}
		default:
			w.same("XINFO STREAM s")
		}
	}
}

// idleTimes matches the milliseconds since 1970, for which a released entry counts as idle.
var idleTimes = regexp.MustCompile(`\b1\d{12}\b`)

// A copy of a stream keeps its released entries. A target without XNACK gets them so that any consumer can claim them at once.
func TestReleasedEntriesAreCopied(t *testing.T) {
	from := newTestRedis8(t)
	for key, size := range map[string]string{"small": "1", "large": "6000"} {
		do(t, from, "EVAL", "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i .. '-1', 'f', string.rep('x', 1000)) end", "1", key, size)
		for _, line := range []string{"XGROUP CREATE %s g $", "XNACK %s g FAIL IDS 1 1-1 FORCE RETRYCOUNT 3", "XCFGSET %s IDMP-MAXSIZE 7", "XADD %s IDMP p m * f v"} {
			do(t, from, strings.Fields(fmt.Sprintf(line, key))...)
		}
	}
	same, older := newTestRedis8(t), newTestRedis(t)
	copyKeys(t, same.ask, from.ask)
	copyKeys(t, older.ask, from.ask)
	if equal := copyKeys(t, same.ask, from.ask); equal != 2 {
		t.Errorf("a second copy finds %d of 2 streams equal", equal)
	}
	for _, key := range []string{"small", "large"} {
		if want, got := do(t, from, "XPENDING", key, "g", "-", "+", "9"), do(t, same, "XPENDING", key, "g", "-", "+", "9"); string(want) != string(got) {
			t.Errorf("the pending entries of %s are %q, want %q", key, got, want)
		}
		if got := do(t, older, "XAUTOCLAIM", key, "g", "c", "1000000", "0", "JUSTID"); !strings.Contains(string(got), "\n1-1\r") {
			t.Errorf("in Redis 7, a consumer claims %q of %s", got, key)
		}
	}
}
