package feed

import (
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/replica/backlog"
)

// output collects the transactions of a reply.
type output struct {
	pattern      []byte // nil matches all keys
	transactions []history.Transaction
	words        [][]byte // memory for the arguments of commands
}

// wordChunk is the number of arguments for which memory is allocated at once.
const wordChunk = 4096

// add adds the commands of a piece to the transaction at a position, and reports whether they are intact. A transaction without
// commands is left out, unless it has several pieces: an earlier reply may have announced more.
func (o *output) add(at history.Position, time int64, p *backlog.Record) bool {
	if n := len(o.transactions); n == 0 || !o.transactions[n-1].More {
		o.transactions = append(o.transactions, history.Transaction{Position: at, Time: time})
	}
	t := &o.transactions[len(o.transactions)-1]
	t.More = p.More
	r := codec.NewReader(p.Commands)
	for len(r.Rest()) > 0 {
		if cap(o.words)-len(o.words) < wordChunk/64 {
			o.words = make([][]byte, 0, wordChunk)
		}
		c, words := history.ReadCommand(&r, o.words)
		if !r.Failed() && o.matches(c.Args) {
			t.Commands, o.words = append(t.Commands, c), words[len(words):]
		}
	}
	if len(t.Commands) == 0 && p.Piece == 0 && !p.More {
		o.transactions = o.transactions[:len(o.transactions)-1]
	}
	return !r.Failed()
}

// matches reports whether a command has a key that matches the pattern, or concerns all keys.
func (o *output) matches(args [][]byte) bool {
	if o.pattern == nil {
		return true
	}
	s := command.Resolve(args)
	return s == nil || s.First == 0 || slices.ContainsFunc(s.Keys(args), func(key []byte) bool { return eval.Match(o.pattern, key) })
}
