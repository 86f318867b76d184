package coordinator

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// overtakers counts the commands that would wait for no other tablet with `quord set pipelines parallel` (package pipeline).
// It returns 0 if more than a tenth of the commands would still wait, because these bring their neighbours to the coordinator.
func overtakers(commands []request.Command) int {
	waiting := 0
	for i := range commands {
		s := commands[i].Spec
		repeated := i == 0 || s == commands[i-1].Spec
		if s.IsWrite() && s.Flags&eval.PlainStore == 0 && (!repeated || s.Flags&eval.Serial != 0) {
			waiting++
		}
	}
	if waiting > len(commands)/10 {
		return 0
	}
	return len(commands) - waiting
}
