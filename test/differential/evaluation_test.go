package differential

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	maxValue = 1 << 20
	// installedValkey is the program that tools/conda.sh installs.
	installedValkey = "../../bin/tools/valkey/bin/valkey-server"
)

var (
	seeds    = flag.Int("seeds", 2, "sequences of commands to compare")
	seed     = flag.Uint64("seed", 1, "the first seed")
	valkey   = flag.String("valkey", installedValkey, "the program valkey-server, version 9, to compare commands that Redis 7.0 lacks")
	commands = flag.Int("commands", 6000, "commands of each sequence")
)

func newTestRedis(t *testing.T) *Redis { return newTestServer(t, "redis-server") }

// newTestValkey skips the test if no valkey-server is installed.
func newTestValkey(t *testing.T) *Redis {
	t.Helper()
	short.Skip(t, short.Program)
	if _, err := os.Stat(*valkey); *valkey == installedValkey && errors.Is(err, fs.ErrNotExist) {
		t.Skip("valkey-server is not installed: tools/conda.sh installs it, or says why it cannot")
	}
	return newTestServer(t, *valkey)
}

func newTestServer(t *testing.T, program string) *Redis {
	t.Helper()
	short.Skip(t, short.Program)
	r, err := StartRedis(program, maxValue)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return r
}

func do(t *testing.T, r *Redis, args ...string) []byte {
	t.Helper()
	words := make([][]byte, len(args))
	for i, a := range args {
		words[i] = []byte(a)
	}
	reply, err := r.Do(words)
	if err != nil {
		t.Fatal(err)
	}
	return reply
}

// A program written for Redis gets the same replies, errors and data from Quord.
func TestEvaluationAgreesWithRedis(t *testing.T) {
	redis := newTestRedis(t)
	for s := *seed; s < *seed+uint64(*seeds); s++ {
		t.Run(fmt.Sprintf("seed=%d", s), func(t *testing.T) { compare(t, redis, gen.Config{Seed: s, UpTo: gen.Redis70}, 3) })
	}
}

// Job queues, sessions and leaderboards get the same replies and data from collections.
func TestCollectionsAgreeWithRedis(t *testing.T) {
	redis := newTestRedis(t)
	for _, group := range gen.Collections() {
		for s := *seed; s < *seed+uint64(*seeds); s++ {
			t.Run(fmt.Sprintf("%s seed=%d", group, s), func(t *testing.T) { compare(t, redis, gen.Config{Seed: s, UpTo: gen.Redis70, Group: group}, 3) })
		}
	}
}

// Values move between Quord and Redis with DUMP and RESTORE, so both write the same payloads.
func TestDumpsAgreeWithRedis(t *testing.T) {
	compare(t, newTestRedis(t), gen.Config{Seed: *seed, UpTo: gen.Redis70, Only: []string{
		"set", "append", "setrange", "incr", "incrbyfloat", "dump", "restore", "get", "pttl", "expire",
	}}, 3)
}

// Programs that release locks with the commands of Valkey get its replies.
func TestEvaluationAgreesWithValkey(t *testing.T) {
	cfg := gen.Config{Seed: *seed, UpTo: 1, Only: []string{
		"set", "delifeq", "get", "incr", "append", "expire", "pttl", "lpush",
	}}
	compare(t, newTestValkey(t), cfg, 3)
}

// Caches and sessions that let single fields of a hash expire get the replies of Valkey, and other commands on hashes keep or remove
// an expiry as there.
func TestFieldExpiryAgreesWithValkey(t *testing.T) {
	server := newTestValkey(t)
	for s := *seed; s < *seed+uint64(*seeds); s++ {
		t.Run(fmt.Sprintf("seed=%d", s), func(t *testing.T) { compare(t, server, gen.Config{Seed: s, Group: "hash", UpTo: 1}, 3) })
	}
}

// Most clients still use RESP2. Quord converts its replies, and the result must equal the reply of Redis.
func TestEvaluationAgreesWithRedisInRESP2(t *testing.T) {
	redis := newTestRedis(t)
	compare(t, redis, gen.Config{Seed: *seed, UpTo: gen.Redis70}, 2)
	for _, group := range gen.Collections() {
		compare(t, redis, gen.Config{Seed: *seed, UpTo: gen.Redis70, Group: group}, 2)
	}
}

// convert converts a RESP3 reply to a version of the protocol.
func convert(t *testing.T, reply []byte, protocol int) []byte {
	if protocol == 3 {
		return reply
	}
	down, err := resp.Downgrade(nil, reply)
	if err != nil {
		t.Fatalf("%q cannot be converted: %v", reply, err)
	}
	return down
}

