package command_test

import (
	"bytes"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
)

// A transaction that only reads is divided over tablets with different clocks, unless a command has the flag UsesTime.
func TestReadsThatUseTheTime(t *testing.T) {
	const now, later = 1_000_000, 1_005_000
	differing := map[string]bool{}
	for _, group := range allGroups {
		commands, view := gen.New(gen.Config{Seed: 1, Now: now, MaxValue: 4096, Group: group}), &memview.View{Time: now, Max: 4096}
		for range 10_000 {
			args := commands.Next()
			cmd := eval.Command{Args: args, Spec: command.Resolve(args)}
			if cmd.Spec == nil || cmd.Spec.Eval == nil || cmd.UsesOtherKeys() {
				continue
			}
			random := view.Source
			reply := evaluate(view, args, nil)
			lasts := func(_ uint8, key []byte) bool { r, _ := view.Get(key); return r.DueAt() == 0 || r.DueAt() > later }
			if cmd.Spec.IsWrite() || !cmd.EachKey(lasts) {
				continue
			}
			view.Time, view.Source = later, random
			if !bytes.Equal(reply, evaluate(view, args, nil)) {
				differing[cmd.Spec.FullName()] = true
				if cmd.Spec.Flags&eval.UsesTime == 0 {
					t.Fatalf("the reply to %s depends on the time, but it lacks the flag", gen.Format(args))
				}
			}
			view.Time = now
		}
	}
	if !differing["pttl"] || !differing["xpending"] {
		t.Errorf("only these replies have changed with the time: %v", differing)
	}
}
