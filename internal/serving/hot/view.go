package hot

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
)

// maxWork bounds the work of a read of a copy (see eval.View.Spend). It suffices to read all of the largest one. A command that
// takes more goes to the leader, which runs only a few long reads at a time.
const maxWork = 16 << 20

// readWork is the work of reading an element, without its bytes.
const readWork = 64

var errLeader = errors.New("hot: the leader has to answer")

// view is the eval.View of one read of a copy. It can only read one key, and refuses everything else.
type view struct {
	cmd      request.Command
	key      []byte
	value    *value
	elements elements
	now      int64
	maxValue int
	work     int
	random   rand.PCG
	refused  bool
}

var views = sync.Pool{New: func() any { return new(view) }}

// evaluate appends the reply to a read of the copy's key. It returns out and false if the leader has to answer: the command needs more
// than the copy, or too much work.
func (v *value) evaluate(out []byte, cmd *request.Command, key []byte, now time.Duration, maxValue int) (reply []byte, ok bool) {
	w := views.Get().(*view)
	*w = view{cmd: *cmd, key: key, value: v, now: v.time + max(now-v.sent, 0).Milliseconds(), maxValue: maxValue}
	w.random.Seed(uint64(now), uint64(len(out)))
	defer func() {
		if w.refused { // any other panic is a fault, and goes on
			_ = recover() // its value is always errLeader
			reply, ok = out, false
		}
		*w = view{}
		views.Put(w)
	}()
	return command.Evaluate(w, cmd.Spec, cmd.Args, out), true
}

// refuse leaves the read to the leader. The caller panics with the result, because a command cannot be stopped otherwise.
func (w *view) refuse() error {
	w.refused = true
	return errLeader
}

// Get implements eval.View.
func (w *view) Get(key []byte) (record.Record, bool) {
	if !bytes.Equal(key, w.key) {
		panic(w.refuse())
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
		panic(w.refuse())
	}
	return w.work
}

// CountRead implements eval.View.
func (w *view) CountRead(bytes int) { w.Spend(readWork + bytes) }

// Hold implements eval.View.
func (w *view) Hold(bytes int) { w.Spend(bytes) }

// Now implements eval.View. It is a little later than the tablet's time, by the way of the fetch to the leader.
func (w *view) Now() int64 { return w.now }

// FieldTime implements eval.View.
func (w *view) FieldTime([]byte) int64 { return w.now }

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

// The other methods of eval.View need more than a copy.

func (w *view) Select(uint8)                             { panic(w.refuse()) }
func (w *view) SetRESP3(bool)                            { panic(w.refuse()) }
func (w *view) NextCommand()                             { panic(w.refuse()) }
func (w *view) Version([]byte) uint64                    { panic(w.refuse()) }
func (w *view) Put([]byte, record.Record)                { panic(w.refuse()) }
func (w *view) Delete([]byte)                            { panic(w.refuse()) }
func (w *view) Take([]byte) (record.Record, bool)        { panic(w.refuse()) }
func (w *view) NewElements([]byte) record.Elements       { panic(w.refuse()) }
func (w *view) NoteExpired([]byte, int64)                { panic(w.refuse()) }
func (w *view) Stamp(_ record.Stamp, _, _ []byte)        { panic(w.refuse()) }
func (w *view) Len() int64                               { panic(w.refuse()) }
func (w *view) Expiring() int64                          { panic(w.refuse()) }
func (w *view) Clear()                                   { panic(w.refuse()) }
func (w *view) Swap(_, _ uint8)                          { panic(w.refuse()) }
func (w *view) Full() bool                               { panic(w.refuse()) }
func (w *view) Savepoint() func()                        { panic(w.refuse()) }
func (w *view) Holds(uint8, []byte) bool                 { panic(w.refuse()) }
func (w *view) HoldsAll() bool                           { panic(w.refuse()) }
func (w *view) KeepsTogether(uint8) bool                 { panic(w.refuse()) }
func (w *view) Layout() *slot.Layout                     { panic(w.refuse()) }
func (w *view) Script(script.Digest) ([]byte, bool)      { panic(w.refuse()) }
func (w *view) StoreScript(script.Digest, []byte, bool)  { panic(w.refuse()) }
func (w *view) ClearScripts()                            { panic(w.refuse()) }
func (w *view) Libraries() collection.Elements           { panic(w.refuse()) }
func (w *view) Emit(...[]byte)                           { panic(w.refuse()) }
func (w *view) Notify(eval.EventClasses, string, []byte) { panic(w.refuse()) }
func (w *view) CountCompilation(script.Digest, int)      { panic(w.refuse()) }
func (w *view) ScriptLimits() eval.ScriptLimits          { panic(w.refuse()) }
func (w *view) NoteScript(string, int)                   { panic(w.refuse()) }
func (w *view) Refuse(eval.Missing)                      { panic(w.refuse()) }
func (w *view) Scan(uint16, uint64, func(uint16, uint64, []byte, record.Record) bool) {
	panic(w.refuse())
}
