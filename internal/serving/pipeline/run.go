package pipeline

import (
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// LongReply is the size in bytes above which a plan does not keep the memory of a reply for later commands.
const LongReply = 16 << 10

// Run is a sequence of reads on one tablet, or of writes with the reads that they enclose, or of any commands for the coordinator.
type Run struct {
	plan        *Plan
	request     request.Request // the current request: the commands without a reply so far
	commands    []request.Command
	answers     [][]byte // replies to the first commands
	values      [][]byte // if not nil, the bulk string that stands for the reply; see request.Request
	wave, bytes int

	cuts []int // the positions of the first commands of the requests, but for the first one

	own     [][]byte // reply buffers that a read on the host's goroutine may reuse
	offered bool     // the request has the buffers of own

	alone  bool    // the run has a wave of its own
	moved  bool    // its commands without a reply are planned anew
	sought bool    // the first command without a reply was sent to the tablet of a key that its script needs
	supply *supply // if not nil, the run waits for the text of a script

	follows  bool // a command waits for the earlier ones on all tablets
	anywhere bool // a command may use any key, so the later ones on all tablets wait for it
	scripted bool // the run is for the coordinator, and has a script or a transaction with one
	// usesWritable is set if a run for the coordinator may use an always-writable key.
	usesWritable bool
	looks        bool // the commands are second looks
	limit        int  // if not 0, the next request ends before this command

	encloses   bool   // there are reads among the writes
	behind     *Run   // the writes before a run of reads, if it may join them
	enclosable []Call // the commands that may do so
	whole      int    // the number of commands that Add has placed whole
	earliest   int    // the first wave that all commands allow
	// If moved is set, the commands from failedFrom up to movedFrom keep their failure.
	failedFrom, movedFrom int
}

// add appends a command whose arguments have size bytes.
func (r *Run) add(cmd *request.Command, size int) place {
	r.commands = append(r.commands, *cmd)
	r.bytes += size
	return place{r, len(r.commands) - 1}
}

// changes reports whether the run has a write of the client without a reply.
func (r *Run) changes() bool { return slices.ContainsFunc(r.commands[len(r.answers):], writeOfClient) }

// Request returns the next request of the run.
func (r *Run) Request() *request.Request {
	q := &r.request
	if r.supply != nil {
		q = r.supply.request
	} else {
		q.Commands = r.commands[len(r.answers):]
		if r.limit > len(r.answers) {
			q.Commands = r.commands[len(r.answers):r.limit]
		}
		if r.encloses {
			markEnclosed(q.Commands)
		}
	}
	q.Deadline, q.Replies, q.Values, r.offered = r.plan.conn.deadline, nil, nil, false
	return q
}

// Offer is like Request for a read that the host evaluates itself. The request has the reply buffers of earlier
// commands behind its empty Replies.
func (r *Run) Offer() *request.Request {
	q := r.Request()
	if r.supply == nil && len(r.answers) == 0 {
		q.Replies, r.offered = r.own[:0], true
	}
	return q
}

// Writes reports whether the next request of the run is a write.
func (r *Run) Writes() bool {
	if r.supply != nil {
		return r.supply.request.Write
	}
	return r.request.Write
}

// Supplies reports whether the next request of the run concerns the text of a script, and has no commands of the client.
func (r *Run) Supplies() bool { return r.supply != nil }

// takes reports whether a further command fits the run.
func (r *Run) takes(write bool, size int, o Options) bool {
	q, most := &r.request, maxRunCommands
	if q.Coordinated && !r.scripted {
		most = maxJointCommands
	}
	if r.encloses && isRead(r.commands[0]) {
		most-- // see markEnclosed
	}
	return q.Write == write && (write || q.Level == o.Level) && q.Copies == o.Copies &&
		r.bytes+size <= maxRunBytes && len(r.commands) < most
}

func (r *Run) options() Options { return Options{Level: r.request.Level, Copies: r.request.Copies} }

// aim sets the tablet of the run. slots is the map in which the tablet was found.
func (r *Run) aim(slots *slot.Map, tablet uint32) {
	r.request.Tablet, r.request.TabletEnd, r.request.Layout = tablet, slots.Range(tablet).End, slots.Layout().Number()
}

func (r *Run) done() bool { return r.request.Failure != nil || len(r.answers) == len(r.commands) }

// done reports whether the command has a reply or has failed.
func (p place) done() bool { return p.at < len(p.run.answers) || p.run.request.Failure != nil }

func (p place) answered() bool { return p.at < len(p.run.answers) }

// follows reports whether one request has answered the command and the one before it, which is at the given place.
func (p place) follows(before place) bool {
	return p.run == before.run && !slices.Contains(p.run.cuts, p.at)
}

func (p place) command() request.Command { return p.run.commands[p.at] }

// Fail ends a run without a request. Its commands without a reply were not executed.
func (p *Plan) Fail(r *Run, f *request.Failure) {
	r.request.Failure, r.request.Deadline, r.supply, p.begun = f, 0, nil, true
	p.conn.failure(r, p.host.Now())
}

// Ended takes over the result of a run's request. If the number of replies does not fit the commands, the run fails, so
// that no client gets the reply to another command.
func (p *Plan) Ended(r *Run) {
	p.begun = true
	if r.supply != nil {
		p.conn.waitedFor(r.supply.request)
		p.supplied(r)
		return
	}
	q := &r.request
	if n := len(q.Replies); q.Failure == nil && (n == 0 || n > len(q.Commands)) {
		q.Failure = &request.Failure{Outcome: request.Invalid, Message: "internal error: the replies do not fit the commands"}
		if q.Write {
			q.Failure.Outcome = request.Unknown
		}
	}
	if q.Spread && !p.endSpread(q) {
		return
	}
	if q.Yields && !p.endTry(r) {
		q.Replies, q.Values = nil, nil
		return
	}
	p.looked = p.order.looks > 0
	if q.Failure != nil {
		if q.Coordinated && !slices.ContainsFunc(q.Commands, writeOfClient) {
			q.Failure = OfRead(q.Failure)
		}
		r.moved = p.redirected(q)
		if r.moved {
			p.moved, p.conn.step.moved = true, true
			p.conn.waitedFor(q)
		} else {
			p.conn.failure(r, p.host.Now())
			if r.encloses {
				p.reopen(r)
			}
		}
		return
	}
	if r.encloses {
		p.dropSkipped(q)
	}
	if r.offered {
		r.own = q.Replies
	}
	if p.guessing {
		p.checkGuesses(r)
	}
	if slices.ContainsFunc(q.Replies, fromScript) {
		p.resolve(r)
	}
	if len(q.Replies) == 0 {
		p.conn.waitedFor(q)
	} else {
		p.conn.step.progress = true
		p.conn.wrote = p.conn.wrote || q.Write && slices.ContainsFunc(q.Commands[:len(q.Replies)], writeOfClient)
	}
	held := p.host.Hold(q)
	if held < len(q.Replies) {
		clear(q.Replies[held:])
	}
	r.keep(q.Replies[:held], q.Values)
	q.Replies, q.Values = nil, nil
}

// writeOfClient reports whether a command is a write, and was not added by the plan.
func writeOfClient(cmd request.Command) bool { return cmd.Spec != specLoad && cmd.Spec.IsWrite() }

// keep appends replies to the answers of the run.
func (r *Run) keep(replies, values [][]byte) {
	if len(replies) == 0 {
		return
	}
	r.sought = false
	if values != nil {
		r.values = append(r.values, make([][]byte, len(r.answers)+len(replies)-len(r.values))...)
		copy(r.values[len(r.answers):], values)
	}
	if r.answers == nil {
		r.answers = replies
		return
	}
	r.cuts = append(r.cuts, len(r.answers))
	r.answers = append(slices.Clip(r.answers), replies...) // the space behind the first replies may be reused
	r.own = nil                                            // no second reference to a long reply
}

// clear empties a run that has not failed.
func (r *Run) clear() {
	clear(r.commands)
	r.commands, r.request.Commands, r.answers, r.values, r.supply = r.commands[:0], nil, nil, nil, nil
	r.bytes, r.alone, r.sought, r.cuts = 0, false, false, nil
	r.follows, r.anywhere, r.looks, r.limit, r.request.Yields = false, false, false, 0, false
	r.request.Spread, r.request.GiveUp, r.scripted, r.usesWritable = false, 0, false, false
	r.encloses, r.behind, r.enclosable = false, nil, r.enclosable[:0]
	r.whole, r.earliest = 0, 0
	for i := range r.own {
		if cap(r.own[i]) > LongReply {
			r.own[i] = nil
		}
	}
}
