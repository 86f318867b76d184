package coordinator

import (
	"strconv"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// A million short keys fit into one command, and would take more memory than a small node has before the first one is fetched.
func TestDeclaredKeysStayWithinTheMemoryOfABatch(t *testing.T) {
	const most = 100
	del := func(keys int, name func(i int) string) item {
		args := [][]byte{[]byte("DEL")}
		for i := range keys {
			args = append(args, []byte(name(i)))
		}
		c := request.NewCommand(args...)
		return item{command: &c}
	}
	e := evaluation{
		items: []item{
			del(most+1, strconv.Itoa),
			del(10*most, func(int) string { return "0" }),
			del(most, strconv.Itoa),
			del(1, func(int) string { return "one more" }),
			del(1, func(int) string { return "for the next batch" }),
		},
		data: newFetched(slot.Uniform(4), nil, false), draft: statemachine.NewDraft(statemachine.DraftConfig{Format: format.Newest}),
	}
	e.data.maxBytes = most * e.data.keyBytes
	e.wantDeclared()
	if len(e.items) != 4 || len(e.data.keys) != most+1 {
		t.Errorf("the batch has %d commands and %d keys", len(e.items), len(e.data.keys))
	}
	for i, it := range e.items {
		if refused := it.problem != ""; refused != (i == 0) {
			t.Errorf("command %d has the problem %q", i, it.problem)
		}
	}
}
