package coordinator

import (
	"cmp"
	"fmt"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

const (
	// A batch ends before the command that takes its replies past maxReplies bytes, or its changes past evaluation.maxChanges.
	// That command is the first of a later batch.
	maxReplies = 8 << 20
	// maxReply bounds the replies to a request that the commit stores. They have to fit into a log entry.
	maxReply = 48 << 20
	// A batch ends with the command that takes its work past maxWork, about in nanoseconds. Otherwise a pipeline of slow scripts would
	// get no reply before its timeout.
	maxWork = 256 << 20
	// passWork is what the round trip of a pass counts.
	passWork = 2_000_000
)

// evaluation evaluates the commands of a batch in passes.
type evaluation struct {
	items  []item
	marks  []statemachine.Mark // the state of the draft before each item
	data   *fetched
	draft  *statemachine.Draft
	seed   uint64
	passes int
	// work is that of all passes since the batch began, or was cut to its first command.
	work int

	// The results of items[:confirmed] stand. Those up to evaluated depend on the guesses of the latest pass.
	confirmed, evaluated int
	// incomplete is the first item of the latest pass that has ended early, or evaluated.
	incomplete int
	// needsAll is set if the latest pass has stopped at a command that needs all tablets.
	needsAll bool
}

// item is one command of a batch.
type item struct {
	request *pending
	command *request.Command
	// problem is an error that replaces the evaluation, or empty.
	problem string

	reply []byte // nil if the command is not executed
	last  bool   // the later commands of its request are not executed
	parts []*part
	work  int
	// The latest answer to TIME before and after the command.
	microsBefore, micros int64
	lookups              statemachine.Hits
}

// wantDeclared asks for the keys that the commands name. A key takes its memory before it is fetched. So a command with too many keys is
// refused here, and the batch ends once it has too many.
func (e *evaluation) wantDeclared() {
	for i := range e.items {
		if len(e.data.keys) > e.data.maxBytes/e.data.keyBytes && i > 0 {
			e.cut(i)
			return
		}
		c, kind := e.items[i].command, txn.Record
		if e.items[i].problem == "" && e.data.tooManyKeys(c) {
			e.items[i].problem = e.readsTooMuch()
		}
		if e.items[i].problem != "" {
			continue
		}
		if c.Spec.Flags&eval.Nested != 0 && command.Watches(c.Args) {
			kind = txn.Version
		}
		c.EachKey(func(database uint8, key []byte) bool {
			k := txn.Key{Database: database, Name: string(key)}
			e.data.wantHead(e.data.key(k), kind)
			if k.New = e.data.slots.Layout().HasTwoPlaces(database, key); k.New {
				e.data.wantHead(e.data.key(k), kind)
			}
			return true
		})
		e.data.wantFindings(c)
	}
}

// readsTooMuch returns the error for a command whose data exceeds fetched.maxBytes.
func (e *evaluation) readsTooMuch() string {
	memory := e.draft.Memory()
	return memory.Named(fmt.Sprintf(
		"ERR the command has no effect, because its keys are in several tablets and it would read more than %d MiB", cmp.Or(memory.Limit, statemachine.MaxDraftBytes)>>20))
}

// heavy reports whether a pass may take too long for the node's worker.
func (e *evaluation) heavy() bool {
	scripts := false
	for i := e.confirmed; i < len(e.items); i++ {
		c := e.items[i].command
		scripts = scripts || c.UsesOtherKeys()
	}
	return scripts || e.data.bytes > 1<<20 || len(e.items) > 256
}

// pass evaluates all commands that are not confirmed.
func (e *evaluation) pass() {
	if e.marks == nil {
		e.marks = make([]statemachine.Mark, len(e.items))
	}
	e.undo(e.confirmed)
	e.data.dropWants()
	e.incomplete, e.needsAll = len(e.items), false
	size, work := 0, 0
	e.work += passWork
	for i := range e.items {
		it := &e.items[i]
		if i >= e.confirmed {
			e.marks[i], e.evaluated = e.draft.Mark(), i+1
			if !e.evaluate(i) {
				e.incomplete = min(e.incomplete, i)
			}
			e.work += it.work
		}
		size += len(it.reply)
		if i >= e.confirmed && (e.needsAll || size > len(it.reply) && (size > maxReplies || e.draft.Bytes() > e.maxChanges())) {
			e.undo(i)
			break
		}
		work += it.work
		if i >= e.confirmed && work > maxWork {
			break
		}
	}
	e.incomplete = min(e.incomplete, e.evaluated)
}

// maxChanges returns the size of the changes beyond which a batch takes no further command.
func (e *evaluation) maxChanges() int {
	return min(statemachine.MaxDraftBytes, cmp.Or(e.draft.Memory().Limit, statemachine.MaxDraftBytes))
}

// undo undoes the items from an index on.
func (e *evaluation) undo(from int) {
	if from < e.evaluated {
		e.draft.Undo(e.marks[from])
		e.evaluated = from
	}
}

// cut ends the batch after its first n items.
func (e *evaluation) cut(n int) {
	e.undo(n)
	e.items, e.confirmed = e.items[:n], min(e.confirmed, n)
}

// evaluate evaluates an item. It returns false if the command has ended early, after a guess.
func (e *evaluation) evaluate(i int) (complete bool) {
	it, u := &e.items[i], &e.data.command
	it.reply, it.last, it.parts, it.work, it.lookups = nil, true, nil, 0, statemachine.Hits{}
	it.microsBefore = e.microsBefore(i)
	it.micros = it.microsBefore
	if i > 0 && e.items[i-1].request == it.request && e.items[i-1].last {
		return true
	}
	at, room := e.circumstances(i)
	fills := room == request.DiskFull && command.MovesKeys(it.command.Spec) // it needs space, but no more maxmemory
	if (fills || room != request.Accepted && it.command.Growth() == eval.DataGrowth) && it.problem == "" {
		if room.Kind() != request.Busy {
			it.reply, it.last = resp.AppendError(nil, request.NoRoom(room).Error()), false
		}
		return true
	}
	if it.problem != "" {
		it.reply, it.last = resp.AppendError(nil, it.problem), false
		return true
	}
	if e.draft.Delays(it.command) {
		return true
	}
	*u = usage{item: i}
	e.data.heard = heard{on: i == e.confirmed && e.passes >= aheadFrom}
	guesses := len(e.data.guesses)
	reply, complete := e.draft.Evaluate(it.command, at)
	if e.data.heard.on && len(e.data.guesses) > guesses {
		e.data.lookAhead(&e.data.guesses[guesses], it.command.Args)
	}
	e.data.heard = heard{}
	it.work, it.micros = e.draft.Work(), e.draft.Micros()
	e.needsAll = u.needsAll && !e.data.all && len(e.data.silent) == 0
	switch memory := e.draft.Memory(); {
	case u.refused || u.needsAll && !e.data.all:
		e.draft.Undo(e.marks[i])
		return complete
	case len(reply) > cmp.Or(memory.Limit, maxReply):
		e.draft.Undo(e.marks[i])
		reply = resp.AppendError(nil, memory.Named(fmt.Sprintf(
			"ERR the command has no effect, because its keys are in several tablets and its reply takes more than %d MiB", cmp.Or(memory.Limit, maxReply)>>20)))
	}
	if cap(reply)-len(reply) > maxReplies { // it has grown by doubling, and stays until the commit
		reply = append(make([]byte, 0, len(reply)), reply...)
	}
	_, it.last = command.ParseMissing(reply)
	it.reply, it.parts, it.lookups = reply, u.parts, e.draft.Hits()
	return complete
}

// circumstances returns those of an item, and whether the tablets of its keys have room for more data. Its time is that of its first key's
// tablet.
func (e *evaluation) circumstances(i int) (at statemachine.Circumstances, room request.Outcome) {
	c := e.items[i].command
	c.EachKey(func(database uint8, key []byte) bool {
		p := e.data.byTablet[e.data.slots.TabletOf(database, key)]
		if p != nil && p.first != nil {
			if at.Time == 0 {
				at.Time = p.first.Time
			}
			room = max(room, p.first.Room)
		}
		if l := e.data.slots.Layout(); l.IsMoving() {
			if p := e.data.byTablet[e.data.slots.Tablet(l.NewSlot(database, key))]; p != nil && p.first != nil {
				room = max(room, p.first.Room)
			}
		}
		return true
	})
	if at.Time == 0 {
		at.Time, room = e.data.time, e.data.room
	}
	at.Seed, at.Full = e.seed+uint64(i), room == request.DiskFull || room == request.OutOfMemory
	at.Writer, at.Micros = e.items[i].request.id.Origin(0), e.items[i].microsBefore
	return at, room
}

// executed returns the number of confirmed items up to the last one with a reply.
func (e *evaluation) executed() int {
	n := e.confirmed
	for n > 0 && e.items[n-1].reply == nil {
		n--
	}
	return n
}
