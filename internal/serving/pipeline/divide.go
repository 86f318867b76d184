package pipeline

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
)

// TabletOf returns the tablet with all keys of a command. It returns false if there are several.
func TabletOf(slots *slot.Map, cmd request.Command) (tablet uint32, ok bool) {
	none := true
	ok = cmd.Spec.EachKey(cmd.Database, cmd.Args, func(database uint8, key []byte) bool {
		t := slots.TabletOf(database, key)
		if none {
			tablet, none = t, false
		}
		return t == tablet
	})
	return tablet, ok && (slots.Len() == 1 || !cmd.Spec.ConcernsAllKeys(cmd.Args))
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
	spec  *command.Spec
	parts []part
}

// part is the command for one tablet: the name, then its keys, each with the arguments that follow it.
type part struct {
	place
	keys []int32 // the numbers of its keys in the whole command
}

// divide places one command for each tablet with keys of cmd. If cmd is a part itself, numbers holds its part.keys.
func (p *Plan) divide(cmd request.Command, numbers []int32, o Options) []part {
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
		parts[i].place = p.place(piece.tablet, &cmd, piece.size, o)
	}
	return parts
}
