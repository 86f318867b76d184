package server

import (
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/front/fanout"
	"github.com/quorddb/quord/internal/redis/command"
)

// A tablet may be split, or the layout of the keys change, between the planning of a batch and the execution of a run. The run
// then ends with request.Moved:
// none of its commands without a reply was executed, and none will be. They go to new runs, for the tablets that have their
// keys now, in the same wave. A command whose keys were separated is divided like any other. So no client notices.

// redirection replaces the references to the commands of one run that were not executed.
type redirection struct {
	b     *batch
	old   *run
	slots *slot.Map
	runs  map[uint32]*run // the new ones, by tablet
}

// redirect moves the commands without a reply of a run that ended with request.Moved to new runs. If this node does not
// know what has changed, the failure stays.
func (b *batch) redirect(r *run) {
	d := redirection{b: b, old: r, slots: b.backend.Slots(), runs: map[uint32]*run{}}
	if !fanout.Outdated(d.slots, &r.Request) {
		return
	}
	for i := range b.calls {
		switch k := &b.calls[i]; {
		case k.kind == runCall && d.concerns(k.ref):
			d.redirectRun(k)
		case k.kind == splitCall && slices.ContainsFunc(b.parts[k.from:k.to], d.concerns):
			d.redirectParts(k)
		}
	}
}

// concerns reports whether a command was not executed by the old run.
func (d *redirection) concerns(p replyRef) bool { return p.run == d.old && p.at >= len(d.old.answers) }

// redirectRun redirects a call whose keys were all in the old tablet.
func (d *redirection) redirectRun(k *call) {
	b := d.b
	keys := len(b.partOf)
	var refs []replyRef
	refs, b.partOf = d.place(k.ref, b.partOf)
	if len(refs) == 1 {
		k.ref, b.partOf = refs[0], b.partOf[:keys]
		return
	}
	k.kind, k.keys, k.from = splitCall, keys, len(b.parts)
	b.parts = append(b.parts, refs...)
	k.to = len(b.parts)
}

// redirectParts redirects some parts of a call.
func (d *redirection) redirectParts(k *call) {
	b := d.b
	old := slices.Clone(b.parts[k.from:k.to])
	first := make([]int32, len(old))    // index of the first new part of each old one
	pieces := make([][]int32, len(old)) // for each key of an old part that is divided, the new part after that
	k.from = len(b.parts)
	for i, ref := range old {
		first[i] = int32(len(b.parts) - k.from)
		if !d.concerns(ref) {
			b.parts = append(b.parts, ref)
			continue
		}
		var refs []replyRef
		refs, pieces[i] = d.place(ref, nil)
		b.parts = append(b.parts, refs...)
	}
	k.to = len(b.parts)
	for left, j := d.countKeys(old), k.keys; left > 0; left, j = left-1, j+1 {
		i := b.partOf[j]
		b.partOf[j] = first[i]
		if len(pieces[i]) > 0 {
			b.partOf[j] += pieces[i][0]
			pieces[i] = pieces[i][1:]
		}
	}
}

// countKeys returns the number of keys in the parts of a call.
func (d *redirection) countKeys(parts []replyRef) (n int) {
	for _, p := range parts {
		cmd := p.run.commands[p.at]
		first, last, step := cmd.Spec.KeyRange(cmd.Args)
		n += (last-first)/step + 1
	}
	return n
}

// place adds a command to the new runs, in one piece for each tablet, and appends the piece of each key to partOf. A command
// that cannot be divided keeps the failure of the old run, after which the client may try again.
func (d *redirection) place(p replyRef, partOf []int32) ([]replyRef, []int32) {
	cmd := p.run.commands[p.at]
	var pieces []piece
	if t, one := tabletOf(d.slots, cmd); one {
		pieces = []piece{{tablet: t, args: cmd.Args}}
	} else if cmd.Spec.Split == command.None {
		return []replyRef{p}, partOf
	} else {
		pieces, partOf = cut(d.slots, cmd, partOf)
	}
	refs := make([]replyRef, len(pieces))
	for i, piece := range pieces {
		r := d.runs[piece.tablet]
		if r == nil {
			r = d.b.begin(d.slots, piece.tablet, d.old.Write, d.old.wave)
			r.Deadline, r.Level, r.Copies = d.old.Deadline, d.old.Level, d.old.Copies
			d.runs[piece.tablet] = r
		}
		cmd.Args = piece.args
		r.commands = append(r.commands, cmd)
		refs[i] = replyRef{run: r, at: len(r.commands) - 1}
	}
	return refs, partOf
}
