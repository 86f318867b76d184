package server

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/costly"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// fixedMemory lists the commands of the session whose arguments are a few fixed words or numbers, so their memory does not depend on them.
var fixedMemory = strings.Fields(`bgsave flushall flushdb function|flush lolwut quit replconf script|debug script|flush swapdb wait waitaof
	quord.ca quord.clients quord.hints quord.leave quord.recover quord.ring quord.slowlog quord.split`)

// A new command has to show what it takes at worst, or one call of it may kill a node.
func TestEveryCommandOfTheSessionHasACostlyInput(t *testing.T) {
	has := map[*eval.Spec]bool{}
	for _, s := range costly.Read(t) {
		for _, line := range s.Inputs {
			has[command.Resolve(bytes.Fields([]byte(line)))] = true
		}
	}
	for _, s := range command.All() {
		name := s.FullName()
		takesArguments := s.Arity != 1+strings.Count(name, "|")
		if s.Where == eval.Tablet || len(s.Subcommands) > 0 || !takesArguments {
			continue
		}
		if has[s] == slices.Contains(fixedMemory, name) {
			t.Errorf("%s needs its costliest inputs in testdata/costliest.txt, unless it is in fixedMemory", name)
		}
	}
}

// No command of the session takes more memory than a node has for a command.
func TestSessionsStayWithinTheirMemory(t *testing.T) {
	if !costly.Prepare(t) {
		return
	}
	for _, section := range short.First(2, costly.Read(t)) {
		t.Run(section.Name, func(t *testing.T) {
			limit := section.MiB << 20
			s := newTestServer(t, Config{MaxValue: limit, MaxBatchBytes: limit / 32, MaxSubscribed: int64(limit / 4)}, newFakeNode(t, 4))
			for _, line := range section.Inputs {
				input := resp.AppendCommand(resp.AppendCommand(nil, costly.Expand(strings.Fields(line))...), "QUIT")
				var reply []byte
				taken := costly.Taken(costly.TakenPerCounted*limit, func() { reply = s.startOfReply(input) })
				if taken > costly.TakenPerCounted*limit {
					t.Errorf("%s takes %.1f times the limit, and answers %q", line, float64(taken)/float64(limit), reply)
				}
				if bytes.Contains(reply, []byte("wrong number of arguments")) || bytes.Contains(reply, []byte("ERR unknown")) {
					t.Errorf("%s answers %q", line, reply)
				}
				t.Logf("%s: %d KiB, %.60q", line, taken>>10, reply)
			}
		})
	}
}

// startOfReply sends an input that ends with QUIT on a new connection, and drops all but the first bytes of the replies.
func (s *testServer) startOfReply(input []byte) []byte {
	c := s.dial()
	c.send(input)
	start, err := io.ReadAll(io.LimitReader(c.conn, 100))
	if err != nil {
		s.t.Fatal(err)
	}
	c.closed()
	return start
}

// With a copy for each pattern, one long message would kill a node with many subscribers.
func TestPatternsShareALongMessage(t *testing.T) {
	const patterns = 20
	s, payload := newTestServer(t, Config{}, newFakeNode(t, 1)), strings.Repeat("x", 4*freeReplies)
	var clients []*client
	for i := range patterns {
		c := s.dial()
		c.do("HELLO", fmt.Sprint(2+i%2))
		c.do("PSUBSCRIBE", fmt.Sprintf("[c%d]", i))
		c.do("SUBSCRIBE", "c")
		clients = append(clients, c)
	}
	s.dial().do("PUBLISH", "c", payload)
	for i, c := range clients {
		kind := "*>"[i%2 : i%2+1]
		c.raw("", string(resp.AppendBulk([]byte(kind+"3\r\n$7\r\nmessage\r\n$1\r\nc\r\n"), payload)))
		head := resp.AppendBulk([]byte(kind+"4\r\n$8\r\npmessage\r\n"), fmt.Sprintf("[c%d]", i))
		c.raw("", string(resp.AppendBulk(resp.AppendBulk(head, "c"), payload)))
	}
	var body []byte
	m := pubsub.Message{Channel: []byte("c"), Payload: []byte(payload), Patterns: []string{"*"}}
	if a, b := encodeFor(&topic{}, &m, &body), encodeFor(&topic{}, &m, &body); &a.encoded[0] != &b.encoded[0] {
		t.Error("each topic has its own copy")
	}
}
