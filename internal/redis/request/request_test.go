package request

import (
	"bytes"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/eval"
)

func exec(watched, key string) [][]byte {
	t := eval.Transaction{
		Watched:  []eval.WatchedKey{{Key: []byte(watched)}},
		Commands: []Command{{Args: bytes.Fields([]byte("set " + key + " v"))}},
	}
	return t.Encode(true)
}

// Every station of a request asks about its keys. If each decoded the transaction again, EXEC would be slower.
func TestATransactionIsDecodedOnce(t *testing.T) {
	c := NewCommand(exec("w", "k")...)
	clones, _ := Clone([]Command{c})
	for _, c := range []Command{c, clones[0]} {
		if n := testing.AllocsPerRun(10, func() {
			if c.CheckNested() != nil || c.UsesOtherKeys() || c.Growth() != eval.DataGrowth || !c.EachKey(func(uint8, []byte) bool { return true }) {
				t.Error("the answers are not those for a SET")
			}
		}); n > 0 {
			t.Errorf("%v allocations", n)
		}
	}
}

// A transaction with the keys of its earlier arguments would go to the wrong tablet.
func TestATransactionFollowsItsArguments(t *testing.T) {
	wantKeys := func(c *Command, want ...string) {
		t.Helper()
		var got []string
		c.EachKey(func(_ uint8, key []byte) bool { got = append(got, string(key)); return true })
		if !slices.Equal(got, want) {
			t.Errorf("the keys are %q, want %q", got, want)
		}
	}
	c := NewCommand(exec("w", "k")...)
	clones, _ := Clone([]Command{c})
	for _, arg := range c.Args {
		clear(arg)
	}
	wantKeys(&clones[0], "w", "k")
	c.Args = exec("x", "y")
	wantKeys(&c, "x", "y")
}
