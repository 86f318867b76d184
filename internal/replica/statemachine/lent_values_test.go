package statemachine

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A long value is lent only if it is the whole reply. Otherwise a session would send it behind the reply to a transaction or a script,
// and the client would take its lines for later replies.
func TestOnlyAWholeReplyIsLent(t *testing.T) {
	const script = "return {redis.pcall(unpack(ARGV)), 1}"
	p, long := newPart(t), strings.Repeat("x", eval.LongValue)
	p.apply(Entry{Kind: Write, ID: RequestID{Number: 1}, Time: someTime, Commands: []request.Command{
		words("SET", "string", long), words("HSET", "hash", "f", long), words("RPUSH", "list", long), words("_loadscript", script),
	}})
	p.flush()
	read := func(c request.Command, lend bool) (ReadContext, string) {
		r := ReadContext{State: p.store, Time: someTime, Lend: lend, Shared: Sharing{Strings: new(SharedStrings)}}
		replies, _ := NewData(slot.All).Read(&r, []request.Command{c}, nil)
		return r, string(slices.Concat(replies...))
	}
	for _, line := range []string{"GET string", "QUORD.GET string", "HGET hash f", "LINDEX list 0"} {
		alone := words(strings.Fields(line)...)
		if r, _ := read(alone, true); len(r.Values) != 1 || string(r.Values[0]) != long {
			t.Errorf("%s lends %d values", line, len(r.Values))
		}
		queued := eval.Transaction{Commands: []eval.Command{{Args: alone.Args}, {Args: words("EXISTS", "hash").Args}}}
		for name, c := range map[string]request.Command{
			"a transaction": request.NewCommand(queued.Encode(false)...),
			"a script":      words(append([]string{"EVAL_RO", script, "0"}, strings.Fields(line)...)...),
		} {
			for _, lend := range []bool{true, false} {
				r, reply := read(c, lend)
				if lend && r.Long {
					continue // the worker copies the value
				}
				if want := "*2\r\n" + string(resp.AppendBulk(nil, long)) + ":1\r\n"; reply != want || r.Values != nil {
					t.Errorf("%s in %s replies %.60q (%d bytes), and lends %d values", line, name, reply, len(reply), len(r.Values))
				}
			}
		}
	}
}
