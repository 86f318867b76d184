package slot

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/unicode15"
)

// LedgerID is the random id of a ledger. It survives recoveries and restores.
type LedgerID [16]byte

// String returns the id in hexadecimal digits.
func (id LedgerID) String() string { return hex.EncodeToString(id[:]) }

// MarshalText implements encoding.TextMarshaler.
func (id LedgerID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *LedgerID) UnmarshalText(text []byte) error {
	b, err := hex.DecodeString(string(text))
	if err != nil || len(b) != len(id) {
		return unicode15.Errorf("the id %.40q of a ledger: want %d hexadecimal digits", text, 2*len(id))
	}
	copy(id[:], b)
	return nil
}

// Ledger is a prefix whose keys take only signed writes (package ledger), in every database. They are kept together. A ledger is never
// removed.
type Ledger struct {
	Prefix string   `json:"prefix"`
	ID     LedgerID `json:"id"`
}

// Keyspace returns the keyspace of the ledger's keys.
func (l *Ledger) Keyspace() Keyspace { return Keyspace{Prefix: l.Prefix} }

// Holds reports whether a key has the prefix. l may be nil.
func (l *Ledger) Holds(key []byte) bool {
	return l != nil && len(key) >= len(l.Prefix) && string(key[:len(l.Prefix)]) == l.Prefix
}

// LedgerOf returns the ledger to which a key belongs, or nil.
func (l *Layout) LedgerOf(key []byte) *Ledger {
	for i := 0; l != nil && i < len(l.Ledgers); i++ {
		if l.Ledgers[i].Holds(key) {
			return &l.Ledgers[i]
		}
	}
	return nil
}

// AllLedgers returns the ledgers, and none for nil. The caller must not modify them.
func (l *Layout) AllLedgers() []Ledger {
	if l == nil {
		return nil
	}
	return l.Ledgers
}

// CheckLedgers returns an error unless these keyspaces keep each ledger in its own slot.
func CheckLedgers(ledgers []Ledger, kept []Keyspace) error {
	for i, l := range ledgers {
		if l.Prefix == "" || !slices.Contains(kept, l.Keyspace()) {
			return fmt.Errorf("%s is a ledger, whose keys stay together for good", l.Keyspace())
		}
		for _, k := range kept {
			if len(k.Prefix) > len(l.Prefix) && strings.HasPrefix(k.Prefix, l.Prefix) {
				return unicode15.Errorf("%s would be kept together within the ledger %q", k, l.Prefix)
			}
		}
		if slices.ContainsFunc(ledgers[:i], func(o Ledger) bool { return o.Prefix == l.Prefix || o.ID == l.ID }) {
			return unicode15.Errorf("another ledger has the prefix %q or the id %s", l.Prefix, l.ID)
		}
	}
	return nil
}

// NextLedgers returns the ledgers after the change that is under way.
func (l *Layout) NextLedgers() []Ledger {
	if l.Adding == nil {
		return l.Ledgers
	}
	return append(slices.Clip(l.Ledgers), *l.Adding)
}

// The bits of the byte after the version of an encoded layout.
const (
	bitChanging = 1 << iota
	bitLedgers
	bitAdding
	bitWritable
	bitBegun
	bitMoving
)

// appendLedgers appends their number (uvarint), then for each its id (16 bytes) and its prefix (length as uvarint, bytes).
func appendLedgers(dst []byte, ledgers []Ledger) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(ledgers)))
	for _, l := range ledgers {
		dst = codec.AppendBlob(append(dst, l.ID[:]...), []byte(l.Prefix))
	}
	return dst
}

// decodeLedgers decodes NextLedgers into a layout that has all other fields.
func (l *Layout) decodeLedgers(r *codec.Reader, adding bool) {
	for n := r.Count(len(LedgerID{})); n > 0 && len(l.Ledgers) <= MaxKept; n-- {
		var next Ledger
		r.Fill(next.ID[:])
		next.Prefix = string(r.Blob())
		l.Ledgers = append(l.Ledgers, next)
	}
	last := len(l.Ledgers) - 1
	if adding && last >= 0 {
		l.Ledgers, l.Adding = l.Ledgers[:last], &l.Ledgers[last]
	}
	if last < 0 || l.CheckLedgers() != nil {
		r.Fail()
	}
}

// CheckLedgers is like the function, before and after the change that is under way.
func (l *Layout) CheckLedgers() error {
	if err := CheckLedgers(l.Ledgers, l.Kept); err != nil || !l.Changing && l.Adding == nil {
		return err
	}
	return CheckLedgers(l.NextLedgers(), l.Next)
}
