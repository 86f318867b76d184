package statemachine

import (
	"cmp"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/storage/kv"
)

// preview appends the reply to an encoded hint.Preview.
func (v *readView) preview(arg, out []byte) []byte {
	p, err := hint.DecodePreview(arg)
	if err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	result := v.evaluatePreview(&p)
	return result.Append(out)
}

// PreviewEmpty returns the reply to the command of a preview on an empty database, for a node that reaches no replica. now is an estimate
// of the tablet time. maxValue is that of ReadContext.
func PreviewEmpty(p *hint.Preview, now int64, maxValue int) (reply []byte) {
	r := ReadContext{State: emptyStore{}, Time: now, MaxValue: maxValue}
	v := readView{view: view{data: NewData(slot.All), now: now}, r: &r}
	return v.evaluatePreview(p).Reply
}

// previewCollections is above the numbers of all stored collections.
const previewCollections = 1 << 62

// evaluatePreview applies the hints that the marks do not cover to a Tx that is never flushed, and then evaluates the command on it.
func (v *readView) evaluatePreview(p *hint.Preview) (result hint.Previewed) {
	tx := Tx{store: v.r.State, maxCommand: maxCommandBytes}
	m := ApplyContext{
		Tx: &tx, Time: max(v.now, v.r.Recorded), Seed: v.r.Seed, MaxValue: v.r.MaxValue, Format: format.Newest, Databases: v.r.Databases,
		Collections: previewCollections,
	}
	w := v.data.newWriteView(&m)
	defer w.release()
	w.work, w.maxWork = v.work, v.maxWork
	evaluate := func(c *request.Command, at int64) []byte {
		reply := w.evaluateAt(c, at)
		if tx.err != nil {
			v.fail(tx.err)
		}
		v.Spend(w.work - v.work)
		return reply
	}
	now := m.Time
	for _, run := range p.Runs {
		merged := w.mark(run.Stream).number
		result.Marks = append(result.Marks, merged)
		for i := range run.Hints {
			if h := &run.Hints[i]; h.Number > merged && hint.KindOf(&h.Command) != hint.None && w.Holds(h.Command.Database, h.Key()) {
				now = max(now, h.Time) // the time of a replica without a leader may lag
				evaluate(&h.Command, cmp.Or(h.Time, now))
			}
		}
	}
	if !previewable(w, &p.Command) {
		result.Reply = resp.AppendError(nil, "ERR the command needs the leader of its tablet")
		return result
	}
	result.Reply = evaluate(&p.Command, now)
	return result
}

// CanPreview reports whether a command can be that of a hint.Preview: a write that can be a hint, or a read of only the keys that it names.
func CanPreview(c *request.Command) bool {
	s := c.Spec
	return hint.KindOf(c) != hint.None ||
		s != nil && s.Eval != nil && !s.IsWrite() && s.Flags&eval.Internal == 0 && s.CheckArity(len(c.Args)) && !c.UsesOtherKeys()
}

func previewable(v *writeView, c *request.Command) bool {
	return CanPreview(c) && c.EachKey(v.Holds)
}

// emptyStore is a kv.Reader without keys.
type emptyStore struct{}

func (emptyStore) Get([]byte) ([]byte, error)                                { return nil, kv.ErrNotFound }
func (emptyStore) Scan(_, _ []byte, _ func(key, value []byte) bool) error    { return nil }
func (emptyStore) Descend(_, _ []byte, _ func(key, value []byte) bool) error { return nil }
