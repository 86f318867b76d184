package differential

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/breadth"
)

// The body of the scripts and functions executes the commands in its arguments, each of which begins with the number of its words.
const (
	calls = `local replies, at = {}, 1
while at <= #ARGV do
	local n = tonumber(ARGV[at])
	replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + n))
	at = at + n + 1
end
return replies`
	contextLibrary = "#!lua name=contexts\nlocal function calls(KEYS, ARGV) " + calls + " end\nredis.register_function('writing', calls)\n" +
		"redis.register_function{function_name = 'reading', callback = calls, flags = {'no-writes'}}"
	// mostUnpacked is the bound of Lua's unpack.
	mostUnpacked = 7000
)

// commandContext is a way to send commands.
type commandContext struct {
	name   string
	reads  bool // it takes only reads
	script []string
	multi  bool
	alone  bool // each command waits for its reply
}

var commandContexts = []commandContext{
	{name: "alone", alone: true},
	{name: "pipeline"},
	{name: "MULTI that reads", multi: true, reads: true},
	{name: "MULTI that writes", multi: true},
	{name: "EVAL_RO", script: []string{"EVAL_RO", calls}, reads: true},
	{name: "EVAL with no-writes", script: []string{"EVAL", "#!lua flags=no-writes,allow-cross-slot-keys\n" + calls}, reads: true},
	{name: "EVAL", script: []string{"EVAL", calls}},
	{name: "FCALL_RO", script: []string{"FCALL_RO", "reading"}, reads: true},
	{name: "FCALL", script: []string{"FCALL", "writing"}},
}

// takes reports whether all commands can be sent in the context.
func (c commandContext) takes(commands []breadth.Command) bool {
	return !slices.ContainsFunc(commands, func(args breadth.Command) bool {
		s := command.Resolve(args)
		switch {
		case c.reads && s.IsWrite(), c.alone && s.Name == "multi":
			return true
		case c.script != nil && (s.Flags&eval.NoScript != 0 || len(args) > mostUnpacked || c.reads && s.Name == "pfcount"): // in Redis it may write
			return true
		}
		return (c.multi || c.script != nil) && (s.Evaluation() == nil || s.FullName() == "object|freq") // as doc/commands.md says
	})
}

// surround puts other commands before and after some, so that no reply is the first or the last of the whole.
func (c commandContext) surround(commands []breadth.Command, other string) []breadth.Command {
	if c.alone {
		return commands
	}
	last := wordsOf("GET", other)
	if !c.reads && c.name != "pipeline" {
		last = wordsOf("SET", other, "written")
	}
	return slices.Concat([]breadth.Command{wordsOf("GET", other)}, commands, []breadth.Command{last})
}

// send executes commands in the context, and returns the reply to each. An error of the whole stands for the reply to each command.
func (c commandContext) send(t *testing.T, r *Redis, keys []string, commands []breadth.Command) (replies [][]byte) {
	t.Helper()
	switch {
	case c.alone:
		for _, args := range commands {
			replies = append(replies, exchange(t, r, args)...)
		}
		return replies
	case c.multi:
		replies = exchange(t, r, slices.Concat([]breadth.Command{wordsOf("MULTI")}, commands, []breadth.Command{wordsOf("EXEC")})...)
	case c.script != nil:
		call := wordsOf(slices.Concat(c.script, []string{strconv.Itoa(len(keys))}, keys)...)
		for _, args := range commands {
			call = append(append(call, strconv.AppendInt(nil, int64(len(args)), 10)), args...)
		}
		replies = exchange(t, r, call)
	default:
		return exchange(t, r, commands...)
	}
	whole := replies[len(replies)-1]
	n, rest, err := resp.Elements(whole)
	if err != nil || n != len(commands) {
		return slices.Repeat([][]byte{whole}, len(commands))
	}
	replies = nil
	for range n {
		size, err := resp.Len(rest)
		if err != nil {
			t.Fatalf("%s: %v in %s", c.name, err, shorten(whole))
		}
		replies, rest = append(replies, rest[:size]), rest[size:]
	}
	return replies
}

// exchange sends commands as one pipeline, and returns their replies. It fails unless the connection is in step afterwards.
func exchange(t *testing.T, r *Redis, commands ...breadth.Command) (replies [][]byte) {
	t.Helper()
	if err := r.conn.SetDeadline(time.Now().Add(4 * replyTimeout)); err != nil {
		t.Fatal(err)
	}
	written := make(chan error, 1)
	write := func(commands ...breadth.Command) {
		var out []byte
		for _, args := range commands {
			out = resp.AppendArray(out, len(args))
			for _, word := range args {
				out = resp.AppendBulk(out, word)
			}
		}
		_, err := r.conn.Write(out)
		written <- err
	}
	read := func(n int) {
		t.Helper()
		for range n {
			reply, err := readReply(r.r, nil)
			if err != nil {
				t.Fatalf("%s, reply %d: %v", addrOf(r), len(replies), err)
			}
			replies = append(replies, reply)
		}
		if err := <-written; err != nil {
			t.Fatal(err)
		}
	}
	go write(commands...) // a server may reply before it has read all
	read(len(commands))
	write(wordsOf("ECHO", "in step"))
	read(1)
	if last := replies[len(commands)]; !bytes.Equal(last, resp.AppendBulk(nil, "in step")) {
		t.Fatalf("the connection to %s is out of step: %s follows %s", addrOf(r), shorten(last), shorten(replies[len(commands)-1]))
	}
	return replies[:len(commands)]
}

func wordsOf(words ...string) (args breadth.Command) {
	for _, word := range words {
		args = append(args, []byte(word))
	}
	return args
}

// nameOf returns the name of a command in capitals, with its subcommand.
func nameOf(args breadth.Command) string {
	return strings.ToUpper(command.Resolve(args).FullName())
}
