package statemachine

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// A collection that one command has built must read like one of the format before, which adds its elements one by one. The command must
// count no more work either, or a script that has fitted into its limit would fail after an upgrade.
func FuzzShorterWays(f *testing.F) {
	const scores, list = "zrange k 0 -1 withscores", "lrange k 0 -1"
	cases := []struct{ write, read string }{
		{"hset k FIELDS", "hgetall k"},
		{"hmset k FIELDS", "hmget k absent MEMBERS"},
		{"sadd k MEMBERS", "smembers k"},
		{"zadd k SCORED", scores},
		{"zadd k nx ch SCORED", "zmscore k absent MEMBERS"},
		{"zadd k gt SCORED", scores},
		{"zadd k xx SCORED", scores},
		{"lpush k MEMBERS", list},
		{"rpush k MEMBERS", list},
		{"pfadd k MEMBERS", "get k"},
		{"sunionstore k s s", "smismember k absent MEMBERS"},
		{"zunionstore k 2 s z", scores},
		{"zrangestore k z 0 -1", scores},
		{"sort s alpha store k", list},
	}
	for choice := range uint8(len(cases)) {
		for seed, n := range []uint16{7, 8, 50, 127, 128, 129, 130, 400} {
			f.Add(choice, uint64(seed), n, uint16(0))
			f.Add(choice, uint64(seed), n, uint16(100))
		}
		for length := range uint16(12) { // around the bytes that a small collection has at most
			f.Add(choice, uint64(1), uint16(9), 443+length)
		}
		f.Add(choice, uint64(1), uint16(20), uint16(2500))
	}
	f.Fuzz(func(t *testing.T, choice uint8, seed uint64, n, length uint16) {
		n = max(n%500, 1)
		random := rand.New(rand.NewPCG(seed, 0))
		var members, fields, scored strings.Builder
		for i := range int(n) {
			if seed%4 == 2 { // some occur twice
				i = random.IntN(100)
			}
			member := fmt.Sprint(i, strings.Repeat("x", int(length%(60_000/n))))
			fmt.Fprint(&members, " ", member)
			fmt.Fprint(&fields, " ", member, " ", random.IntN(10))
			fmt.Fprint(&scored, " ", []any{"-0", 0, "-inf", random.NormFloat64()}[random.IntN(4)], " ", member)
		}
		var views [2]*writeView
		for i := range views {
			tx := &Tx{store: memstore.New(), maxCommand: maxCommandBytes}
			rules := format.ShorterWays.Since - format.Number(i)
			views[i] = NewData(slot.All).newWriteView(&ApplyContext{Tx: tx, Index: 1, Time: someTime, MaxValue: 1 << 25, Format: rules})
		}
		arguments := strings.NewReplacer(" MEMBERS", members.String(), " FIELDS", fields.String(), " SCORED", scored.String())
		compare := func(line string) (saved int) {
			c, short, long := commandOf(arguments.Replace(line)), views[0], views[1]
			short.work, long.work = 0, 0
			if got, want := string(short.evaluateAt(&c, someTime)), string(long.evaluateAt(&c, someTime)); got != want || got[0] == '-' {
				t.Fatalf("%s: got %.200q, want %.200q", line, got, want)
			}
			return long.work - short.work
		}
		c := cases[int(choice)%len(cases)]
		compare("sadd s MEMBERS")
		compare("zadd z SCORED")
		if saved := compare(c.write); saved < 0 {
			t.Errorf("%s counts %d more", c.write, -saved)
		}
		for _, line := range []string{c.read, "object encoding k", c.write, c.read} {
			compare(line)
		}
	})
}
