package statemachine

import (
	"bytes"
	"hash/maphash"
	"runtime"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
)

// mayCrossTablets reports whether the coordinator may get a command.
func mayCrossTablets(c *request.Command) bool {
	if c.Spec.Flags&eval.Internal != 0 {
		return c.Spec.Flags&eval.Nested != 0 || c.Spec.Name == "_function"
	}
	keys := 0
	c.EachKey(func(uint8, []byte) bool { keys++; return keys < 2 })
	return keys > 1 || c.UsesOtherKeys()
}

// draft evaluates a command as the coordinator does, up to the changes for the tablets. The reply is nil if the coordinator would refuse to
// fetch the data.
func (c *costlyTablet) draft(cmd *request.Command) []byte {
	r := &ReadContext{State: uncached{c.store}, Time: c.state.Time, Sizes: &c.state.Sizes}
	source := &boundedSource{
		view: &readView{view: view{data: c.machine.(*Data), now: r.Time}, r: r}, room: c.limit + c.limit/2,
		heads: map[txn.Key]txn.Found{}, elements: map[uint64][]byte{}, seed: maphash.MakeSeed(),
	}
	d := NewDraft(DraftConfig{
		Source: source, Store: r.State, Slots: slot.All, Layout: c.state.layout, Format: format.Newest,
		MaxValue: c.limit, Memory: uint64(c.limit >> 20), Notify: ^eval.EventClasses(0), History: 1, Cached: true,
	})
	cmd.EachKey(func(database uint8, key []byte) bool { // the coordinator fetches these first
		source.Record(txn.Key{Database: database, Name: string(key)}, false)
		return source.Guesses() == 0
	})
	if source.Guesses() > 0 {
		return nil
	}
	reply, _ := d.Evaluate(cmd, Circumstances{Time: r.Time})
	if source.Guesses() > 0 {
		return nil
	}
	changes, err := d.Changes()
	if err != nil || d.Failure() != nil {
		c.t.Fatal(err, d.Failure())
	}
	share := d.Share()
	runtime.KeepAlive([]any{d, changes, share})
	return reply
}

// What the coordinator counts for a key and for an element, and the longest value that it fetches without need.
const fetchedKeyBytes, fetchedElementBytes, unneededValue = 384, 64, 256

// boundedSource is a Source that reads a tablet, and keeps as much of it as the coordinator does. Once its room is used up, it guesses that
// further data is absent.
type boundedSource struct {
	Source
	view          *readView
	room, guesses int
	heads         map[txn.Key]txn.Found
	elements      map[uint64][]byte // only takes the memory
	seed          maphash.Seed
}

func (s *boundedSource) Use(txn.Key) int64   { return s.view.now }
func (s *boundedSource) TimeOf(uint16) int64 { return s.view.now }
func (s *boundedSource) UseAll()             {}
func (s *boundedSource) Guesses() int        { return s.guesses }

func (s *boundedSource) Size(database uint8) txn.Size {
	return txn.Size{Keys: uint64(s.view.r.Sizes.Keys[database])}
}

// fits takes bytes from the room, or notes a guess.
func (s *boundedSource) fits(bytes int) bool {
	s.view.read = 0 // a tablet answers in many steps
	s.room -= bytes
	if s.room < 0 {
		s.guesses++
	}
	return s.room >= 0
}

func (s *boundedSource) Record(k txn.Key, needsValue bool) (r *record.Record, short bool) {
	f, known := s.heads[k]
	if known && !(f.Short && needsValue) {
		return f.Record, f.Short
	}
	if !s.fits(fetchedKeyBytes + len(k.Name)) {
		return nil, false
	}
	w := txn.Want{Kind: txn.Record, Key: k}
	if !needsValue {
		w.Bytes = unneededValue
	}
	f = s.view.find(&w)
	if f.Record != nil && !s.fits(len(f.Record.Value)) {
		return nil, false
	}
	s.heads[k] = f
	return f.Record, f.Short
}

// keep keeps an element, and reports whether it has room.
func (s *boundedSource) keep(k txn.Key, name string, value []byte) bool {
	id := maphash.Comparable(s.seed, [2]string{k.Name, name})
	if _, kept := s.elements[id]; kept {
		return s.fits(0)
	}
	if !s.fits(fetchedElementBytes + len(name) + len(value)) {
		return false
	}
	s.elements[id] = make([]byte, len(name)+len(value))
	return true
}

func (s *boundedSource) Element(k txn.Key, name string) (value []byte, ok bool) {
	value, ok = s.view.Elements(s.heads[k].Record.Elements).Get([]byte(name))
	return value, s.keep(k, name, value) && ok
}

func (s *boundedSource) Scan(k txn.Key, r txn.Range, descend bool, fn func(name string, value []byte) bool) {
	elements := s.view.Elements(s.heads[k].Record.Elements)
	if descend {
		s.visit(elements.Descend, k, r, fn)
	} else {
		s.visit(elements.Scan, k, r, fn)
	}
}

func (s *boundedSource) List(database uint8, _ []byte, r txn.Range, fn func(name string, value []byte) bool) {
	s.view.Select(database)
	s.visit(func(lower, upper []byte, fn func(key, value []byte) bool) { s.view.list(nil, lower, upper, fn) }, txn.Key{}, r, fn)
}

func (s *boundedSource) visit(scan func(lower, upper []byte, fn func(key, value []byte) bool), k txn.Key, r txn.Range, fn func(string, []byte) bool) {
	var upper []byte
	if r.Upper != "" {
		upper = []byte(r.Upper)
	}
	scan([]byte(r.Lower), upper, func(key, value []byte) bool {
		name, value := string(key), bytes.Clone(value)
		return s.keep(k, name, value) && fn(name, value)
	})
}
