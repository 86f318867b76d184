package differential

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/cluster"
)

// transactions is the number of transactions sent to a real cluster.
const transactions = 400

// A program with transactions gets the same replies from a cluster as from Redis: to each command, whether it is queued,
// refused or executed, and to EXEC after another client has changed a watched key. The clients of the cluster use
// different nodes.
func TestTransactionsAgreeWithRedis(t *testing.T) {
	for _, tablets := range []int{1, 16} {
		t.Run(fmt.Sprint(tablets, " tablets"), func(t *testing.T) { compareTransactions(t, tablets) })
	}
}

func compareTransactions(t *testing.T, tablets int) {
	short.Skip(t, short.Program)
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 3, Tablets: tablets, Flags: []string{"--max-value", "1MiB"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Stop()
		if t.Failed() {
			t.Logf("directories and logs are kept in %s", c.Dir)
		} else if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	redis := newTestRedis(t)
	rival := dialNode(t, redis.conn.RemoteAddr().String())
	cfg := gen.Config{Seed: *seed, UpTo: gen.Redis70, Now: time.Now().UnixMilli(), MaxValue: maxValue}
	d := duel{t: t, rand: rand.New(rand.NewPCG(*seed, 1)), commands: gen.New(cfg)}
	cfg.Only = []string{"setnx", "append", "del", "incr", "getdel", "mset", "persist", "rename", "getset", "setrange", "copy"}
	d.changes = gen.New(cfg)
	for i := range transactions {
		d.client = pair{redis, dialNode(t, c.Nodes[i%3].Addr)}
		d.rival = pair{rival, dialNode(t, c.Nodes[d.rand.IntN(3)].Addr)}
		d.transaction()
	}
	if d.executed < transactions/4 || d.prevented < transactions/40 {
		t.Errorf("of %d transactions %d were executed, and %d met a changed key", transactions, d.executed, d.prevented)
	}
}

// pair is a client of Redis and one of the cluster. Both send the same commands.
type pair struct{ redis, ring *Redis }

// duel compares Redis with a cluster. A rival changes keys while the client prepares transactions.
type duel struct {
	t        *testing.T
	rand     *rand.Rand
	commands *gen.Sequence // of the transactions
	changes  *gen.Sequence // before them; none creates a key and deletes it at once, which EXEC does not notice
	client   pair
	rival    pair

	told                [][][]byte // the commands since the last transaction
	executed, prevented int
}

func (d *duel) transaction() {
	d.told = nil
	if d.rand.IntN(2) == 0 {
		d.both(d.client, [][]byte{[]byte("WATCH"), gen.Key("", d.rand.IntN(6)), gen.Key("", d.rand.IntN(6))})
		switch d.rand.IntN(3) {
		case 0:
			d.both(d.rival, d.changes.Next())
		case 1:
			d.both(d.client, d.changes.Next())
		}
	}
	d.both(d.client, line("MULTI"))
	var queued [][][]byte
	queue := func(args [][]byte) {
		if string(d.both(d.client, args)) == "+QUEUED\r\n" {
			queued = append(queued, args)
		}
	}
	for range d.rand.IntN(8) {
		args := d.commands.Next()
		if d.rand.IntN(5) == 0 {
			some := [...]string{"PING", "DBSIZE", "MULTI", "UNWATCH", "RANDOMKEY x", "FLUSHDB", "NOSUCH", "SELECT 0", "WATCH a", "ECHO a b"}
			args = line(some[d.rand.IntN(len(some))])
		}
		// EXEC stores the scripts of a transaction first. Redis stores each one only if it runs.
		if len(args) > 1 && (bytes.EqualFold(args[0], []byte("eval")) || bytes.EqualFold(args[0], []byte("eval_ro"))) {
			d.send(d.rival, [][]byte{[]byte("SCRIPT"), []byte("LOAD"), args[1]})
		}
		if string(args[0]) == "DBSIZE" { // Redis 7.0 stores a key that SET gives a time in the past, and counts it until a command looks for it
			look := line("EXISTS")
			for i := range 6 {
				look = append(look, gen.Key("", i))
			}
			queue(look)
		}
		queue(args)
	}
	if d.rand.IntN(10) == 0 {
		d.both(d.client, line("DISCARD"))
		return
	}
	want, got := d.send(d.client, line("EXEC"))
	n, theirs, err := resp.Elements(want)
	m, ours, err2 := resp.Elements(got)
	switch {
	case err != nil: // null, or an error
		if string(want) == "_\r\n" {
			d.prevented++
		}
		if !bytes.Equal(want, got) {
			d.fail("EXEC", want, got)
		}
		return
	case err2 != nil || n != m || n != len(queued):
		d.fail(fmt.Sprintf("EXEC of %d commands", len(queued)), want, got)
	}
	d.executed++
	for _, args := range queued {
		var a, b []byte
		a, theirs = d.cut(theirs)
		b, ours = d.cut(ours)
		if !gen.Same(args, a, b) {
			d.fail("in EXEC, "+gen.Format(args), a, b)
		}
	}
}

func line(s string) [][]byte { return bytes.Fields([]byte(s)) }

// cut splits replies after the first one.
func (d *duel) cut(replies []byte) (first, rest []byte) {
	n, err := resp.Len(replies)
	if err != nil {
		d.t.Fatalf("%q: %v", replies, err)
	}
	return replies[:n], replies[n:]
}

// both sends a command, and fails unless the replies agree.
func (d *duel) both(p pair, args [][]byte) []byte {
	want, got := d.send(p, args)
	if !gen.Same(args, want, got) {
		d.fail(gen.Format(args), want, got)
	}
	return want
}

func (d *duel) send(p pair, args [][]byte) (want, got []byte) {
	d.told = append(d.told, args)
	want, err := p.redis.Do(args)
	if err == nil {
		got, err = p.ring.Do(args)
	}
	if err != nil {
		d.t.Fatalf("%s: %v", gen.Format(args), err)
	}
	return want, got
}

func (d *duel) fail(what string, want, got []byte) {
	d.t.Helper()
	var before []byte
	for _, args := range d.told {
		before = append(append(before, gen.Format(args)...), '\n')
	}
	d.t.Fatalf("%s differs from Redis:\nredis: %s\nring:  %s\nthe commands:\n%s", what, shorten(want), shorten(got), before)
}
