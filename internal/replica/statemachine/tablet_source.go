package statemachine

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/watch"
	"github.com/quorddb/quord/internal/replica/txn"
)

// tabletSource is the Source of a share: the applied state of one tablet. It ends a command with a panic if that needs other data, reads too
// much, or meets an error of the store.
type tabletSource struct {
	view    readView
	records map[txn.Key]*record.Record // nil for a key that is absent or has expired
	checks  []txn.Check                // one for each of these keys
}

// newTabletSource returns a source for about so many keys, which reads at most maxBytes.
func newTabletSource(d *Data, r *ReadContext, keys, maxBytes int) *tabletSource {
	return &tabletSource{
		view:    readView{view: view{data: d, now: r.Time, maxRead: maxBytes, touches: touches{table: r.Accesses, seed: r.Seed}}, r: r},
		records: make(map[txn.Key]*record.Record, keys), checks: make([]txn.Check, 0, keys),
	}
}

// Use implements Source.
func (s *tabletSource) Use(k txn.Key) int64 {
	s.Record(k, false)
	return s.view.now
}

// Record implements Source.
func (s *tabletSource) Record(k txn.Key, _ bool) (_ *record.Record, short bool) {
	r, known := s.records[k]
	if known {
		return r, false
	}
	if !s.view.Holds(k.Database, []byte(k.Name)) {
		panic(errBeyondTablet)
	}
	found, check := s.view.find(&txn.Want{Kind: txn.Record, Key: k}), txn.Check{Key: k}
	if found.Record != nil && !found.Record.Expired(s.view.now) {
		r, check.Present, check.Versioned, check.Version = found.Record, true, true, found.Version
	}
	s.records[k], s.checks = r, append(s.checks, check)
	return r, false
}

func (s *tabletSource) elements(k txn.Key) collection.Elements {
	s.view.Select(k.Database)
	return s.view.Elements(s.records[k].Elements)
}

// Element implements Source.
func (s *tabletSource) Element(k txn.Key, name string) (value []byte, ok bool) {
	return s.elements(k).Get([]byte(name))
}

// Scan implements Source.
func (s *tabletSource) Scan(k txn.Key, r txn.Range, descend bool, fn func(name string, value []byte) bool) {
	var upper []byte
	if r.Upper != "" {
		upper = []byte(r.Upper)
	}
	each := func(name, value []byte) bool { return fn(string(name), value) }
	if descend {
		s.elements(k).Descend([]byte(r.Lower), upper, each)
	} else {
		s.elements(k).Scan([]byte(r.Lower), upper, each)
	}
}

// Guesses implements Source.
func (*tabletSource) Guesses() int { return 0 }

// No divisible command needs the other methods of Source.

func (*tabletSource) TimeOf(uint16) int64                        { panic(errBeyondTablet) }
func (*tabletSource) Version(txn.Key) uint64                     { panic(errBeyondTablet) }
func (*tabletSource) Inspect(txn.Key, watch.Query) watch.Finding { panic(errBeyondTablet) }
func (*tabletSource) List(uint8, []byte, txn.Range, func(string, []byte) bool) {
	panic(errBeyondTablet)
}
func (*tabletSource) Size(uint8) txn.Size { panic(errBeyondTablet) }
func (*tabletSource) UseAll()             { panic(errBeyondTablet) }
