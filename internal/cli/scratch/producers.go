package scratch

import (
	"time"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
)

// forgetting returns the entry that replays a command. XADD forgets expired messages of idempotent producers, but the clock of a replay
// stands still. So the replayed one takes the time from its ID, which is when the source has added the entry, unless it lies in the future.
func forgetting(s *eval.Spec) *eval.Spec {
	if s.Name != "xadd" {
		return s
	}
	timed := *s
	timed.Eval = func(v eval.View, args [][]byte, out []byte) []byte {
		out = s.Eval(v, args, out)
		if x, found, ok := collection.OpenStream(v, args[1]); found && ok && x.Producers.Messages > 0 {
			x.ForgetExpiredAt(int64(min(x.Last.Time, uint64(time.Now().UnixMilli()))))
			x.Save()
		}
		return out
	}
	return &timed
}
