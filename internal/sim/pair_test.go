package sim

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/eval"
)

// A key that is being moved may have a version that RESP shows as negative. The values beside it are judged all the same.
func TestAnUnwatchableVersionIsRead(t *testing.T) {
	both := pairState{{value: "v", there: true}, {value: "v", there: true}}
	o := op{verb: observe, known: true, reply: "*2\r\n*2\r\n:7\r\n:-2\r\n" + mgetReply(both)}
	if versions, _ := watched(o.reply); versions != [2]uint64{7, eval.Unwatchable} {
		t.Errorf("the versions are %v", versions)
	}
	right, _ := stepPair(both, &o)
	if wrong, _ := stepPair(pairState{}, &o); !right || wrong {
		t.Errorf("the reply fits its own values: %v; others: %v", right, wrong)
	}
}