// compare sends one sequence of commands to Redis and to the evaluation, in a version of the protocol.
func compare(t *testing.T, redis *Redis, cfg gen.Config, protocol int) {
	do(t, redis, "HELLO", strconv.Itoa(protocol))
	do(t, redis, "FLUSHALL")
	do(t, redis, "SELECT", "0")
	do(t, redis, "SCRIPT", "FLUSH")
	do(t, redis, "FUNCTION", "LOAD", "REPLACE", gen.Library)
	view := &memview.View{Max: maxValue}
	if cfg.Group == "stream" && cfg.UpTo == gen.Redis70 { // Redis 7.0 has the wrong lags too: see TestLagsAgreeWithRedis8
		view.Rules = format.GroupLags.Since - 1
	}
	command.Evaluate(view, command.Find([]byte("_function")), [][]byte{[]byte("_function"), []byte("load"), []byte(gen.Library)}, nil)
	view.SetRESP3(protocol == 3)
	cfg.Now, cfg.MaxValue, cfg.Databases = time.Now().UnixMilli(), maxValue, true
	sequence := gen.New(cfg)
	var history [][][]byte
	for i := range *commands {
		args := sequence.Next()
		history = append(history, args)
		if bytes.HasPrefix(bytes.ToLower(args[0]), []byte("sort")) {
			clearErrno(t, redis)
		}
		want, err := redis.Do(args)
		if err != nil {
			t.Fatalf("command %d, %s: %v", i, gen.Format(args), err)
		}
		view.Time = time.Now().UnixMilli()
		got := convert(t, evaluate(view, args), protocol)
		if refusesID(got) && !refusesID(want) { // apart from the documented sign or blank, the command must still agree
			got = convert(t, evaluate(view, withoutSigns(args)), protocol)
		}
		if !gen.Same(args, want, got) {
			t.Fatalf("command %d of seed %d differs from Redis:\n%s\nredis: %s\nquord: %s\nbefore that:\n%s",
				i, cfg.Seed, gen.Format(args), shorten(want), shorten(got), concerning(history))
		}
	}
}

func refusesID(reply []byte) bool { return bytes.HasPrefix(reply, []byte("-ERR Invalid stream ID ")) }

// signedNumber matches a number behind blanks or a plus sign. Redis accepts it as a stream ID, and Quord does not.
var signedNumber = regexp.MustCompile(`^(?: +\+?|\+)(\d+)$`)

func withoutSigns(args [][]byte) (digits [][]byte) {
	for _, a := range args {
		digits = append(digits, signedNumber.ReplaceAll(a, []byte("$1")))
	}
	return digits
}

// evaluate executes a command as a node does. It also supports SELECT.
func evaluate(view *memview.View, args [][]byte) []byte {
	if isSelect(args) {
		return selectDatabase(view, args)
	}
	spec, refusal := command.Check(args, nil)
	if spec == nil {
		return refusal
	}
	if spec.Name == "eval_ro" && len(args) > 1 { // a node stores the text before it executes the read
		command.Evaluate(view, command.Find([]byte("_loadscript")), [][]byte{[]byte("_loadscript"), args[1]}, nil)
	}
	changes := view.Changes
	reply := command.Evaluate(view, spec, args, nil)
	if !spec.IsWrite() && view.Changes != changes {
		return []byte("-a read has changed the data\r\n")
	}
	return reply
}

func isSelect(args [][]byte) bool { return bytes.EqualFold(args[0], []byte("select")) }

func selectDatabase(view *memview.View, args [][]byte) []byte {
	if spec, refusal := command.Check(args, nil); spec == nil {
		return refusal
	}
	n, err := strconv.Atoi(string(args[1]))
	switch {
	case err != nil:
		return []byte("-ERR value is not an integer or out of range\r\n")
	case n < 0 || n >= record.Databases:
		return []byte("-ERR DB index is out of range\r\n")
	}
	view.Select(uint8(n))
	return []byte("+OK\r\n")
}

// concerning lists the latest commands that share an argument with the last one.
func concerning(history [][][]byte) string {
	const most = 12
	last := history[len(history)-1]
	var lines []string
	for i := len(history) - 2; i >= 0 && len(lines) < most; i-- {
		if share(history[i], last) {
			lines = append(lines, gen.Format(history[i]))
		}
	}
	var out []byte
	for i := len(lines) - 1; i >= 0; i-- {
		out = append(append(out, lines[i]...), '\n')
	}
	return string(out)
}

func share(a, b [][]byte) bool {
	for _, x := range a[1:] {
		for _, y := range b[1:] {
			if bytes.Equal(x, y) {
				return true
			}
		}
	}
	return false
}

func shorten(b []byte) string {
	if len(b) > 300 {
		return fmt.Sprintf("%q...(%d bytes)", b[:300], len(b))
	}
	return fmt.Sprintf("%q", b)
}
