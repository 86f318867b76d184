package pipeline

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// A command that waits for data is no part of a plan, except as a try (tries.go). If its keys lie in several tablets, it asks the leader of each source key
// (Questions). When one of them has data, a pop tries its first keys in their tablet (FirstKeys), and then all keys at the
// coordinator. So the priorities of the keys hold, and the first queue needs no coordinator.

// Question is the part of a condition (eval.Blocking) for the leader of one tablet.
type Question struct {
	Tablet    uint32
	Condition request.Command
}

// Questions divides a condition by the tablets of its keys. The first question is that with the first key.
func Questions(slots *slot.Map, condition request.Command) (questions []Question) {
	positions := map[uint32][]int{}
	for i, key := range condition.Spec.Keys(condition.Args) {
		tablet := slots.TabletOf(condition.Database, key)
		if positions[tablet] == nil {
			questions = append(questions, Question{tablet, condition})
		}
		positions[tablet] = append(positions[tablet], i)
	}
	if len(questions) <= 1 {
		tablet, _ := TabletOf(slots, condition)
		return []Question{{tablet, condition}}
	}
	for i, q := range questions {
		questions[i].Condition.Args = eval.ConditionOf(condition.Args, positions[q.Tablet])
	}
	return questions
}

// FirstKeys returns a pop with its first keys only, as far as these lie in one tablet. It returns false for other commands.
func FirstKeys(slots *slot.Map, cmd request.Command) (first request.Command, ok bool) {
	keys := cmd.Spec.Keys(cmd.Args)
	if len(keys) == 0 || Moving(slots, &cmd) {
		return cmd, false
	}
	n, tablet := 1, slots.TabletOf(cmd.Database, keys[0])
	for n < len(keys) && slots.TabletOf(cmd.Database, keys[n]) == tablet {
		n++
	}
	cmd.Args = cmd.Spec.PopFromFirst(cmd.Args, n)
	return cmd, cmd.Args != nil
}
