package statemachine

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
)

// A long read in an entry holds up neither the replicas nor the other clients of the entry. A retry gets the first replies, and counts nothing.
func TestEnclosedReads(t *testing.T) {
	for line, reply := range map[string]string{
		"GET n": "$1\r\n1\r\n", "GETBIT huge 5": ":0\r\n", "LINDEX list 4000": "$4\r\n4000\r\n",
		"GET long": request.Skipped, "GET huge": request.Skipped, "BITCOUNT huge": request.Skipped, "LPOS list none": request.Skipped,
	} {
		m := newMeteredTablet(t)
		m.applier.Leads, m.applier.Lookups = true, new(Lookups)
		m.do(words("SET", "long", strings.Repeat("x", maxEnclosedReply)))
		m.do(commandOf("SETRANGE huge 20000000 x"))
		push := []string{"RPUSH", "list"}
		for i := range 5000 {
			push = append(push, fmt.Sprint(i))
		}
		m.do(words(push...))

		incr := commandOf("INCR n")
		sent := []request.Command{incr, commandOf("GET absent"), commandOf(line), incr, commandOf("INCRBY n 10")} // the last is another client's
		sent[1].Enclosed, sent[2].Enclosed = 3, 2
		commands, err := DecodeCommands(AppendCommands(nil, sent))
		if err != nil || Needs(commands) != format.ReadsAmongWrites.Since {
			t.Fatalf("the commands need format %d: %v", Needs(commands), err)
		}
		want, hits := []string{":1\r\n", "_\r\n", reply, ":2\r\n", ":12\r\n"}, uint64(1)
		if reply == request.Skipped {
			want[3], want[4], hits = reply, ":11\r\n", 0
		}
		for attempt := range uint64(2) {
			e := Entry{Kind: Write, ID: RequestID{Boot: 1, Number: 100}, Time: someTime, MaxValue: 32 << 20, Commands: commands}
			r, err := m.applier.Apply(100+attempt, &e, false)
			if err != nil || r.Failure != nil || !slices.EqualFunc(r.Replies, want, func(a []byte, b string) bool { return bytes.Equal(a, []byte(b)) }) {
				t.Errorf("%s: %.40q, want %q (%v, %v)", line, r.Replies, want, err, r.Failure)
			}
		}
		if found, missed := m.applier.Lookups.Load(); found != hits || missed != 1 {
			t.Errorf("%s: %d hits and %d misses", line, found, missed)
		}
	}
}

// Every replica evaluates an enclosed read while other writes wait. So a long one must end at its bound, and not only be dropped afterwards.
func TestALongEnclosedReadEndsEarly(t *testing.T) {
	for _, line := range []string{"SRANDMEMBER set -1000000", "HRANDFIELD hash -1000000 WITHVALUES", "MGET" + strings.Repeat(" long", 500)} {
		m := newMeteredTablet(t)
		m.do(commandOf("SADD set first second"))
		m.do(commandOf("HSET hash field value"))
		m.do(words("SET", "long", strings.Repeat("x", 30_000)))
		sent := []request.Command{commandOf("INCR n"), commandOf(line), commandOf("INCR n")}
		sent[1].Enclosed = 2
		e := Entry{Kind: Write, ID: RequestID{Boot: 1, Number: 100}, Time: someTime, MaxValue: 32 << 20, Commands: sent}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r, err := m.applier.Apply(100, &e, false)
		runtime.ReadMemStats(&after)
		if err != nil || string(r.Replies[1]) != request.Skipped {
			t.Fatalf("%.20s: %.40q, %v", line, r.Replies, err)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 2<<20 {
			t.Errorf("%.20s allocates %d bytes before it is skipped", line, allocated)
		}
	}
}
