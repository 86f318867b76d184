package mover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/eventlog"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving"
)

// refusingHost has one tablet with stranded keys. Its coordinator refuses the key "large".
type refusingHost struct {
	stranded []string
	notes    []registry.NoteRescue
}

func (h *refusingHost) Change(c registry.Command, done func(error)) {
	h.notes = append(h.notes, *c.NoteRescue)
	done(nil)
}

func (h *refusingHost) Submit(r *request.Request) {
	args := r.Commands[0].Args
	named := func(key string) bool {
		return slices.ContainsFunc(args, func(a []byte) bool { return string(a) == key })
	}
	var reply []byte
	switch {
	case named("_unmoved"):
		reply = resp.AppendInt(resp.AppendInt(resp.AppendBulk(resp.AppendBulk(resp.AppendArray(nil, 4+3*len(h.stranded)), ""), ""), 0), 0)
		for _, key := range h.stranded {
			reply = resp.AppendInt(resp.AppendInt(resp.AppendBulk(reply, key), 1), 7)
		}
	case named("large"):
		reply = resp.AppendError(nil, "ERR too much")
	default:
		h.stranded, reply = slices.DeleteFunc(h.stranded, named), resp.AppendInt(nil, 1)
	}
	r.Replies = [][]byte{reply}
	r.Owner.Ended(r)
}

// One key that cannot be brought back keeps no other one stranded. The operator learns of it, and the rescue does not end without it.
func TestARefusedKeyHoldsUpNoOther(t *testing.T) {
	h := &refusingHost{stranded: []string{"a", "large", "b", "c"}}
	m := New(&serving.Host{Slots: func() *slot.Map { return slot.Uniform(1) }, Submit: h.Submit, Change: h.Change, Log: new(eventlog.Log)})
	due := registry.Rescue{Since: 5, End: slot.Count}
	run := func() registry.NoteRescue {
		for range 20 {
			m.now += 10 * time.Second
			m.stepRescue(due, nil)
		}
		return h.notes[len(h.notes)-1]
	}
	if note := run(); len(h.stranded) != 1 || note.Done || !strings.Contains(note.Problem, `"large"`) {
		t.Errorf("%q are left: %+v", h.stranded, note)
	}
	h.stranded = nil
	if note := run(); !note.Done {
		t.Errorf("without the key: %+v", note)
	}
}
