package command

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/unicode15"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/ledger"
	"github.com/quorddb/quord/internal/redis/resp"
)

// LedgerKeeper is a View with ledgers. Its Get returns the latest version of a key in a ledger, and it refuses all other writes to such a key.
type LedgerKeeper interface {
	// Ledger returns the ledger to which a key belongs. problem is the text of an error, or empty.
	Ledger(key []byte) (l *ledger.Ledger, problem string)
	// Appended tells the clients that have a key in a cache, or wait for its notifications, of a new version.
	Appended(key []byte)
}

// NoLedger is the problem of a key that belongs to no ledger.
const NoLedger = "ERR the key belongs to no ledger: `quord ledger add PREFIX` makes one"

// ledgerEval is an Eval for a command whose first key is in a ledger.
type ledgerEval func(v eval.View, l *ledger.Ledger, args [][]byte, out []byte) []byte

func onLedger(evaluate ledgerEval) eval.Func {
	return func(v eval.View, args [][]byte, out []byte) []byte {
		keeper, ok := v.(LedgerKeeper)
		if !ok {
			return resp.AppendError(out, NoLedger)
		}
		l, problem := keeper.Ledger(args[1])
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		return evaluate(v, l, args, out)
	}
}

// signatureWork is the work of checking a signature.
const signatureWork = 100_000

func appendLedgerError(out []byte, err error) []byte {
	word := "ERR"
	switch {
	case errors.Is(err, ledger.ErrPrevious):
		word = "CONFLICT"
	case errors.Is(err, ledger.ErrWriter):
		word = "NOPERM"
	}
	return resp.AppendError(out, word+" "+err.Error())
}

func evalAppendVersion(v eval.View, l *ledger.Ledger, args [][]byte, out []byte) []byte {
	leaf := ledger.Leaf{Key: args[1]}
	value, writer, previous, signature := args[2], args[3], args[4], args[5]
	switch {
	case len(writer) != len(leaf.Writer) || len(signature) != len(leaf.Signature) || len(previous) != 0 && len(previous) != len(leaf.Previous):
		return resp.AppendError(out, "ERR want a writer of 32 bytes, a previous hash of 32 bytes or none, and a signature of 64 bytes")
	case len(leaf.Key) > ledger.MaxKey:
		return resp.AppendError(out, fmt.Sprintf("ERR a key in a ledger has at most %d bytes", ledger.MaxKey))
	}
	copy(leaf.Writer[:], writer)
	copy(leaf.Previous[:], previous)
	copy(leaf.Signature[:], signature)
	v.Spend(signatureWork + 4*len(value))
	size := l.Size()
	n, err := l.Append(leaf, value, v.Now())
	if err != nil {
		return appendLedgerError(out, err)
	}
	if n == size {
		v.(LedgerKeeper).Appended(leaf.Key) //nolint:forcetypeassert // onLedger has checked it
	}
	return resp.AppendInt(out, n)
}

func evalWriter(v eval.View, l *ledger.Ledger, args [][]byte, out []byte) []byte {
	kind := ledger.Allow
	switch {
	case string(args[1]) != l.Prefix:
		return resp.AppendError(out, unicode15.Sprintf("ERR a writer is allowed for a whole ledger: want its prefix %q", l.Prefix))
	case len(args[3]) != len(ledger.Writer{}):
		return resp.AppendError(out, "ERR want a writer of 32 bytes")
	case eval.EqualFold(args[2], "revoke"):
		kind = ledger.Revoke
	case !eval.EqualFold(args[2], "allow"):
		return resp.AppendError(out, eval.ErrSyntax)
	}
	changed, err := l.SetWriter(ledger.Writer(args[3]), kind, v.Now())
	switch {
	case err != nil:
		return appendLedgerError(out, err)
	case changed:
		return resp.AppendInt(out, 1)
	}
	return resp.AppendInt(out, 0)
}

