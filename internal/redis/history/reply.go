package history

import (
	"errors"
	"strings"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Gap is the code of the error for a cursor after which changes are missing. The reader has to begin again with a new one.
const Gap = "GAP"

// IsGap reports whether the text of an error has that code.
func IsGap(text string) bool { return strings.HasPrefix(text, Gap+" ") }

// Command is one change.
type Command struct {
	Database uint8
	Cause    Cause
	// Args are the name in upper case, and the arguments.
	Args [][]byte
	// Value is that of a short string that has expired, and otherwise nil.
	Value []byte
}

// Transaction holds changes that happened together: those of one log entry, or of one batch across tablets. It may hold the commands,
// transactions and scripts of several clients, and holds each of them whole.
type Transaction struct {
	// Position is the same for every reader. For a batch it lies in one of its tablets.
	Position Position
	// Time is that of the tablet in milliseconds since 1970; for a batch, the earliest one of its tablets.
	Time int64
	// More is set if the transaction goes on in the next reply, with the same Position and Time. It then ends this one.
	More     bool
	Commands []Command
}

// Reply is the reply of QUORD.CHANGES.
type Reply struct {
	// Cursor is the text of the cursor after the transactions.
	Cursor string
	// Until is a time in milliseconds since 1970. The cursor lies behind every write that was acknowledged before it, by the clock of the
	// write's tablet. It goes on while nothing is written, and is 0 if it is unknown.
	Until        int64
	Transactions []Transaction
}

// Append appends the reply in RESP, without the causes and their values.
func (r *Reply) Append(out []byte) []byte { return r.append(out, false) }

// AppendWithCauses appends the reply to a call with WITHCAUSES.
func (r *Reply) AppendWithCauses(out []byte) []byte { return r.append(out, true) }

func (r *Reply) append(out []byte, withCauses bool) []byte {
	fields := 4
	if withCauses {
		fields++
	}
	out = resp.AppendInt(resp.AppendBulk(resp.AppendArray(out, 3), r.Cursor), r.Until)
	out = resp.AppendArray(out, len(r.Transactions))
	var position [32]byte
	for i := range r.Transactions {
		t, more := &r.Transactions[i], int64(0)
		if t.More {
			more = 1
		}
		out = resp.AppendBulk(resp.AppendArray(out, fields), t.Position.AppendText(position[:0]))
		out = resp.AppendArray(resp.AppendInt(resp.AppendInt(out, t.Time), more), len(t.Commands))
		for _, c := range t.Commands {
			out = resp.AppendInt(resp.AppendArray(out, 1+len(c.Args)), int64(c.Database))
			for _, a := range c.Args {
				out = resp.AppendBulk(out, a)
			}
		}
		if withCauses {
			out = appendCauses(out, t.Commands)
		}
	}
	return out
}

func appendCauses(out []byte, commands []Command) []byte {
	n := 0
	for i := range commands {
		if commands[i].Cause != NoCause {
			n++
		}
	}
	out = resp.AppendArray(out, n)
	for i, c := range commands {
		switch {
		case c.Cause == NoCause:
		case c.Value == nil:
			out = resp.AppendBulk(resp.AppendInt(resp.AppendArray(out, 2), int64(i)), c.Cause.String())
		default:
			out = resp.AppendBulk(resp.AppendInt(resp.AppendArray(out, 3), int64(i)), c.Cause.String())
			out = resp.AppendBulk(out, c.Value)
		}
	}
	return out
}

// ErrReply is returned for a value that is no reply of QUORD.CHANGES.
var ErrReply = errors.New("the reply of QUORD.CHANGES has an unknown form")

// ParseReply converts a reply that a client has read into arrays ([]any), strings and integers (int64). It ignores the causes that a
// later version knows, and the elements that it appends.
func ParseReply(value any) (Reply, error) {
	var p parser
	fields := p.array(value, 3)
	r := Reply{Cursor: as[string](&p, fields[0]), Until: as[int64](&p, fields[1])}
	for _, t := range p.array(fields[2], 0) {
		r.Transactions = append(r.Transactions, p.transaction(t))
	}
	if p.failed {
		return Reply{}, ErrReply
	}
	return r, nil
}

// parser remembers whether a value had another type than it should.
type parser struct{ failed bool }

func as[T any](p *parser, value any) T {
	t, ok := value.(T)
	p.failed = p.failed || !ok
	return t
}

// array returns at least some elements, also after a failure.
func (p *parser) array(value any, least int) []any {
	all := as[[]any](p, value)
	if len(all) < least {
		p.failed = true
		return make([]any, least)
	}
	return all
}

func (p *parser) transaction(value any) Transaction {
	fields := p.array(value, 4)
	position, err := ParsePosition(as[string](p, fields[0]))
	p.failed = p.failed || err != nil
	commands := p.array(fields[3], 0)
	t := Transaction{position, as[int64](p, fields[1]), as[int64](p, fields[2]) != 0, make([]Command, len(commands))}
	for i := range commands {
		words := p.array(commands[i], 2)
		database := as[int64](p, words[0])
		p.failed = p.failed || database < 0 || database >= record.Databases
		t.Commands[i] = Command{Database: uint8(database), Args: make([][]byte, len(words)-1)}
		for j, word := range words[1:] {
			t.Commands[i].Args[j] = []byte(as[string](p, word))
		}
	}
	if len(fields) > 4 {
		for _, cause := range p.array(fields[4], 0) {
			p.cause(cause, t.Commands)
		}
	}
	return t
}

// cause gives a cause to the command that it names.
func (p *parser) cause(value any, commands []Command) {
	fields := p.array(value, 2)
	place := as[int64](p, fields[0])
	if place < 0 || place >= int64(len(commands)) {
		p.failed = true
		return
	}
	c := &commands[place]
	c.Cause, c.Value = causeNamed(as[string](p, fields[1])), nil
	if c.Cause == Expired && len(fields) > 2 {
		c.Value = []byte(as[string](p, fields[2]))
	}
}
