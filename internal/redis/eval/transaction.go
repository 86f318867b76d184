package eval

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
)

// Transaction holds the commands between MULTI and EXEC, and the keys from WATCH. EXEC sends it to a tablet as one internal
// command: _exec, or _execread if no command writes. So it is evaluated as one step, and whatever holds for a single
// command (replication, retries, splits of the tablet) holds for a transaction.
//
// The arguments of the internal command are the layout, the watched keys, and the commands one after the other. The layout
// consists of uvarints: the number of watched keys, the version of each and its mark times 16 plus its database, and for each
// command the number of its arguments, times 16 plus the number of its database. A key with a token has the mark hasToken, which the
// length and the bytes of the token follow.
type Transaction struct {
	Watched  []WatchedKey
	Commands []Command // Encode needs only their Args and Database

	encoded [][]byte // the arguments from which it was decoded
}

// WatchedKey is a key with its state at the time of WATCH.
type WatchedKey struct {
	Key      []byte
	Database uint8
	// Token is an encoded watch.Token. Before format.RememberedDeletions it is nil, and Version (see View.Version) and Mark are set.
	Token   []byte
	Version uint64
	// Mark tells where the key was then. It must be 0 until a move of keys has begun in the cluster.
	Mark slot.Mark
}

// hasToken is a number that is no Mark of any key.
const hasToken slot.Mark = 1<<15 - 1

// Unwatchable is the least of the versions that stand for a change since every WATCH, even for one that has seen them.
const Unwatchable = math.MaxUint64 - 1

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
		if w.Token != nil {
			w.Mark = hasToken
		}
		layout = binary.AppendUvarint(layout, w.Version)
		layout = binary.AppendUvarint(layout, uint64(w.Mark)*record.Databases+uint64(w.Database))
		if w.Token != nil {
			layout = codec.AppendBlob(layout, w.Token)
		}
		args = append(args, w.Key)
	}
	for _, c := range t.Commands {
		layout = binary.AppendUvarint(layout, uint64(len(c.Args))*record.Databases+uint64(c.Database))
		args = append(args, c.Args...)
	}
	args[1] = layout
	return args
}

// WatchFormat returns the oldest format that can judge the watched keys.
func (t *Transaction) WatchFormat() format.Number {
	switch {
	case slices.ContainsFunc(t.Watched, func(w WatchedKey) bool { return w.Token != nil }):
		return format.RememberedDeletions.Since
	case slices.ContainsFunc(t.Watched, func(w WatchedKey) bool { return w.Mark != 0 }):
		return format.MovedKeys.Since
	}
	return format.Oldest
}

// ErrTransaction is the error for a transaction that cannot be decoded.
var ErrTransaction = errors.New("command: damaged transaction")

// decodeTransaction decodes the output of Encode, which it aliases. A command that a tablet cannot evaluate gets no Spec.
func decodeTransaction(args [][]byte, resolve func(args [][]byte) *Spec) (*Transaction, error) {
	if len(args) < 2 {
		return &Transaction{}, ErrTransaction
	}
	r, rest := codec.NewReader(args[1]), args[2:]
	t := &Transaction{Watched: make([]WatchedKey, 0, min(r.Uvarint(), uint64(len(rest)))), encoded: args}
	for range cap(t.Watched) {
		w := WatchedKey{Key: rest[0], Version: r.Uvarint()}
		where := r.Uvarint()
		w.Database, w.Mark = uint8(where%record.Databases), slot.Mark(where/record.Databases)
		if w.Mark == hasToken {
			w.Mark, w.Token = 0, r.Blob()
		}
		t.Watched, rest = append(t.Watched, w), rest[1:]
	}
	t.Commands = make([]Command, 0, min(len(r.Rest()), len(rest)))
	for len(rest) > 0 && !r.Failed() {
		head := r.Uvarint()
		n := head / record.Databases
		if n == 0 || n > uint64(len(rest)) {
			return &Transaction{}, ErrTransaction
		}
		c := Command{Args: rest[:n:n], Database: uint8(head % record.Databases)}
		if s := resolve(c.Args); s != nil && s.Flags&Nested == 0 && s.Evaluation() != nil {
			c.Spec = s
		}
		t.Commands, rest = append(t.Commands, c), rest[n:]
	}
	if !r.Done() {
		return &Transaction{}, ErrTransaction
	}
	return t, nil
}
