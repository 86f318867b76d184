package pipeline

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// A pipeline that alternates between reads and writes would wait for one sync after the other. With Rules.Enclose, a few reads between two
// writes on a tablet join the run of these, and so their log entry.
//
// This is only the way of the usual case. If the tablet finds a read too long, or a request fails, the remaining commands are planned anew,
// with the reads in runs of their own. So a read works when writes are refused.

const (
	// maxEnclosed bounds the reads between two writes, and maxEnclosedBytes their arguments. Every replica evaluates them, so more would
	// cost more than the further request.
	maxEnclosed      = 16
	maxEnclosedBytes = 4 << 10
	// apartPipelines is the number of pipelines for which a connection encloses no reads, after that was in vain.
	apartPipelines = 100
)

// errEnclosed is the failure of a read among writes with an unknown outcome. It cannot be repeated, because it might see the later ones.
var errEnclosed = &request.Failure{Outcome: request.NotLeader, Message: "the tablet's leader has not answered the read"}

// enclosable reports whether a read has the same reply in a log entry as outside of it. Quord's own reads do not: they return versions,
// and all writes of an entry have the same one.
func enclosable(cmd *request.Command) bool {
	const special = eval.Internal | eval.NeedsReplica | eval.StaysAtTablet
	s := cmd.Spec
	return s.Flags&special == 0 && s.Blocking == nil && !strings.HasPrefix(s.Name, "quord.") && !cmd.UsesOtherKeys()
}

// hasWritableKey reports whether a command has an always-writable key. Such a command may have to wait for hints, or do without a leader.
func (p *Plan) hasWritableKey(cmd *request.Command) bool {
	l := p.slots.Layout()
	return len(l.AllWritable()) > 0 && !cmd.EachKey(func(db uint8, key []byte) bool { return !l.Stamps(db, key) })
}

// noteEnclosable remembers a call that was just placed, if it is a read that a later write may enclose.
func (p *Plan) noteEnclosable(c Call, cmd *request.Command) {
	r := p.calls[c].run
	if r != nil && r.behind != nil && len(r.enclosable) < maxEnclosed && enclosable(cmd) && !p.hasWritableKey(cmd) {
		r.enclosable = append(r.enclosable, c)
	}
}

// mayPrecedeEnclosed reports whether reads with some options may later join a run.
func (p *Plan) mayPrecedeEnclosed(r *Run, o Options) bool {
	return p.rules.Enclose && r != nil && r.request.Write && o == Options{} && r.options() == o && p.conn.apart == 0 && !p.conn.failed
}

// enclose moves a run of reads into the run of writes before it, if a further write can then join that run too. wave is the first one
// for that write. enclose returns the latest run of the tablet.
func (p *Plan) enclose(reads *Run, wave int, write *request.Command, size int, o Options) *Run {
	w, n := reads.behind, len(reads.commands)
	if len(reads.enclosable) < n || reads.bytes > maxEnclosedBytes || !writeOfClient(*write) || p.hasWritableKey(write) ||
		w.wave < wave || !w.takes(true, reads.bytes+size, o) || len(w.commands)+n >= maxRunCommands {
		return reads
	}
	if !w.encloses {
		w.encloses, p.enclosing = true, append(p.enclosing, w)
	}
	for i, c := range reads.enclosable {
		p.calls[c].place = w.add(&reads.commands[i], 0)
	}
	w.bytes += reads.bytes
	at := slices.Index(p.waves[reads.wave], reads)
	p.waves[reads.wave] = slices.Delete(p.waves[reads.wave], at, at+1)
	reads.clear()
	if p.runs[p.used-1] == reads {
		p.used--
	}
	return w
}

// markEnclosed sets Enclosed for the reads of a request. It begins with a write, so the numbers fit.
func markEnclosed(commands []request.Command) {
	for i := range commands {
		if isRead(commands[i]) {
			commands[i].Enclosed = uint8(len(commands) - i)
		}
	}
}

func isRead(cmd request.Command) bool { return !cmd.Spec.IsWrite() }

// dropSkipped removes the replies to the commands that the tablet has skipped.
func (p *Plan) dropSkipped(q *request.Request) {
	if n, _ := q.Executed(); n < len(q.Replies) {
		q.Replies, p.conn.apart = q.Replies[:n], apartPipelines
	}
}

// reopen has the commands of a failed request planned anew, as far as they might have succeeded in runs of their own.
func (p *Plan) reopen(r *Run) {
	o, first := r.request.Failure.Outcome, slices.IndexFunc(r.commands[len(r.answers):], isRead)
	if o.Uncertain() || first < 0 {
		return
	}
	r.moved, p.moved = true, true
	if isAnswer(o) { // any of the writes may have caused it
		p.conn.apart = apartPipelines
	} else {
		r.movedFrom = len(r.answers) + first
	}
}

// mustSeparate reports whether the reads that a run encloses need runs of their own now.
func (r *Run) mustSeparate() bool {
	return !r.done() && (r.plan.conn.failed || isRead(r.commands[len(r.answers)]))
}
