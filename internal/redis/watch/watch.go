// Package watch decides whether a key has changed between WATCH and EXEC. Tablets keep no list of watchers: WATCH is a read that
// returns a Token, the session keeps it, and EXEC compares it with the replicated state.
//
//   - A key that existed is unchanged if its record has the same record.Record.ChangeID, and its database was neither flushed nor
//     swapped. The record keeps that number when it moves to another slot.
//   - An absent key is unchanged if it is still absent, and was not deleted in any slot that it has had since. Each tablet remembers
//     its latest deletions (package deletions). They stay behind when a key moves, so EXEC also asks the tablet of the old slot.
//
// # Format
//
// An encoded Token, Query or Finding consists of its fields in their order, each as a uvarint. A Place is encoded in the same way.
//
// Concurrency: The package is pure, and has no state.
package watch

import (
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
)

// Token is the state of a key at the time of WATCH.
type Token struct {
	// Moves is the number of moves of keys that had begun in the cluster.
	Moves uint64
	// Change is the ChangeID of the key's record, or 0 if the key was absent.
	Change uint64
	// Places has one element, or two for a key that was moving.
	Places []Place
}

// Place is the state of a key in one slot, apart from its live record.
type Place struct {
	Slot uint16
	// Flushed is the log index of the latest flush or swap of the key's database.
	Flushed uint64
	// Shared is the version that the key shares with other absent keys, if the slot has no record of it. Deleting any of them changes it.
	Shared uint64
	// Deletions is the number of all deletions in the tablet so far. Only a query of the kind Begin sets it.
	Deletions uint64
	// Expired is set if the slot still stores an expired record of the key.
	Expired bool
}

// Query asks for the state of a key in the slot Then.Slot.
type Query struct {
	Kind Kind
	// Then is the place as WATCH has found it, for SinceWatch. The other kinds use only its slot.
	Then Place
	// Move is the number of the move for SinceMove.
	Move uint64
}

// Kind tells which deletions a Query asks for.
type Kind uint8

// The kinds of queries.
const (
	// Begin is the query of WATCH. It asks for Place.Deletions.
	Begin Kind = iota
	// Existing asks for no deletions, because the key existed at WATCH.
	Existing
	// SinceWatch asks for the deletions of the key since WATCH.
	SinceWatch
	// SinceMove asks for its deletions since a move began. The key has got this slot after WATCH.
	SinceMove
)

// Finding answers a Query.
type Finding struct {
	Place
	// Deleted counts the deletions of the key that the query asks for. Replacing an expired record counts as one.
	Deleted uint64
	// Incomplete is set if there may have been more.
	Incomplete bool

	// The other fields are not encoded.

	// Record is the live record, or nil. It may lack its value.
	Record *record.Record
	// Existed is set if the coordinator knows from its current batch that the key has existed since WATCH.
	Existed bool
}

// View is the data of a tablet, or that of all tablets at the coordinator.
type View interface {
	Layout() *slot.Layout
	Selected() uint8
	// Inspect answers a query about a key of the selected database. ok is false if the slot belongs to another tablet.
	Inspect(key []byte, q Query) (f Finding, ok bool)
}

// slotsOf returns the slot of a key, or its old and its new one during a move.
func slotsOf(l *slot.Layout, database uint8, key []byte) []uint16 {
	return slices.Compact([]uint16{l.Slot(database, key), l.NewSlot(database, key)})
}

// FirstQueries returns the queries that NewToken makes.
func FirstQueries(l *slot.Layout, database uint8, key []byte) (list []Query) {
	for _, s := range slotsOf(l, database, key) {
		list = append(list, Query{Kind: Begin, Then: Place{Slot: s}})
	}
	return list
}

// NewToken returns the present state of a key. ok is false if the key belongs to another tablet.
func NewToken(v View, key []byte) (t Token, ok bool) {
	t.Moves = v.Layout().MovesBegun()
	var live *record.Record
	for _, q := range FirstQueries(v.Layout(), v.Selected(), key) {
		f, ok := v.Inspect(key, q)
		if !ok {
			return Token{}, false
		}
		t.Places, live = append(t.Places, f.Place), newer(live, f.Record)
	}
	if live != nil {
		t.Change = live.ChangeID()
	}
	return t, true
}

// newer returns the record that commands use. Both places of a key have one only after a recovery.
func newer(inOld, inNew *record.Record) *record.Record {
	if inNew == nil || inOld != nil && inOld.NewerThan(inNew) {
		return inOld
	}
	return inNew
}

// Queries returns the queries that Judge makes: one for each of t.Places, and then one for each slot that the key has got since.
func (t *Token) Queries(l *slot.Layout, database uint8, key []byte) (list []Query) {
	for _, p := range t.Places {
		list = append(list, Query{Kind: SinceWatch, Then: p})
	}
	for _, s := range slotsOf(l, database, key) {
		if !slices.ContainsFunc(t.Places, func(p Place) bool { return p.Slot == s }) {
			list = append(list, Query{Kind: SinceMove, Then: Place{Slot: s}, Move: t.Moves + 1})
		}
	}
	if t.Change != 0 {
		for i, q := range list {
			list[i] = Query{Kind: Existing, Then: Place{Slot: q.Then.Slot}}
		}
	}
	return list
}

// Verdict is the result of Judge. The verdict on several keys is the highest of theirs.
type Verdict uint8

// The verdicts.
const (
	Unchanged Verdict = iota
	// Unknown: the key was absent and is absent, but may have existed in between.
	Unknown
	// Elsewhere: the key has moved, and its old slot is in another tablet. Only the coordinator can judge it.
	Elsewhere
	Changed
)

// Judge tells whether a key has changed since the token was made.
func (t *Token) Judge(v View, key []byte) Verdict {
	l, verdict := v.Layout(), Unchanged
	var live *record.Record
	for i, q := range t.Queries(l, v.Selected(), key) {
		f, ok := v.Inspect(key, q)
		switch {
		case !ok:
			verdict = max(verdict, Elsewhere)
		case t.Change == 0:
			verdict = max(verdict, judgeAbsent(l, &q, &f))
		case i < len(t.Places) && f.Flushed != t.Places[i].Flushed:
			return Changed
		case !l.Strands(v.Selected(), key, q.Then.Slot):
			live = newer(live, f.Record)
		}
	}
	switch {
	case t.Change != 0 && (live == nil || live.ChangeID() != t.Change):
		return Changed
	case t.Change == 0 && t.missesLayouts(l):
		return max(verdict, Unknown)
	}
	return verdict
}

// judgeAbsent judges one slot of a key that was absent at WATCH.
func judgeAbsent(l *slot.Layout, q *Query, f *Finding) Verdict {
	// Each record that the slot has had is still there, or was deleted. One that had expired before WATCH is no change.
	records := f.Deleted + bit(f.Expired)
	switch {
	case f.Record != nil, f.Existed, records > bit(q.Then.Expired):
		return Changed
	case f.Incomplete, q.Move > l.MovesBegun(): // a new ledger gives keys another slot without a move
		return Unknown
	}
	return Unchanged
}

// missesLayouts reports whether two moves have begun and ended since WATCH. The slot that a key had between them is not known.
func (t *Token) missesLayouts(l *slot.Layout) bool {
	return l.MovesBegun()-bit(l.IsMoving()) >= t.Moves+2
}
