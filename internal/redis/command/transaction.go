package command

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Transaction holds the commands between MULTI and EXEC, and the keys from WATCH. EXEC sends it to a tablet as one internal
// command: _exec, or _execread if no command writes. So it is evaluated as one step, and whatever holds for a single
// command (replication, retries, splits of the tablet) holds for a transaction.
//
// The arguments of the internal command are the layout, the watched keys, and the commands one after the other. The layout
// consists of uvarints: the number of watched keys, the version and the database of each, and for each command the number
// of its arguments, times 16 plus the number of its database.
type Transaction struct {
	Watched  []WatchedKey
	Commands []TransactionCommand
}

// WatchedKey is a key with its version at the time of WATCH (see View.Version).
type WatchedKey struct {
	Key      []byte
	Database uint8
	Version  uint64
}

// TransactionCommand is one command of a transaction.
type TransactionCommand struct {
	Args     [][]byte
	Database uint8
}

// maxTransactionWork bounds the work of a transaction (see View.Spend). Beyond it, and if its replies take more than
// MaxReply bytes, it has no effect. All replicas must decide alike, so these values are part of the log format.
const maxTransactionWork = 128 << 20

// Encode returns the internal command for the transaction. write says whether one of the commands writes. The result aliases
// the keys and the commands.
func (t *Transaction) Encode(write bool) [][]byte {
	name, n := "_execread", 2+len(t.Watched)
	if write {
		name = "_exec"
	}
	for i := range t.Commands {
		n += len(t.Commands[i].Args)
	}
	layout := binary.AppendUvarint(make([]byte, 0, 4+10*len(t.Watched)+2*len(t.Commands)), uint64(len(t.Watched)))
	args := append(make([][]byte, 0, n), []byte(name), nil)
	for _, w := range t.Watched {
		layout = binary.AppendUvarint(layout, w.Version)
		layout = binary.AppendUvarint(layout, uint64(w.Database))
		args = append(args, w.Key)
	}
	for _, c := range t.Commands {
		layout = binary.AppendUvarint(layout, uint64(len(c.Args))*record.Databases+uint64(c.Database))
		args = append(args, c.Args...)
	}
	args[1] = layout
	return args
}

var errTransaction = errors.New("command: damaged transaction")

// decodeTransaction decodes the output of Encode, which it aliases.
func decodeTransaction(args [][]byte) (Transaction, error) {
	if len(args) < 2 {
		return Transaction{}, errTransaction
	}
	r, rest := codec.NewReader(args[1]), args[2:]
	t := Transaction{Watched: make([]WatchedKey, 0, min(r.Uvarint(), uint64(len(rest))))}
	for range cap(t.Watched) {
		w := WatchedKey{Key: rest[0], Version: r.Uvarint()}
		database := r.Uvarint()
		if database >= record.Databases {
			return Transaction{}, errTransaction
		}
		w.Database = uint8(database)
		t.Watched, rest = append(t.Watched, w), rest[1:]
	}
	t.Commands = make([]TransactionCommand, 0, min(len(r.Rest()), len(rest)))
	for len(rest) > 0 && !r.Failed() {
		head := r.Uvarint()
		n := head / record.Databases
		if n == 0 || n > uint64(len(rest)) {
			return Transaction{}, errTransaction
		}
		t.Commands = append(t.Commands, TransactionCommand{rest[:n:n], uint8(head % record.Databases)})
		rest = rest[n:]
	}
	if !r.Done() {
		return Transaction{}, errTransaction
	}
	return t, nil
}

// spec returns the entry in the command table, or nil if a tablet cannot evaluate the command. Transactions are not nested.
func (c *TransactionCommand) spec() *Spec {
	s := Resolve(c.Args)
	if s == nil || s.Flags&Nested != 0 || s.evaluation() == nil {
		return nil
	}
	return s
}

// evaluation returns the function that evaluates the command in a transaction, or nil.
func (s *Spec) evaluation() Eval {
	if s.Eval == nil {
		return s.Inside
	}
	return s.Eval
}

// Growth tells whether a command may increase the stored data.
type Growth uint8

// The values of Growth, in ascending order.
const (
	// NoGrowth: it does not.
	NoGrowth Growth = iota
	// ScriptGrowth: it executes a script or hints that may; see View.Full.
	ScriptGrowth
	// DataGrowth: it may.
	DataGrowth
)

// Growth tells whether the command with these arguments may increase the stored data.
func (s *Spec) Growth(args [][]byte) (g Growth) {
	switch {
	case s.Flags&DenyOOM != 0:
		return DataGrowth
	case s.Flags&Nested != 0 && s.IsWrite():
		t, _ := decodeTransaction(args)
		for _, c := range t.Commands {
			if inner := c.spec(); inner != nil {
				g = max(g, inner.Growth(c.Args))
			}
		}
	case s.IsScript() && s.IsWrite(), s.Name == mergeName:
		return ScriptGrowth
	}
	return g
}

// CheckNested returns an error if a transaction must not enter the log of a tablet: if it is damaged, or holds a command
// that cannot be evaluated there. It returns nil for any other command.
func (s *Spec) CheckNested(args [][]byte) error {
	if s.Flags&Nested == 0 {
		return nil
	}
	t, err := decodeTransaction(args)
	if err != nil {
		return err
	}
	for _, c := range t.Commands {
		inner := c.spec()
		switch {
		case inner == nil:
			return fmt.Errorf("the transaction holds the unknown command '%.64s'", c.Args[0])
		case !inner.takes(len(c.Args)):
			return fmt.Errorf("wrong number of arguments for '%.64s' in a transaction", c.Args[0])
		case inner.IsWrite() && !s.IsWrite():
			return fmt.Errorf("the transaction should only read, and holds '%.64s'", c.Args[0])
		}
	}
	return nil
}

