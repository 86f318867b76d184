package pipeline

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
)

// MGET, EXISTS and TOUCH over several tablets are atomic without locks. Each part asks for the versions of its keys before it reads
// them. When all parts have their replies, a second look asks for the versions again. If none has changed, all keys had these values
// at the moment between the two rounds. The version of an absent key changes when the key is deleted, so it counts like any other.
//
// Otherwise the command is repeated, and with it the later reads of the plan, which must not show an older state. No later write has
// been executed yet (order.looks).

// maxLooks is the number of second looks that may fail before the coordinator gets the command.
const maxLooks = 2

var specVersions = command.Find([]byte("_versions"))

// looks holds the two questions for the versions of each part of a divided read.
type looks struct{ first, second []place }

// versionsOf returns the command that asks for the versions of a read's keys.
func versionsOf(cmd request.Command) request.Command {
	cmd.Args, cmd.Spec = slices.Clone(cmd.Args), specVersions
	cmd.Args[0] = []byte(specVersions.Name)
	return cmd
}

// placeSecondLook places the second questions of a read whose parts have their places. They have runs of their own, so that further
// reads can join the runs of the parts.
func (p *Plan) placeSecondLook(d *divided) {
	wave := 0
	for _, part := range d.parts {
		wave = max(wave, part.run.wave+1)
	}
	if wave >= p.order.looks {
		p.order.looks = wave + 1
		clear(p.lookRuns)
	}
	if p.lookRuns == nil {
		p.lookRuns = map[uint32]*Run{}
	}
	for _, first := range d.looks.first {
		cmd, tablet := first.command(), first.run.request.Tablet
		size, r := sizeOf(cmd), p.lookRuns[tablet]
		if r == nil || !r.takes(false, size, Options{}) {
			r = p.begin(tablet, false, p.order.looks-1, Options{})
			r.looks, p.lookRuns[tablet] = true, r
		}
		d.looks.second = append(d.looks.second, r.add(&cmd, size))
	}
}

// compareLooks confirms the reads whose keys have not changed, and has the others planned anew.
func (p *Plan) compareLooks() {
	p.looked = false
	for i := range p.calls {
		k := &p.calls[i]
		d := k.divided
		switch {
		case d == nil || d.looks == nil || d.find(func(at place) bool { return !at.answered() }).run != nil:
		case d.looks.agree():
			d.looks = nil
		default:
			k.misses++
			k.coordinated, p.moved = k.misses >= maxLooks, true
		}
	}
}

// agree reports whether both looks have found the same versions.
func (l *looks) agree() bool {
	for i := range l.first {
		before, _ := l.first[i].reply()
		after, _ := l.second[i].reply()
		if isError(before) || !bytes.Equal(before, after) {
			return false
		}
	}
	return true
}

// find returns the first place of the command for which fn returns true, in the order of their execution, or the zero place.
func (d *divided) find(fn func(place) bool) place {
	var first, second []place
	if d.looks != nil {
		first, second = d.looks.first, d.looks.second
	}
	if i := slices.IndexFunc(first, fn); i >= 0 {
		return first[i]
	}
	for _, part := range d.parts {
		if fn(part.place) {
			return part.place
		}
	}
	if i := slices.IndexFunc(second, fn); i >= 0 {
		return second[i]
	}
	return place{}
}
