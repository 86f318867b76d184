package hot

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
)

// maxWork bounds the work of a read of a copy (see eval.View.Spend). It suffices to read all of the largest one. A command that
// takes more goes to the leader, which runs only a few long reads at a time.
const maxWork = 16 << 20

// readWork is the work of reading an element, without its bytes.
const readWork = 64

var errLeader = errors.New("hot: the leader has to answer")

// view is the eval.View of one read of a copy. It has only the methods for reading one key, and all others panic.
type view struct {
	eval.View // nil

	cmd      request.Command
	key      []byte
	value    *value
	elements elements
	now      int64
	maxValue int
	work     int
	random   rand.PCG
}

var views = sync.Pool{New: func() any { return new(view) }}

// evaluate appends the reply to a read of the copy's key. It returns out and false if the leader has to answer: the command needs more
// than the copy, or too much work.
func (v *value) evaluate(out []byte, cmd *request.Command, key []byte, now time.Duration, maxValue int) (reply []byte, ok bool) {
	w := views.Get().(*view)
	*w = view{cmd: *cmd, key: key, value: v, now: v.time + max(now-v.sent, 0).Milliseconds(), maxValue: maxValue}
	w.random.Seed(uint64(now), uint64(len(out)))
	defer func() {
		if recover() != nil {
			reply, ok = out, false
		}
		*w = view{}
		views.Put(w)
	}()
	return command.Evaluate(w, cmd.Spec, cmd.Args, out), true
}

// Get implements eval.View.
func (w *view) Get(key []byte) (record.Record, bool) {
	if !bytes.Equal(key, w.key) {
		panic(errLeader)
	}
	w.Spend(eval.RecordWork + len(w.value.record.Value))
	return w.value.record, w.value.exists
}

// Elements implements eval.View.
func (w *view) Elements(record.Elements) collection.Elements {
	w.elements = elements{sorted: w.value.elements.sorted, view: w}
	return &w.elements
}

// Spend implements eval.View.
func (w *view) Spend(n int) (sum int) {
	w.work += n
	if w.work > maxWork {
		panic(errLeader)
	}
	return w.work
}

// CountRead implements eval.View.
func (w *view) CountRead(bytes int) { w.Spend(readWork + bytes) }

// Now implements eval.View. It is a little later than the tablet's time, by the way of the fetch to the leader.
func (w *view) Now() int64 { return w.now }

// Selected implements eval.View.
func (w *view) Selected() uint8 { return w.cmd.Database }

// RESP3 implements eval.View.
func (w *view) RESP3() bool { return w.cmd.RESP3 }

// Format implements eval.View, as for all reads.
func (w *view) Format() format.Number { return format.Newest }

// Random implements eval.View.
func (w *view) Random() uint64 { return w.random.Uint64() }

// Memory implements eval.View.
func (w *view) Memory() eval.Memory { return eval.FixedMemory }

// MaxValue implements eval.View.
func (w *view) MaxValue() int { return w.maxValue }
