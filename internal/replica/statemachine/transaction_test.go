package statemachine

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// transaction returns the command for a transaction. Each of its commands is a line of words.
func transaction(lines ...string) request.Command {
	var tx eval.Transaction
	for _, line := range lines {
		var args [][]byte
		for word := range strings.FieldsSeq(line) {
			args = append(args, []byte(word))
		}
		tx.Commands = append(tx.Commands, eval.Command{Args: args})
	}
	return request.NewCommand(tx.Encode(true)...)
}

// A transaction that is stopped at its limit leaves nothing: no record, no expiry, and no change of the number of keys.
// Another command of the same entry keeps its effect.
func TestAStoppedTransactionLeavesNothing(t *testing.T) {
	p := newPart(t)
	p.apply(Entry{Kind: Write, ID: RequestID{Number: 1}, Commands: []request.Command{words("SET", "a", "1", "PX", "5000"), words("SET", "b", "2")}})
	p.flush()
	before := values(t, p.store)

	long := strings.Repeat("v", 1<<20)
	lines := []string{"DEL a", "SET c 3 PX 1000", "SET b 4"}
	for range 70 {
		lines = append(lines, "SET d "+long, "COPY d e REPLACE")
	}
	r := p.apply(Entry{Kind: Write, ID: RequestID{Number: 2}, Commands: []request.Command{transaction(lines...), words("SET", "b", "2")}})
	p.flush()
	if reply := string(r.Replies[0]); !strings.HasPrefix(reply, "-EXECABORT Transaction discarded because it reads and writes too much") {
		t.Errorf("the transaction was answered with %.100s", reply)
	}
	if after := values(t, p.store); after != before || p.state.Keys.Total() != 2 {
		t.Errorf("before:\n%s\nafter, with %d keys:\n%.2000s", before, p.state.Keys.Total(), after)
	}
	if r := p.apply(Entry{Kind: Write, ID: RequestID{Number: 3}, Commands: []request.Command{transaction("DEL a", "SET c 3", "GET b")}}); string(r.Replies[0]) != "*3\r\n:1\r\n+OK\r\n$1\r\n2\r\n" {
		t.Errorf("the next transaction was answered with %q", r.Replies[0])
	}
}

// After a split, a transaction with one key in the other tablet must not execute the rest.
func TestATransactionWithAKeyOfTheOtherHalfIsRefused(t *testing.T) {
	p := newPart(t)
	p.prepare()
	p.split(p.count())
	own, other := "a", "b" // slots 15495 and 3300
	if p.state.Excludes([]request.Command{words("GET", own)}) {
		own, other = other, own
	}
	r := p.apply(Entry{Kind: Write, ID: RequestID{Number: 1}, Commands: []request.Command{transaction("SET "+own+" 1", "SET "+other+" 1")}})
	if r.Outcome != request.Moved || p.state.Keys.Total() != 0 {
		t.Errorf("outcome %s, %d keys", r.Outcome, p.state.Keys.Total())
	}
	if r := p.apply(Entry{Kind: Write, ID: RequestID{Number: 2}, Commands: []request.Command{transaction("SET " + own + " 1")}}); r.Outcome != request.Done {
		t.Errorf("a transaction on an own key: %s", r.Outcome)
	}
}

// A command that has no effect undoes none of the commands before it, not even an exchange of databases, which changes no record.
func TestARefusedCommandLeavesAnExchangeOfDatabases(t *testing.T) {
	p := newPart(t)
	p.apply(Entry{Kind: Write, ID: RequestID{Number: 1}, Commands: []request.Command{words("SET", "a", "1")}})
	r := p.apply(Entry{Kind: Write, ID: RequestID{Number: 2}, Commands: []request.Command{transaction("SWAPDB 0 1", "FUNCTION DELETE missing", "EXISTS a")}})
	if got := string(r.Replies[0]); !strings.HasPrefix(got, "*3\r\n+OK\r\n-") || !strings.HasSuffix(got, ":0\r\n") {
		t.Errorf("the transaction was answered with %q", got)
	}
	if r := p.apply(Entry{Kind: Write, ID: RequestID{Number: 3}, Commands: []request.Command{words("EXISTS", "a")}}); string(r.Replies[0]) != ":0\r\n" {
		t.Errorf("after the exchange, EXISTS replies %q", r.Replies[0])
	}
}
