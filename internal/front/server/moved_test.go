package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Tablets are split at any moment, also while a pipeline is executed. Every reply must be the same as from a node that
// never splits its only tablet: nothing is lost, executed twice or out of order, and no client sees an error.
func TestNoClientNoticesASplit(t *testing.T) {
	for seed := range uint64(short.Choose(40, 4)) {
		random := rand.New(rand.NewPCG(seed, 1))
		node, whole := newFakeNode(t, 1), newFakeNode(t, 1)
		often := 1 + random.IntN(30)
		node.splitting = func() {
			if random.IntN(often) == 0 && node.slots.Len() < 200 {
				node.split(uint16(random.IntN(slot.Count)))
			}
		}
		if seed%4 == 1 {
			node.atMost = 1 + random.IntN(3) // requests end after their first commands
		}
		if seed%4 == 2 {
			node.remote = func(t uint32) bool { return t%2 == 0 }
		}
		a, b := newTestServer(t, Config{}, node).dial(), newTestServer(t, Config{}, whole).dial()
		for range 30 {
			var pipeline []byte
			n := 0
			for size := 1 + random.IntN(60); n < size; {
				for _, cmd := range randomCommands(random) {
					pipeline = resp.AppendCommand(pipeline, cmd...)
					n++
				}
			}
			go a.conn.Write(pipeline)
			go b.conn.Write(pipeline)
			for i := range n {
				if got, want := a.reply(), b.reply(); got != want {
					t.Fatalf("seed %d, command %d of %q: got %s, want %s", seed, i, pipeline, got, want)
				}
			}
		}
		found, _ := scanAll(t, a, nil)
		want, _ := scanAll(t, b, nil)
		if !slices.Equal(found, want) {
			t.Errorf("seed %d: SCAN finds %d keys, want %d", seed, len(found), len(want))
		}
		a.send(resp.AppendCommand(nil, "KEYS", "*"))
		if v, err := a.in.Read(); err != nil || len(v.Elems) != len(want) {
			t.Errorf("seed %d: KEYS finds %d keys (%v), want %d", seed, len(v.Elems), err, len(want))
		}
		if node.slots.Len() == 1 {
			t.Errorf("seed %d: nothing was split", seed)
		}
	}
}

// randomCommands returns a command, or a transaction.
func randomCommands(random *rand.Rand) [][]string {
	if random.IntN(20) > 0 {
		return [][]string{randomCommand(random)}
	}
	k := fmt.Sprint("k", random.IntN(40))
	cmds := [][]string{{"MULTI"}, {"SET", k, "1"}, {"APPEND", k, "2"}, {"GET", k}, {"EXEC"}}
	if random.IntN(2) == 0 {
		cmds = slices.Insert(cmds, 1, []string{"PING"}) // the session executes it
	}
	return cmds
}

// randomCommand returns a command on some of a few keys, or on the whole keyspace.
func randomCommand(random *rand.Rand) []string {
	key := func() string { return fmt.Sprint("k", random.IntN(40)) }
	value := strconv.Itoa(random.IntN(1000))
	several := func(name string, values bool) []string {
		cmd := []string{name}
		for range 1 + random.IntN(6) {
			cmd = append(cmd, key())
			if values {
				cmd = append(cmd, value)
			}
		}
		return cmd
	}
	switch random.IntN(14) {
	case 0, 1:
		return []string{"SET", key(), value, "EX", "100"}
	case 2:
		return []string{"SET", key(), value, "GET"}
	case 3:
		return []string{"APPEND", key(), value}
	case 4, 5:
		return several("MSET", true)
	case 6, 7:
		return several("MGET", false)
	case 8:
		return several("DEL", false)
	case 9:
		return several("EXISTS", false)
	case 10:
		return []string{"DBSIZE"}
	case 12:
		return []string{"SELECT", strconv.Itoa(random.IntN(2))}
	case 11:
		if random.IntN(10) == 0 {
			return []string{"FLUSHALL"}
		}
	}
	return []string{"GET", key()}
}
