package pipeline

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// TabletOf returns the tablet with all keys of a command. It returns false if there are several.
func TabletOf(slots *slot.Map, cmd request.Command) (tablet uint32, ok bool) {
	none := true
	ok = cmd.EachKey(func(database uint8, key []byte) bool {
		t := slots.TabletOf(database, key)
		if none {
			tablet, none = t, false
		}
		return t == tablet
	})
	return tablet, ok && (slots.Len() == 1 || !cmd.ConcernsAllKeys())
}

// TabletWithoutKeys returns the tablet for a script without declared keys. Many programs pass the names of the keys as
// other arguments, so this is the tablet of the first one.
func TabletWithoutKeys(slots *slot.Map, cmd request.Command) uint32 {
	if len(cmd.Args) > cmd.Spec.First {
		return slots.TabletOf(cmd.Database, cmd.Args[cmd.Spec.First])
	}
	return 0
}

// divided is a command with keys in several tablets, such as MGET.
type divided struct {
	cmd     request.Command
	options Options
	parts   []part
	looks   *looks // not nil until the replies are confirmed
}

// split returns how the replies of the parts are combined.
func (d *divided) split() eval.Split {
	if d.cmd.Spec.Flags&eval.Nested != 0 {
		return eval.Gather
	}
	return d.cmd.Spec.Split
}

// part is the command for one tablet: the name, then its keys, each with the arguments that follow it.
type part struct {
	place
	keys []int32 // the numbers of its keys in the whole command, or of its commands in the whole transaction
}

// placeDivided places the parts of a command, and its looks if it has to be atomic.
func (p *Plan) placeDivided(k *call, cmd *request.Command, o Options) {
	d := &divided{cmd: *cmd, options: o}
	k.divided = d
	if cmd.Spec.Flags&eval.Nested != 0 || p.rules.Coordinator && !p.rules.Divide && o.Level.Kind == request.Leader && !AlwaysWritable(p.slots, cmd) {
		d.looks = &looks{}
	}
	p.order.next(cmd, p.isStrict(cmd))
	d.parts = p.divide(k, *cmd, nil)
	if d.looks != nil {
		p.beginLooks(d)
	}
}

// divide places one command for each tablet with keys of cmd, which is the command of k or a part of it. For a part, numbers holds
// its part.keys.
func (p *Plan) divide(k *call, cmd request.Command, numbers []int32) []part {
	if cmd.Spec.Flags&eval.Nested != 0 {
		return p.divideReads(k, cmd, numbers)
	}
	first, last, step := cmd.Spec.KeyRange(cmd.Args)
	n := (last-first)/step + 1
	type piece struct {
		tablet     uint32
		keys, size int
		args       [][]byte
	}
	var pieces []piece
	index := make(map[uint32]int32, min(n, p.slots.Len()))
	space := make([]int32, 2*n)
	pieceOf, keys := space[:n], space[n:]
	for j := range n {
		t := p.slots.TabletOf(cmd.Database, cmd.Args[first+j*step])
		if p.ordering && p.slots.Layout().HasTwoPlaces(cmd.Database, cmd.Args[first+j*step]) { // only the rest of a command without looks
			t = Several
		}
		i, seen := index[t]
		if !seen {
			i = int32(len(pieces))
			index[t], pieces = i, append(pieces, piece{tablet: t})
		}
		pieces[i].keys++
		pieceOf[j] = i
	}
	parts := make([]part, len(pieces))
	args := make([][]byte, len(pieces)+n*step)
	for i := range pieces {
		count := pieces[i].keys
		pieces[i].args, args = append(args[:0:1+count*step], cmd.Args[0]), args[1+count*step:]
		parts[i].keys, keys = keys[:0:count], keys[count:]
	}
	for j, i := range pieceOf {
		at := first + j*step
		for _, word := range cmd.Args[at:min(at+step, len(cmd.Args))] {
			pieces[i].args = append(pieces[i].args, word)
			pieces[i].size += len(word)
		}
		number := int32(j)
		if numbers != nil {
			number = numbers[j]
		}
		parts[i].keys = append(parts[i].keys, number)
	}
	for i, piece := range pieces {
		cmd.Args = piece.args
		if piece.tablet == Several {
			parts[i].place = p.join(&cmd, piece.size, k.divided.options)
			continue
		}
		parts[i].place = p.placePart(k, piece.tablet, &cmd, piece.args[1:], piece.size)
	}
	return parts
}

// placePart places a part of the command of k. If that has looks, the first look at keys precedes the part.
func (p *Plan) placePart(k *call, tablet uint32, cmd *request.Command, keys [][]byte, size int) place {
	d := k.divided
	if l := d.looks; l != nil {
		look := p.lookAt(cmd.Database, keys)
		l.first = append(l.first, p.placeInOrder(k, tablet, &look, size, d.options))
	}
	return p.placeInOrder(k, tablet, cmd, size, d.options)
}
