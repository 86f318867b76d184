package serial

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/resp"
)

// play executes operations one after the other on a single view. It leaves out the commands for which skip returns true, after
// it has taken their replies.
func play(t *testing.T, skip func(args []string) bool) error {
	h, r, view := New("t"), rand.New(rand.NewPCG(1, 2)), &memview.View{Time: 1}
	do := func(args ...string) string {
		var words [][]byte
		for _, a := range args {
			words = append(words, []byte(a))
		}
		if skip(args) {
			defer view.Savepoint()()
		}
		v, _, err := resp.Parse(command.Evaluate(view, command.Resolve(words), words, nil))
		if err != nil {
			t.Fatal(err)
		}
		return Text(v)
	}
	for now := range time.Duration(600) {
		o := h.Begin(r, true, 2*now)
		if o.Watch != nil {
			o.Watched([]string{do("GET", o.Watch[0]), do("GET", o.Watch[1])})
		}
		if len(o.Commands) == 1 {
			h.Answered(o, do(o.Commands[0]...), 2*now+1)
			continue
		}
		var replies []string
		for _, args := range o.Commands[1 : len(o.Commands)-1] {
			replies = append(replies, do(args...))
		}
		h.Answered(o, Array(replies...), 2*now+1)
	}
	return h.Check()
}

func TestASerialHistoryPasses(t *testing.T) {
	if err := play(t, func([]string) bool { return false }); err != nil {
		t.Error(err)
	}
}

// Half a transfer changes the sum, and a job that stays in its list is taken twice.
func TestLostChangesAreFound(t *testing.T) {
	for _, name := range []string{"INCRBY", "BRPOP", "LMOVE", "MSET", "DEL", "EVAL"} {
		err := play(t, func(args []string) bool { return args[0] == name })
		if err == nil || !strings.Contains(err.Error(), "not strictly serializable") {
			t.Errorf("%s has no effect, and the check returns %v", name, err)
		}
	}
}
