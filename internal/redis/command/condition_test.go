package command_test

import (
	"bytes"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
)

// A condition holds exactly if its command has a reply. Otherwise a client would miss data, or try its command again and again. The test
// tries each command that waits after each sequence of three changes.
func TestConditionsAgreeWithTheirCommands(t *testing.T) {
	for _, kind := range []struct{ begin, changes, waiting []string }{
		{
			begin: []string{"XADD k 1-0 f v", "XGROUP CREATE k g 1-0"},
			changes: []string{
				"XADD k 2-0 f v", "XADD k MAXLEN 0 3-0 f v", "XDEL k 1-0", "XDEL k 2-0", "XSETID k 5-0", "XTRIM k MINID 2", "XGROUP SETID k g 0",
				"XREADGROUP GROUP g c STREAMS k >", "XGROUP DESTROY k g", "DEL k", "SET k v",
			},
			waiting: []string{
				"XREAD BLOCK 0 STREAMS k 0", "XREAD BLOCK 0 STREAMS k 1-0", "XREAD BLOCK 0 COUNT 1 STREAMS none k 0 2",
				"XREAD BLOCK 0 STREAMS k 18446744073709551615-18446744073709551615", "XREAD BLOCK 0 STREAMS k nonsense",
				"XREADGROUP GROUP g c BLOCK 0 STREAMS k >", "XREADGROUP GROUP g c BLOCK 0 NOACK STREAMS k >", "XREADGROUP GROUP g c BLOCK 0 STREAMS k 0",
			},
		},
		{
			changes: []string{"RPUSH k a", "LPOP k", "ZADD k 1 a", "ZPOPMIN k", "DEL k", "SET k v", "SET other v"},
			waiting: []string{
				"BLPOP none k 0", "BRPOP k 0", "BLMOVE k other LEFT RIGHT 0", "BRPOPLPUSH k other 0", "BLMPOP 0 2 none k LEFT",
				"BLMOVEM k other LEFT RIGHT 0 COUNT 2 OBO", "BLMOVEM k other LEFT RIGHT 0 EXACTLY 2 BULK",
				"BZPOPMIN none k 0", "BZPOPMAX k 0", "BZMPOP 0 1 k MIN COUNT 2",
			},
		},
	} {
		n := len(kind.changes)
		for i := range n * n * n {
			lines := append(kind.begin[:len(kind.begin):len(kind.begin)], kind.changes[i%n], kind.changes[i/n%n], kind.changes[i/n/n])
			for _, waiting := range kind.waiting {
				view := &memview.View{Time: 1_000_000}
				do := func(args [][]byte) []byte { return evaluate(view, args, nil) }
				for _, line := range lines {
					do(bytes.Fields([]byte(line)))
				}
				args := bytes.Fields([]byte(waiting))
				holds := string(do(command.Lookup(args[0]).Blocking.Condition(args, 0, 0))) != ":0\r\n"
				if reply := do(args); holds == eval.IsNothing(reply) {
					t.Fatalf("after %q, %s replies %q, and its condition is %t", lines, waiting, reply, holds)
				}
			}
		}
	}
}
