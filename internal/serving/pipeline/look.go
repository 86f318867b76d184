package pipeline

import (
	"bytes"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// MGET, EXISTS, TOUCH and transactions that only read are atomic over several tablets without locks. Each part asks for the versions of
// its keys before it reads them: the first look. The version of an absent key changes when the key is deleted, so it counts like any other.
//
// The plan has copied the floors of the tablets before it has sent any part. If no version exceeds its floor, all keys had these values
// before the first part was read. A transaction that was committed then and is not finished holds locks, so the read waits, and finds a
// higher version.
//
// If a version does, a second look asks for all of them again. If none has changed, all keys had these values at the moment between the two
// rounds. Otherwise the command is repeated, and with it the later reads of the plan, which must not show an older state. No later write has
// been executed yet (order.looks).

// maxLooks is the number of second looks that may fail before the coordinator gets the command.
const maxLooks = 2

var (
	specVersions, nameVersions = command.Find([]byte("_versions")), []byte("_versions")
	specLook, nameLook         = command.Find([]byte("_look")), []byte("_look")
)

// looks holds the questions for the versions of each part of a divided read.
type looks struct {
	first, second []place // second is nil until the first look has turned out not to suffice
	wave          int     // that is kept for the second look

	floors []floor       // of the tablets of first; nil without Rules.OneLook
	begun  time.Duration // before any part was sent
}

// lookAt returns the command that asks for the versions of keys.
func (p *Plan) lookAt(database uint8, keys [][]byte) request.Command {
	spec, name := specVersions, nameVersions
	if p.rules.OneLook {
		spec, name = specLook, nameLook
	}
	return request.Command{Spec: spec, Args: append(append(make([][]byte, 0, 1+len(keys)), name), keys...), Database: database}
}

// beginLooks copies the floors for a read whose parts have their places, and keeps a wave for its second look.
func (p *Plan) beginLooks(d *divided) {
	l := d.looks
	for _, part := range d.parts {
		p.order.looks = max(p.order.looks, part.run.wave+2)
	}
	l.wave = p.order.looks - 1
	p.reach(l.wave)
	if p.rules.OneLook {
		l.floors, l.begun = p.host.Floors().copy(l.first), p.host.Now()
	}
}

// compareLooks confirms the reads whose keys have not changed. The others get a second look, or are planned anew.
func (p *Plan) compareLooks() {
	p.looked = false
	var runs map[uint32]*Run
	for i := range p.calls {
		k := &p.calls[i]
		d := k.divided
		switch {
		case d == nil || d.looks == nil || d.find(func(at place) bool { return !at.answered() }).run != nil:
		case d.looks.second == nil:
			switch enough, expiring := p.judgeFirstLook(d); {
			case expiring && d.cmd.Spec.Flags&eval.Nested != 0: // fields expire without a new version
				k.coordinated, p.moved = true, true
			case enough:
				d.looks = nil
			default:
				runs = p.placeSecondLook(d.looks, runs)
			}
		case d.looks.agree():
			d.looks = nil
		default:
			k.misses++
			k.coordinated, p.moved = k.misses >= maxLooks, true
		}
	}
}

// judgeFirstLook reports whether a read needs no second look, and whether one of its keys has fields that expire. It gives the node the
// new floors.
func (p *Plan) judgeFirstLook(d *divided) (enough, expiring bool) {
	l := d.looks
	if l.floors == nil {
		return false, false
	}
	now, enough := p.host.Now(), true
	for i, at := range l.first {
		reply, _ := at.reply()
		look, ok := command.ParseLook(reply)
		enough = enough && ok && look.Newest <= l.floors[i].at(now) && d.parts[i].follows(at)
		expiring = expiring || look.Expiring
		l.floors[i] = floor{look.Applied, l.begun}
	}
	p.host.Floors().note(l.first, l.floors)
	l.floors = nil
	return enough, expiring
}

// placeSecondLook places the second questions of a read. They have runs of their own: it adds to those in runs, by tablet, and returns them.
func (p *Plan) placeSecondLook(l *looks, runs map[uint32]*Run) map[uint32]*Run {
	if runs == nil {
		runs = map[uint32]*Run{}
	}
	for _, first := range l.first {
		cmd, tablet := first.command(), first.run.request.Tablet
		size, r := sizeOf(cmd), runs[tablet]
		if r == nil || r.wave != l.wave || !r.takes(false, size, Options{}) {
			r = p.begin(tablet, false, l.wave, Options{})
			r.looks, runs[tablet] = true, r
		}
		l.second = append(l.second, r.add(&cmd, size))
	}
	return runs
}

// agree reports whether both looks have found the same versions.
func (l *looks) agree() bool {
	for i := range l.first {
		before, after := versionsAt(l.first[i]), versionsAt(l.second[i])
		if before == nil || !bytes.Equal(before, after) {
			return false
		}
	}
	return true
}

// versionsAt returns the encoded versions in the reply to a look, or nil for an error.
func versionsAt(at place) []byte {
	reply, _ := at.reply()
	if at.command().Spec == specVersions && !isError(reply) {
		return reply
	}
	if look, ok := command.ParseLook(reply); ok {
		return look.Keys
	}
	return nil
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
