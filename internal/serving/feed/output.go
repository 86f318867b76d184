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
		if r.Failed() {
			break
		}
		if c.Args = o.filter(c.Args); c.Args != nil {
			t.Commands, o.words = append(t.Commands, c), words[len(words):]
		}
	}
	if len(t.Commands) == 0 && p.Piece == 0 && !p.More {
		o.transactions = o.transactions[:len(o.transactions)-1]
	}
	return !r.Failed()
}

// filter returns what a command does to the keys that match the pattern, or nil if that is nothing.
func (o *output) filter(args [][]byte) [][]byte {
	if o.pattern == nil {
		return args
	}
	switch s := command.Resolve(args); {
	case s == nil || s.First == 0:
		return args
	case !slices.ContainsFunc(s.Keys(args), o.matches):
		return nil
	case s.Name == "rename" && len(args) == 3 && !o.matches(args[2]):
		return [][]byte{[]byte("DEL"), args[1]}
	}
	return args
}

func (o *output) matches(key []byte) bool { return eval.Match(o.pattern, key) }
