package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// mergeBound is the maximum size of a reply to an MGET over several tablets, in bytes. command.MaxReply bounds the
// reply of one tablet.
func (c *Config) mergeBound() int { return min(16*c.MaxOutput, int(c.MaxReplies)) }

// piece is the part of a command that concerns one tablet: the name, then its keys, each with the arguments that follow it.
type piece struct {
	tablet uint32
	args   [][]byte
	size   int // of the keys and their arguments
}

// cut divides a command by the tablets of its keys. It appends the index of the piece of each key to partOf.
func cut(slots *slot.Map, cmd request.Command, partOf []int32) ([]piece, []int32) {
	args := cmd.Args
	first, last, step := cmd.Spec.KeyRange(args)
	n := (last-first)/step + 1
	// Find the tablet of each key and count the keys of each tablet.
	index := make(map[uint32]int32, min(n, slots.Len()))
	var pieces []piece
	var counts []int
	keys := len(partOf)
	for i := first; i <= last; i += step {
		t := slots.TabletOf(cmd.Database, args[i])
		p, seen := index[t]
		if !seen {
			p = int32(len(pieces))
			index[t] = p
			pieces, counts = append(pieces, piece{tablet: t}), append(counts, 0)
		}
		counts[p]++
		partOf = append(partOf, p)
	}
	space := make([][]byte, 0, len(pieces)+n*step)
	for p := range pieces {
		size := 1 + counts[p]*step
		pieces[p].args = append(space[len(space):len(space):len(space)+size], args[0])
		space = space[:len(space)+size]
	}
	for j, i := 0, first; i <= last; i, j = i+step, j+1 {
		p := &pieces[partOf[keys+j]]
		word := args[i:min(i+step, len(args))]
		p.args = append(p.args, word...)
		for _, w := range word {
			p.size += len(w)
		}
	}
	return pieces, partOf
}

// split divides a command with keys in several tablets into one command for each tablet.
func (b *batch) split(c *call, cmd request.Command) {
	var pieces []piece
	c.kind, c.from, c.keys = splitCall, len(b.parts), len(b.partOf)
	pieces, b.partOf = cut(b.slots, cmd, b.partOf)
	for _, p := range pieces {
		cmd.Args = p.args
		b.parts = append(b.parts, b.add(p.tablet, cmd, p.size))
	}
	c.to = len(b.parts)
}

// merge appends the reply to a split call, combined from the replies of its parts.
func (b *batch) merge(out []byte, c *call) []byte {
	parts := b.parts[c.from:c.to]
	done, text := 0, ""
	short := "" // the reply of a part that stands on too few replicas
	uncertain := false
	for _, p := range parts {
		reply, failure := p.reply()
		switch {
		case failure != nil:
			uncertain = uncertain || failure.Outcome.Uncertain()
			if text == "" {
				text = failure.Error()
			}
		case isError(reply) && strings.HasPrefix(string(reply[1:]), request.NoQuorum.Word()):
			short = string(reply[1 : len(reply)-2])
			done++
		case isError(reply):
			if text == "" {
				text = string(reply[1:max(1, len(reply)-2)])
			}
		default:
			done++
		}
	}
	if text != "" {
		if c.entry.spec.IsWrite() && (done > 0 || uncertain) {
			// The original error code may promise that nothing was applied, which would be wrong here.
			text = fmt.Sprintf("%s the keys lie in %d tablets, of which %d have been written; the first of the others answered: %s",
				request.Unknown.Word(), len(parts), done, text)
		}
		return resp.AppendError(out, text)
	}
	if short != "" {
		return resp.AppendError(out, short)
	}
	switch c.entry.spec.Split {
	case command.Sum:
		var sum int64
		for _, p := range parts {
			reply, _ := p.reply()
			n, _, err := resp.IntAt(reply)
			if err != nil {
				return appendInternal(out, reply)
			}
			sum += n
		}
		return resp.AppendInt(out, sum)
	case command.Gather:
		return b.gather(out, c, parts)
	default: // command.All: every part replied OK
		return resp.AppendOK(out)
	}
}

// gather reorders the elements of the parts' arrays by the keys of the call.
func (b *batch) gather(out []byte, c *call, parts []replyRef) []byte {
	start := len(out)
	rest := make([][]byte, len(parts))
	n := 0
	for i, p := range parts {
		reply, _ := p.reply()
		size, elements, err := resp.Elements(reply)
		if err != nil {
			return appendInternal(out, reply)
		}
		n += size
		rest[i] = elements
		out = slices.Grow(out, len(elements))
	}
	keys := b.partOf[c.keys : c.keys+n]
	out = resp.AppendArray(out, n)
	for _, p := range keys {
		size, err := resp.Len(rest[p])
		if err != nil {
			return appendInternal(out[:start], rest[p])
		}
		out = append(out, rest[p][:size]...)
		rest[p] = rest[p][size:]
	}
	return out
}

// done reports whether the command has a reply or has failed.
func (p replyRef) done() bool { return p.run.has(p.at) }

// reply returns the referenced reply, or the failure of its run.
func (p replyRef) reply() ([]byte, *request.Failure) {
	if p.at < len(p.run.answers) {
		return p.run.answers[p.at], nil
	}
	return nil, p.run.Failure
}

// value returns the value that follows the referenced reply, or nil if the reply is complete.
func (p replyRef) value() []byte {
	if p.at < len(p.run.values) {
		return p.run.values[p.at]
	}
	return nil
}

func isError(reply []byte) bool { return len(reply) > 0 && (reply[0] == '-' || reply[0] == '!') }

// appendInternal replies with an internal error in place of a malformed reply of a tablet.
func appendInternal(out, reply []byte) []byte {
	return resp.AppendError(out, fmt.Sprintf("ERR internal error: a tablet answered %.64q", reply))
}
