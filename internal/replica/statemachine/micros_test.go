package statemachine

import (
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

var askTime = words("EVAL", "local a, b = redis.call('time'), redis.call('time') assert(a[2] == b[2]) return a[1] * 1e6 + a[2]", "0")

// A limiter names each request by TIME. So no two scripts get the same answer, even if the tablet time does not pass: neither in one
// entry, nor at a replica that has only the stored head, nor in the halves of a split.
func TestTimeRisesFromScriptToScript(t *testing.T) {
	p := newPart(t)
	p.state.slots = slot.All
	next := int64(someTime) * 1000
	want := func(when string, replies [][]byte) {
		t.Helper()
		for _, reply := range replies {
			if string(reply) != string(resp.AppendInt(nil, next)) {
				t.Fatalf("%s, TIME is %q, want %d", when, reply, next)
			}
			next++
		}
	}
	want("in one entry", p.do(askTime, askTime, askTime))
	p.flush()

	head, partition := codec.NewReader(p.state.Append(nil)), codec.NewReader(p.state.AppendPartition(nil))
	p.state = new(State)
	p.state.Decode(&head)
	p.state.DecodePartition(&partition)
	if !head.Done() || !partition.Done() {
		t.Fatal("the head cannot be decoded")
	}
	p.resume()
	want("after a restart", p.do(askTime))

	p.prepare()
	upper := p.split(p.count())
	want("in the lower half", p.do(askTime))
	next--
	want("in the upper half", upper.do(askTime))

	next = (someTime - 5) * 1000
	want("after the time was set back", p.apply(Entry{Kind: SetTime, ID: RequestID{Number: p.index + 1}, Time: someTime - 5, Commands: []request.Command{askTime}}).Replies)
}
