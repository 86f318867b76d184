package statemachine

import (
	"bytes"
	"testing"

	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
)

// Without kv.Op.Loaded, a restore and the history would take more time and memory. With it, the keys of clients would not be cached.
func TestOnlyRestoresAndHistoryAreLoaded(t *testing.T) {
	c := newCarts(t)
	c.lead(0, "_attempt restore 7")
	store := func(key string, attempt uint32) request.Command {
		var b parts.Builder
		b.Begin(parts.String, 0, 0)
		b.Value([]byte("v"))
		cmd := words("quord.store", key, "0", string(b.End(true)))
		cmd.Attempt = attempt
		return cmd
	}
	imported := line("set imported v")
	imported.Attempt = 7
	// want checks that the entry has one loaded change, and which one.
	want := func(isIt func(key []byte) bool, commands ...request.Command) {
		t.Helper()
		id := RequestID{Number: c.index + 1, Low: c.index}
		c.apply(Entry{Kind: Write, ID: id, Time: someTime, Layout: c.state.layout.Number(), Commands: commands})
		ops, err := c.applier.Flush(nil)
		var loaded [][]byte
		for _, op := range ops {
			if op.Loaded {
				loaded = append(loaded, op.Key)
			}
		}
		if err != nil || len(ops) < len(commands) || len(loaded) != 1 || !isIt(loaded[0]) {
			t.Errorf("of %d changes, these are loaded: %q, %v", len(ops), loaded, err)
		}
	}
	want(func(key []byte) bool { return bytes.HasSuffix(key, []byte("restored")) },
		line("set before v"), store("restored", 7), line("set after v"), imported, store("unfenced", 0))
	on := backlog.Settings{ID: 1, Millis: 1 << 30, Bytes: 1 << 30, Revision: 1}
	c.apply(Entry{Kind: SetHistory, Commands: []request.Command{request.NewCommand(on.Append(nil))}})
	c.flush()
	want(func(key []byte) bool { return key[0] == backlog.Prefix }, line("set before v"), line("set after v"))
}
