package slot

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/unicode15"
)

// Writable is an always-writable keyspace: a node that finds no leader takes writes to its keys as hints (package hint). In each of its
// phases, the tablets keep stamps for its keys.
type Writable struct {
	Keyspace
	Phase Phase `json:"phase"`
}

// Phase is the progress of switching an always-writable keyspace on or off. The numbers are stored.
type Phase uint8

// The phases.
const (
	// Starting: some tablets may keep no stamps yet, so nodes take no hints.
	Starting Phase = iota + 1
	// Open: nodes take hints.
	Open
	// Draining: nodes take no more hints, and may still hold some.
	Draining
)

// On reports whether the keyspace is always writable, or about to be.
func (p Phase) On() bool { return p == Starting || p == Open }

// String returns the name of the phase for operators.
func (p Phase) String() string {
	switch p {
	case Starting:
		return "starting"
	case Open:
		return "always"
	case Draining:
		return "draining"
	}
	return ""
}

// AllWritable returns the always-writable keyspaces in all phases, and none for nil. The caller must not modify them.
func (l *Layout) AllWritable() []Writable {
	if l == nil {
		return nil
	}
	return l.Writable
}

// TakesHints reports whether a write to a key may become a hint now.
func (l *Layout) TakesHints(database uint8, key []byte) bool {
	for i := 0; l != nil && i < len(l.Writable); i++ {
		if w := &l.Writable[i]; w.Phase == Open && w.Holds(database, key) {
			return true
		}
	}
	return false
}

// Stamps reports whether a key belongs to an always-writable keyspace in any phase. Only such a key can have hints.
func (l *Layout) Stamps(database uint8, key []byte) bool {
	for i := 0; l != nil && i < len(l.Writable); i++ {
		if l.Writable[i].Holds(database, key) {
			return true
		}
	}
	return false
}

// PhaseOf returns the phase of exactly this keyspace, or 0 if it is not always writable.
func (l *Layout) PhaseOf(k Keyspace) Phase {
	for _, w := range l.AllWritable() {
		if w.Keyspace == k {
			return w.Phase
		}
	}
	return 0
}

// WritableWithin returns an always-writable keyspace that has keys in common with k, or nil.
func (l *Layout) WritableWithin(k Keyspace) *Writable {
	at := slices.IndexFunc(l.AllWritable(), func(w Writable) bool { return w.Overlaps(k) })
	if at < 0 {
		return nil
	}
	return &l.Writable[at]
}

// Overlaps reports whether a key can belong to both keyspaces. A prefix has keys in every database.
func (k Keyspace) Overlaps(o Keyspace) bool {
	if k.Prefix == "" && o.Prefix == "" {
		return k.Database == o.Database
	}
	return strings.HasPrefix(k.Prefix, o.Prefix) || strings.HasPrefix(o.Prefix, k.Prefix)
}

// WithPhase returns the next version of the layout, in which a keyspace has a phase. The phase 0 removes it.
func (l *Layout) WithPhase(k Keyspace, p Phase) *Layout {
	all := slices.DeleteFunc(slices.Clone(l.AllWritable()), func(w Writable) bool { return w.Keyspace == k })
	if p != 0 {
		at, _ := slices.BinarySearchFunc(all, k, func(w Writable, k Keyspace) int { return w.Compare(k) })
		all = slices.Insert(all, at, Writable{k, p})
	}
	return l.WithWritable(all)
}

// WithWritable returns the next version of the layout, with other always-writable keyspaces.
func (l *Layout) WithWritable(all []Writable) *Layout {
	var next Layout
	if l != nil {
		next = *l
	}
	next.Version, next.Writable = next.Version+1, all
	return &next
}

// CheckWritable returns an error if the layout cannot have its always-writable keyspaces. They have the bounds of Kept.
func (l *Layout) CheckWritable() error {
	var keyspaces []Keyspace
	for _, w := range l.Writable {
		if w.Phase < Starting || w.Phase > Draining {
			return fmt.Errorf("%s has the unknown phase %d", w.Keyspace, w.Phase)
		}
		keyspaces = append(keyspaces, w.Keyspace)
	}
	for _, ledger := range l.NextLedgers() {
		if w := l.WritableWithin(ledger.Keyspace()); w != nil {
			return LedgerConflict(w.Keyspace, ledger.Prefix)
		}
	}
	return CheckKept(keyspaces)
}

// LedgerConflict returns the error for an always-writable keyspace that overlaps the prefix of a ledger.
func LedgerConflict(k Keyspace, ledger string) error {
	return unicode15.Errorf("the always-writable %s and the ledger %q would have keys in common, and a ledger takes no write without its leader", k, ledger)
}

// CheckTogether returns an error if keeping these keyspaces together, instead of the present ones, could give a key of an always-writable
// keyspace another slot. A hint for it would come to a tablet that lacks the marks of its stream.
func (l *Layout) CheckTogether(next []Keyspace) error {
	if l == nil {
		return nil
	}
	for _, k := range slices.Concat(l.Kept, next) {
		if w := l.WritableWithin(k); w != nil && slices.Contains(l.Kept, k) != slices.Contains(next, k) {
			return writableConflict(k, w)
		}
	}
	return nil
}

func writableConflict(k Keyspace, w *Writable) error {
	return fmt.Errorf("the slots of %s cannot change while %s is always writable, or its hints are waiting: first use `quord keyspace set --writable leader`", k, w.Keyspace)
}

// appendWritable appends their number (uvarint), then for each its phase and its database (1 byte each), and its prefix (length as
// uvarint, bytes).
func appendWritable(dst []byte, all []Writable) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(all)))
	for _, w := range all {
		dst = codec.AppendBlob(append(dst, byte(w.Phase), w.Database), []byte(w.Prefix))
	}
	return dst
}

// decodeWritable decodes the output of appendWritable into a layout that has all other fields.
func (l *Layout) decodeWritable(r *codec.Reader) {
	for n := r.Count(3); n > 0 && len(l.Writable) <= MaxKept; n-- {
		phase := Phase(r.Byte())
		l.Writable = append(l.Writable, Writable{Keyspace{Database: r.Byte(), Prefix: string(r.Blob())}, phase})
	}
	if len(l.Writable) == 0 || l.CheckWritable() != nil {
		r.Fail()
	}
}