func evalLoadLeaf(v eval.View, l *ledger.Ledger, args [][]byte, out []byte) []byte {
	v.Spend(signatureWork + 4*len(args[3]))
	undo, size := v.Savepoint(), l.Size()
	if err := l.Load(args[2], args[3]); err != nil {
		undo()
		return appendLedgerError(out, err)
	}
	if added := l.Leaf(size); added != nil && added.Kind == ledger.Version {
		v.(LedgerKeeper).Appended(added.Key) //nolint:forcetypeassert // onLedger has checked it
	}
	return resp.AppendOK(out)
}

// versionOf returns a version of a key by the number of its leaf, or for 0 the latest one. It returns nil if there is none.
func versionOf(l *ledger.Ledger, key []byte, n int64) *ledger.Leaf {
	if n == 0 {
		n = l.Latest(key)
	}
	if leaf := l.Leaf(n); leaf != nil && leaf.Kind == ledger.Version && string(leaf.Key) == string(key) {
		return leaf
	}
	return nil
}

const (
	errNoVersion = "ERR the key has no such version"
	// A reply of QUORD.HISTORY has historyCount versions by default. It ends after historyBytes.
	historyCount = 100
	historyBytes = 4 << 20
)

func evalHistory(_ eval.View, l *ledger.Ledger, args [][]byte, out []byte) []byte {
	from, count, values := int64(0), int64(historyCount), false
	for words := args[2:]; len(words) > 0; words = words[1:] {
		number := &from
		switch {
		case eval.EqualFold(words[0], "withvalues"):
			values = true
			continue
		case len(words) > 1 && eval.EqualFold(words[0], "count"):
			number = &count
		case len(words) == 1 || !eval.EqualFold(words[0], "from"):
			return resp.AppendError(out, eval.ErrSyntax)
		}
		words = words[1:]
		var ok bool
		if *number, ok = resp.ParseInt(words[0]); !ok || *number < 1 {
			return resp.AppendError(out, eval.ErrNotInteger)
		}
	}
	leaf := versionOf(l, args[1], from)
	if leaf == nil && from > 0 {
		return resp.AppendError(out, errNoVersion)
	}
	body, n := resp.AppendBulk(nil, l.ID[:]), 1
	for ; leaf != nil && count > 0 && len(body) < historyBytes; count-- {
		body, n = resp.AppendBulk(body, leaf.Encode()), n+1
		if values {
			body, n = resp.AppendBulk(body, l.Value(leaf.Number)), n+1
		}
		if leaf.Before == 0 {
			break
		}
		leaf = l.Leaf(leaf.Before)
	}
	return append(resp.AppendArray(out, n), body...)
}

// evalProof implements _proof key leaf since. Both numbers may be 0.
func evalProof(_ eval.View, l *ledger.Ledger, args [][]byte, out []byte) []byte {
	n, _ := resp.ParseInt(args[2])
	since, _ := resp.ParseInt(args[3])
	leaf := versionOf(l, args[1], n)
	if leaf == nil {
		return resp.AppendError(out, errNoVersion)
	}
	r, err := l.Prove(leaf, since)
	if err != nil {
		return appendLedgerError(out, err)
	}
	b, err := json.Marshal(r)
	if err != nil {
		return appendLedgerError(out, err)
	}
	return resp.AppendBulk(out, b)
}

// evalRoot implements _root prefix size.
func evalRoot(_ eval.View, l *ledger.Ledger, args [][]byte, out []byte) []byte {
	size, _ := resp.ParseInt(args[2])
	root, err := l.Root(size)
	if err != nil {
		return appendLedgerError(out, err)
	}
	return resp.AppendBulk(out, ledger.SignedRoot(l.ID, size, root))
}

// maxListedWriters bounds the writers in the reply to _writers.
const maxListedWriters = 1 << 16

// evalWriters returns the number of leaves, and the keys of the writers in one string.
func evalWriters(_ eval.View, l *ledger.Ledger, _ [][]byte, out []byte) []byte {
	var keys []byte
	l.Writers(func(w ledger.Writer) bool {
		keys = append(keys, w[:]...)
		return len(keys) < maxListedWriters*len(w)
	})
	return resp.AppendBulk(resp.AppendInt(resp.AppendArray(out, 2), l.Size()), keys)
}
