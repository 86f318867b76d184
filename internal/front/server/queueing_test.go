package server

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

// A command that changes the cluster may take hours, and cannot be undone with the rest of a transaction.
func TestCommandsOfOperatorsAreNotQueued(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	barred := 0
	for _, spec := range command.List() {
		if !strings.HasPrefix(spec.Name, "quord.") || spec.Flags&eval.Admin == 0 {
			continue
		}
		barred++
		c.want(`"OK"`, "MULTI")
		c.want("(error) ERR Command not allowed inside a transaction", slices.Insert(slices.Repeat([]string{"1"}, max(spec.Arity-1, 2)), 0, spec.Name)...)
		c.want("(error) "+errDiscarded, "EXEC")
	}
	if barred < 8 {
		t.Errorf("only %d commands of operators were tried", barred)
	}
}

// As in Redis, a write that needs memory is refused when it is queued. Reads and deletions are not.
func TestMultiRefusesWritesBeyondMaxmemory(t *testing.T) {
	node := newFakeNode(t, 1)
	c := newTestServer(t, Config{}, node).dial()
	node.full.Store(true)
	c.want(`"OK"`, "MULTI")
	c.want(`"QUEUED"`, "GET", "k")
	c.want(`"QUEUED"`, "DEL", "k")
	c.want("[(nil) (integer) 0]", "EXEC")
	c.want(`"OK"`, "MULTI")
	c.want("(error) OOM command not allowed when used memory > 'maxmemory'.", "SET", "k", "v")
	node.full.Store(false)
	c.want("(error) "+errDiscarded, "EXEC")
	c.want("(nil)", "GET", "k")
}
