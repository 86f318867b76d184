package pipeline

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// A pipeline that alternates between reads and writes would wait for one sync after the other. With Rules.Enclose, a few reads between two
// writes on a tablet join the run of these, and so their log entry. With Rules.Edges, so do those before and after the writes, which would
// take a round trip of their own.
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
	if r == nil {
		return
	}
	r.whole++
	if r.behind != nil && len(r.enclosable) < maxEnclosed && enclosable(cmd) && !p.hasWritableKey(cmd) {
		r.enclosable = append(r.enclosable, c)
	}
}

// mayPrecedeEnclosed reports whether reads with some options may later join a run.
func (p *Plan) mayPrecedeEnclosed(r *Run, o Options) bool {
	return r != nil && r.request.Write && p.mayEnclose(r, o)
}

// mayEnclose reports whether a run and a command of the other kind with some options may share a request.
func (p *Plan) mayEnclose(r *Run, o Options) bool {
	return p.rules.Enclose && o == Options{} && r.options() == o && p.conn.apart == 0 && !p.conn.failed
}

// takeLeading turns a run of reads into one of writes, if a write can then join it. wave is the first one for that write.
func (p *Plan) takeLeading(reads *Run, wave int, write *request.Command, size int, o Options) {
	n := len(reads.commands)
	if !p.rules.Edges || !p.mayEnclose(reads, o) || reads.wave < wave || reads.whole < n || n > maxEnclosed || reads.bytes > maxEnclosedBytes ||
		reads.bytes+size > maxRunBytes || !writeOfClient(*write) || p.hasWritableKey(write) {
		return
	}
	for i := range reads.commands {
		if c := &reads.commands[i]; !enclosable(c) || p.hasWritableKey(c) {
			return
		}
	}
	reads.request.Write, reads.behind, reads.encloses, p.enclosing = true, nil, true, append(p.enclosing, reads)
}

// takeTrailing moves the runs of reads that no write has enclosed into the writes before them. The plan has all its commands.
func (p *Plan) takeTrailing() {
	for _, reads := range p.trailing {
		if w := reads.behind; w != nil && w.wave >= reads.earliest && w.changes() && reads.fitBehind(0) {
			if latest, at := p.latest(w.request.Tablet); latest == reads {
				p.last[at] = w
			}
			p.moveBehind(reads)
		}
	}
	p.trailing = p.trailing[:0]
}

// fitBehind reports whether a run of reads may join the writes before it, and leaves room for a command of some size.
func (r *Run) fitBehind(size int) bool {
	w, n := r.behind, len(r.commands)
	return len(r.enclosable) == n && r.bytes <= maxEnclosedBytes && w.takes(true, r.bytes+size, Options{}) && len(w.commands)+n < maxRunCommands
}

// enclose moves a run of reads into the run of writes before it, if a further write can then join that run too. wave is the first one
// for that write. enclose returns the latest run of the tablet.
func (p *Plan) enclose(reads *Run, wave int, write *request.Command, size int, o Options) *Run {
	w := reads.behind
	if o != (Options{}) || !reads.fitBehind(size) || !writeOfClient(*write) || p.hasWritableKey(write) || w.wave < wave {
		return reads
	}
	p.moveBehind(reads)
	return w
}

// moveBehind moves a run of reads into the run of writes before it.
func (p *Plan) moveBehind(reads *Run) {
	w := reads.behind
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
}

// markEnclosed sets Enclosed for the reads of a request. A run that begins with a read is not full, so the numbers fit.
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
	o := r.request.Failure.Outcome
	if o.Uncertain() || !slices.ContainsFunc(r.commands[len(r.answers):], isRead) {
		return
	}
	r.moved, p.moved = true, true
	if isAnswer(o) { // any of the writes may have caused it
		p.conn.apart = apartPipelines
		return
	}
	behind := func(at int, reads bool) int {
		for at < len(r.commands) && isRead(r.commands[at]) == reads {
			at++
		}
		return at
	}
	firstWrite := behind(len(r.answers), true)
	r.movedFrom = behind(firstWrite, false)
	if o == request.Busy { // without a leader, the reads before it would have failed in the same way
		r.failedFrom = firstWrite
	}
}

// mustSeparate reports whether the reads that a run encloses need runs of their own now.
func (r *Run) mustSeparate() bool {
	c := r.plan.conn
	return !r.done() && (c.failed || isRead(r.commands[len(r.answers)]) && (len(r.answers) > 0 || c.apart > 0))
}
