package differential

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/cluster"
)

// eventStory has the commands that replace values or change fields. The keys a and b lie in different tablets. An underscore is a newline,
// and PAYLOAD is the reply to the latest DUMP.
const eventStory = `SET a 1; SET a 2; SET a 3 NX; SET a 3 KEEPTTL; SETEX a 9999 1; GETSET a 1; MSET a 1 a 2 b 3 b 4; INCR a; APPEND a 1; SETBIT a 99 1
	RPUSH l 1; SET l 1; RENAME l a; RPUSH l 1; RENAME l b; COPY a c; COPY a c REPLACE; COPY b a REPLACE; COPY a a DB 1; COPY c a DB 1 REPLACE; RENAME a a
	DUMP c; RESTORE d 9999999 PAYLOAD; RESTORE d 0 PAYLOAD REPLACE; RESTORE b 9999999 PAYLOAD REPLACE; BITOP NOT a b; BITOP NOT a a
	SADD s 1; SUNIONSTORE a s; SINTERSTORE a s a; SDIFFSTORE b s; ZUNIONSTORE a 1 s; ZINTERSTORE b 1 s; ZDIFFSTORE a 1 b; ZRANGESTORE a a 0 -1; SORT s STORE a
	GEOADD g 1 1 m; GEOSEARCHSTORE a g FROMMEMBER m BYRADIUS 1 km; GEORADIUS g 1 1 1 km STORE b; SUNIONSTORE a none; PFADD p 1; PFMERGE p p; DEL a b
	HSET a f 1 f 2 g,1:| 2 h 3 i 4; HMSET a j 1; HSETNX a j 1; HSETNX a k 1; HINCRBY a f 1; HINCRBYFLOAT a f 1; HDEL a f f x; HSET x_y f 1; HSET x|y f_g 1
	HEXPIRE a 9999 FIELDS 3 h h x; HEXPIRE a 9999 NX FIELDS 2 h i; HPERSIST a FIELDS 3 h h j; HEXPIRE a 0 FIELDS 2 h x; HGETDEL a FIELDS 2 i x
	HGETEX a EX 9999 FIELDS 2 j x; HGETEX a PERSIST FIELDS 2 j k; HGETEX a PXAT 1 FIELDS 2 j x; HSETEX a EX 9999 FIELDS 2 f 1 f 2
	HSETEX a KEEPTTL FIELDS 1 f 1; HSETEX a PXAT 1 FIELDS 2 f 1 y 2; HSETEX b PXAT 1 FIELDS 1 f 1
	MULTI; HSET a f 1; HSET b g 1 h 1; HDEL a f x; SET b 1; DEL a; HSET a f 1; SET a 1; EXEC; MULTI; DEL a; HSET a f 1; SET a 1; EXEC; DEL a b
	EVAL redis.call('hset','a','f',1)redis.call('hset','b','g',1)redis.call('set','b',1) 2 a b`

// Redisson's listeners of maps get the messages of Redis 8.8, on all kinds of channels, also across tablets and for fields that expire.
func TestFieldEventsAgreeWithRedis8(t *testing.T) {
	redis := newTestRedis8(t)
	c, err := cluster.Start(t.Context(), cluster.Config{Nodes: 1, Tablets: 2})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	now := time.Now().UnixMilli()
	for _, classes := range []string{"VITSEKcoaghzsl$", "Sh", "TcE", "Ih"} {
		want, got := hearStory(t, addrOf(redis), classes, now), hearStory(t, c.Addresses()[0], classes, now)
		n := 0
		for n < min(len(want), len(got)) && want[n] == got[n] {
			n++
		}
		if !slices.Equal(want, got) {
			t.Fatalf("with %s, after %.200s\nredis: %.200s\nquord: %.200s", classes, want[max(n-3, 0):n], want[n:min(n+3, len(want))], got[n:min(n+3, len(got))])
		}
	}
}

// hearStory returns the setting and the messages of a server for eventStory, for drawn commands on hashes, and for a field that expires.
func hearStory(t *testing.T, addr, classes string, now int64) (heard []string) {
	writer, subscriber := dialNode(t, addr), dialNode(t, addr)
	untilReply(t, writer, "FLUSHALL", "+OK")
	untilReply(t, writer, "CONFIG SET notify-keyspace-events "+classes, "+OK")
	heard = append(heard, string(do(t, writer, "CONFIG", "GET", "notify-keyspace-events")))
	do(t, subscriber, "PSUBSCRIBE", "*")
	var payload []byte
	for line := range strings.SplitSeq(strings.ReplaceAll(eventStory, "\n", ";"), ";") {
		words := strings.Fields(line)
		for i, w := range words {
			words[i] = strings.NewReplacer("_", "\n", "PAYLOAD", string(payload)).Replace(w)
		}
		reply, _, err := resp.Parse(do(t, writer, words...))
		if err != nil || reply.Kind == '-' {
			t.Fatalf("%s: %s, %v", line, reply.Text, err)
		}
		if words[0] == "DUMP" {
			payload = slices.Clone(reply.Text)
		}
	}
	sequence := gen.New(gen.Config{Seed: *seed, UpTo: gen.Redis70, Group: "hash", Keys: 3, Now: now, Only: strings.Fields("hset hmset hsetnx hdel hincrby del")})
	for range 50 {
		if _, err := writer.Do(sequence.Next()); err != nil {
			t.Fatal(err)
		}
	}
	do(t, writer, "HSETEX", "brief", "PX", "20", "FIELDS", "1", "f", "v")
	untilReply(t, writer, "EXISTS brief", ":0")
	do(t, writer, "EVAL", "redis.call('set', KEYS[1], 1) redis.call('publish', 'end', '')", "1", "brief") // it follows the events of this key
	if err := subscriber.conn.SetDeadline(time.Now().Add(replyTimeout)); err != nil {
		t.Fatal(err)
	}
	for {
		message, err := readReply(subscriber.r, nil)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(message), "\r\nend\r\n") {
			do(t, subscriber, "PUNSUBSCRIBE")
			return heard
		}
		heard = append(heard, fmt.Sprintf("%q", message))
	}
}
