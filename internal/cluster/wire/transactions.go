package wire

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

// Transactions is the part of a NodeStatus that concerns transactions over several tablets. The rates are those of the node's coordinator,
// in a minute.
type Transactions struct {
	Commands, Batches, Retries uint64
	// OldestLock is the age of the oldest locks in the tablets that the node leads, in milliseconds.
	OldestLock uint64
	Prefixes   []Prefix
	// Independent counts the Commands that `quord set pipelines independent` would spare. It is encoded apart from the fields above.
	Independent uint64
	// Unordered is the same for `quord set pipelines unordered`.
	Unordered uint64
	// Parallel is the same for `quord set pipelines parallel`. It is encoded with the fields of format 8.
	Parallel uint64
}

// Prefix counts the commands whose first key has a prefix.
type Prefix struct {
	Name     string
	Commands uint64
}

func (t *Transactions) append(b []byte) []byte {
	for _, n := range [...]uint64{t.Commands, t.Batches, t.Retries, t.OldestLock, uint64(len(t.Prefixes))} {
		b = binary.AppendUvarint(b, n)
	}
	for _, p := range t.Prefixes {
		b = binary.AppendUvarint(codec.AppendBlob(b, []byte(p.Name)), p.Commands)
	}
	return b
}

func decodeTransactions(r *codec.Reader) Transactions {
	t := Transactions{Commands: r.Uvarint(), Batches: r.Uvarint(), Retries: r.Uvarint(), OldestLock: r.Uvarint()}
	for n := r.Count(2); n > 0 && !r.Failed(); n-- {
		t.Prefixes = append(t.Prefixes, Prefix{string(r.Blob()), r.Uvarint()})
	}
	return t
}
