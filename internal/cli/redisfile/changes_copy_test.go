package redisfile

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/command"
)

// standbyPair is a server with the large key k, and a standby of it.
type standbyPair struct {
	from, to server
	changes  keycopy.Changes
	// beforeWrite, if not nil, is called once before the next write to the standby.
	beforeWrite func()
}

func newStandbyPair(t *testing.T) *standbyPair {
	return &standbyPair{from: newServer(t), to: newServer(t)}
}

// fill replaces the key by one of keysOfParts, and copies it.
func (p *standbyPair) fill(kind string) {
	p.change("DEL k")
	p.from.must("EVAL", keysOfParts[kind], 0)
	p.renew()
}

// change executes and notes commands, which are divided by semicolons.
func (p *standbyPair) change(commands string) {
	for text := range strings.SplitSeq(commands, ";") {
		var words []any
		var args [][]byte
		for word := range strings.FieldsSeq(text) {
			words, args = append(words, word), append(args, []byte(word))
		}
		p.from.must(words...)
		p.changes.Note(0, args, command.Resolve(args).Keys(args))
	}
}

// renew copies the changes. It returns the words that it has sent to the standby, and the elements of the replies.
func (p *standbyPair) renew() (work int) {
	t := p.to.t
	ask := func(ctx context.Context, commands [][]any) ([]any, error) {
		replies, err := p.to.in(0)(ctx, commands)
		work += len(slices.Concat(commands...)) + len(strings.Fields(fmt.Sprint(replies)))
		return replies, err
	}
	w := keycopy.Writer{Ask: func(ctx context.Context, _ int, commands [][]any) ([]any, error) {
		if before := p.beforeWrite; before != nil {
			p.beforeWrite = nil
			before()
		}
		return ask(ctx, commands)
	}}
	d := keycopy.Differ{
		From: &keycopy.Reader{Ask: p.from.in(0)}, To: &keycopy.Reader{Ask: ask}, Writer: &w, Copied: &keycopy.Copied{NoKeys: true},
		Same: func() {}, Changes: p.changes.Keys[0],
	}
	if err := d.Renew(t.Context(), []string{"k"}); err != nil {
		t.Fatal(err)
	}
	p.changes = keycopy.Changes{}
	return work
}

// content returns the key k as text, without the help of package keycopy.
func (s server) content() string {
	kind := s.must("TYPE", "k")
	read := map[any][]any{"set": {"SMEMBERS", "k"}, "hash": {"HKEYS", "k"}, "zset": {"ZRANGE", "k", 0, -1, "WITHSCORES"}}[kind]
	if read == nil {
		return fmt.Sprint(kind)
	}
	elements := s.must(read...).([]any)
	all := []any{kind, s.must("PEXPIRETIME", "k"), elements}
	if kind != "zset" {
		slices.SortFunc(elements, func(a, b any) int { return strings.Compare(a.(string), b.(string)) })
	}
	if kind == "hash" {
		all = append(all, s.must(append([]any{"HMGET", "k"}, elements...)...), s.must(append([]any{"HPEXPIRETIME", "k", "FIELDS", len(elements)}, elements...)...))
	}
	return fmt.Sprint(all...)
}

func (p *standbyPair) wantEqual(after string) {
	p.to.t.Helper()
	if from, to := p.from.content(), p.to.content(); from != to {
		p.to.t.Fatalf("after %s, the standby has %d bytes, %.100s, want %d, %.100s", after, len(to), to, len(from), from)
	}
}

// cheapChanges has the changes of keysOfParts that cost a standby only their own elements. Each # stands for a number.
var cheapChanges = map[string][]string{
	"set": {"SADD k # x# #", "SREM k # # x#", "PEXPIREAT k 9000000000#", "PERSIST k"},
	"hash": {
		"HSET k # v# x# #", "HMSET k x# v # #", "HDEL k # # x#", "HPEXPIREAT k 9000000000# FIELDS 2 # #", "HPERSIST k FIELDS 2 # #",
		"HSET k 7 v; HPEXPIREAT k 9000000000# FIELDS 1 7", "HPERSIST k FIELDS 1 7", "PEXPIREAT k 9000000000#", "PERSIST k",
	},
	"zset": {
		"ZINCRBY k 1.5 #", "ZADD k -# x# # #", "ZADD k XX CH GT # # # #", "ZADD k INCR # #", "GEOADD k CH 1 2 x# 3 4 #", "ZREM k # # x#",
		"ZPOPMIN k", "ZPOPMAX k 3", "ZPOPMIN k 2; ZADD k -inf x# -inf y# -inf z#", "ZREMRANGEBYRANK k 0 4; ZREMRANGEBYRANK k -2 -1",
		"ZREMRANGEBYSCORE k -inf 20", "PEXPIREAT k 9000000000#", "PERSIST k",
	},
}

func withNumbers(random *rand.Rand, commands string) string {
	for strings.Contains(commands, "#") {
		commands = strings.Replace(commands, "#", fmt.Sprint(1+random.IntN(2200)), 1)
	}
	return commands
}

// The work of a standby for a change of a large collection does not depend on the length of the collection.
func TestAStandbyCopiesOnlyChangedElements(t *testing.T) {
	p := newStandbyPair(t)
	for kind, changes := range cheapChanges {
		random := rand.New(rand.NewPCG(1, 1))
		p.fill(kind)
		for i := range len(changes) + short.Choose(3, 20) {
			some := []string{changes[i%len(changes)]}
			for i >= len(changes) && len(some) < 6 {
				some = append(some, changes[random.IntN(len(changes))])
			}
			commands := withNumbers(random, strings.Join(some, ";"))
			p.change(commands)
			if work := p.renew(); work > 150*len(some) {
				t.Errorf("%s costs the standby %d words", commands, work)
			}
			p.wantEqual(commands)
		}
	}
}

// A standby also gets the changes that name no elements, and a key that it has lost.
func TestAStandbyComparesWhatItCannotTell(t *testing.T) {
	p := newStandbyPair(t)
	var many string
	for i := range 1200 {
		many += fmt.Sprint(" ", i, " m", i)
	}
	p.fill("zset")
	for _, commands := range []string{
		"ZREMRANGEBYSCORE k 1000 1002; ZADD k 5 a 6 b 7 c",
		"ZINCRBY k 1 a; ZUNIONSTORE k 1 k WEIGHTS 2; ZINCRBY k 1 b",
		"ZADD k" + many + "; ZPOPMAX k 1100",
		"ZREMRANGEBYRANK k 0 -1; SADD k" + many,
		"SREM k" + many + "; HSET k" + many,
	} {
		p.change(commands)
		p.renew()
		p.wantEqual(fmt.Sprintf("%.60s", commands))
	}
	for kind, changes := range cheapChanges {
		p.fill(kind)
		lose := func() { p.to.must("DEL", "k") }
		p.change(strings.ReplaceAll(changes[0], "#", "8"))
		p.beforeWrite = lose
		p.renew()
		p.wantEqual("the loss of a " + kind + " during the copy")
		lose()
		p.change(strings.ReplaceAll(changes[0], "#", "9"))
		p.renew()
		p.wantEqual("the loss of a " + kind)
	}
}