// EachKey calls fn for each key in args until fn returns false, and reports whether it never did. database is that of the
// command. The keys of a transaction are the watched ones and those of its commands.
func (s *Spec) EachKey(database uint8, args [][]byte, fn func(database uint8, key []byte) bool) bool {
	if s.Flags&Nested == 0 {
		for i, last, step := s.KeyRange(args); i <= last; i += step {
			if !fn(database, args[i]) {
				return false
			}
		}
		if target := s.TargetOf(args); target > 0 && !fn(database, args[target]) {
			return false
		}
		if s.Destination != nil {
			if other, key, ok := s.Destination(args); ok {
				return fn(other, key)
			}
		}
		return true
	}
	t, _ := decodeTransaction(args) // a damaged one has no effect, whatever its keys
	for _, w := range t.Watched {
		if !fn(w.Database, w.Key) {
			return false
		}
	}
	for _, c := range t.Commands {
		if inner := c.spec(); inner != nil && !inner.EachKey(c.Database, c.Args, fn) {
			return false
		}
	}
	return true
}

// EachNested calls fn for each command of a transaction.
func (s *Spec) EachNested(args [][]byte, fn func(s *Spec, database uint8, args [][]byte)) {
	t, _ := decodeTransaction(args)
	for _, c := range t.Commands {
		if inner := c.spec(); inner != nil {
			fn(inner, c.Database, c.Args)
		}
	}
}

// EachScript calls fn for the SHA1 of each script, and the name of each function, that a command executes. It does not for a
// script whose text is in args.
func (s *Spec) EachScript(args [][]byte, fn func(name []byte)) {
	switch {
	case s.Flags&Nested != 0:
		t, _ := decodeTransaction(args)
		for _, c := range t.Commands {
			if inner := c.spec(); inner != nil {
				inner.EachScript(c.Args, fn)
			}
		}
	case s.IsScript() && s.Public().Name != "eval" && s.Public().Name != "eval_ro" && len(args) > 1:
		fn(args[1])
	}
}

// ConcernsAllKeys reports whether the reply or the effect of a command depends on all keys of its tablet.
func (s *Spec) ConcernsAllKeys(args [][]byte) bool {
	if s.Flags&Nested == 0 {
		return s.First == 0
	}
	t, _ := decodeTransaction(args)
	for _, c := range t.Commands {
		if inner := c.spec(); inner != nil && inner.ConcernsAllKeys(c.Args) {
			return true
		}
	}
	return false
}

// UsesOtherKeys reports whether a command may use keys that its arguments do not name.
func (s *Spec) UsesOtherKeys(args [][]byte) bool {
	if s.Flags&Nested == 0 {
		return s.First == 0 || s.Derived || s.IsScript()
	}
	t, _ := decodeTransaction(args)
	for _, c := range t.Commands {
		if inner := c.spec(); inner != nil && inner.UsesOtherKeys(c.Args) {
			return true
		}
	}
	return false
}

// reachOfTransaction returns the sum of Spec.Reach for the commands.
func reachOfTransaction(args [][]byte, f format.Number) (n int) {
	t, _ := decodeTransaction(args)
	for _, c := range t.Commands {
		if s := c.spec(); s != nil && s.Reach != nil {
			n += s.Reach(c.Args, f)
		}
	}
	return n
}

// evalExec evaluates a transaction. The reply is an array with the replies of its commands, or null if a watched key has
// changed.
func evalExec(v View, args [][]byte, out []byte) []byte {
	t, err := decodeTransaction(args)
	if err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	defer v.Select(v.Selected())
	for _, w := range t.Watched {
		v.Select(w.Database)
		if v.Version(w.Key) != w.Version {
			return resp.AppendNullArray(out)
		}
	}
	undo, start, work := v.Savepoint(), len(out), transactionWork{view: v, spent: v.Spend(0)}
	out = slices.Grow(out, 8+8*len(t.Commands)) // enough for writes that reply OK
	out = resp.AppendArray(out, len(t.Commands))
	for _, c := range t.Commands {
		v.Select(c.Database)
		reply := len(out)
		out = c.evaluate(v, out)
		if v.RESP3() && resp.IsNullArray(out[reply:]) {
			out = resp.AppendNull(out[:reply])
		}
		problem := work.add(Find(c.Args[0]))
		if len(out)-start > MaxReply {
			problem = fmt.Sprintf("its replies take more than %d bytes", MaxReply)
		}
		if problem != "" {
			undo()
			return resp.AppendError(out[:start], "EXECABORT Transaction discarded because "+problem)
		}
	}
	return out
}

func (c *TransactionCommand) evaluate(v View, out []byte) []byte {
	s := c.spec().In(v.Format())
	switch {
	case s == nil:
		return appendUnknown(out, c.Args)
	case !s.CheckArity(len(c.Args)):
		return AppendWrongArity(out, s)
	}
	return s.evaluation()(v, c.Args, out)
}

// The table refers to the evaluation of transactions, which refers to the table.
func init() {
	for _, name := range []string{"_exec", "_execread"} {
		s := Find([]byte(name))
		s.Eval, s.Reach = evalExec, reachOfTransaction
	}
}

// evalVersions returns the versions of keys, for WATCH.
func evalVersions(v View, args [][]byte, out []byte) []byte {
	out = resp.AppendArray(out, len(args)-1)
	for _, key := range args[1:] {
		out = resp.AppendInt(out, int64(v.Version(key)))
	}
	return out
}
