package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/serving/mover"
)

// relocate moves keys that clients use to another slot, or cancels the move that is under way.
func relocate(r *run, f Fault) {
	chance := r.w.faultChance(f)
	p := r.w.serving(chance)
	if p == nil {
		return
	}
	if r.w.residents == nil {
		r.w.residents = r.w.settleResidents()
	}
	prefixes := []string{residentPrefix, residentPrefix + strconv.Itoa(1+chance.IntN(9))}
	if r.load != nil {
		near := max(r.load.named-chance.IntN(20), 10) / 10
		prefixes = append(prefixes, []string{"r", "c", "e", "{p"}[chance.IntN(4)]+strconv.Itoa(near), []string{"r", "c", "e", "l", "z", "s"}[chance.IntN(6)])
	}
	if t := r.transactions; t != nil {
		prefixes = append(prefixes, "t", fmt.Sprint("t", max(t.History.Groups()-1-chance.IntN(2), 0), ":"))
	}
	if r.searchers != nil && chance.IntN(4) > 0 {
		prefixes = []string{articlePrefix, articlePrefix, articlePrefix + "1"}
	}
	if r.announcers != nil && chance.IntN(4) > 0 {
		prefixes = []string{counterPrefix}
	}
	prefix := prefixes[chance.IntN(len(prefixes))]
	turnAfter := between(chance, 0, between(chance, 0, 2*sec))
	p.Do(func(c *core.Core) {
		l := c.Membership().Registry().Layout()
		begin := drawMove(chance, l, prefix)
		if r.scanners != nil && chance.IntN(4) > 0 {
			begin = moveOf(l, slot.Keyspace{Database: []uint8{stockDatabase, stockDatabase, jobsDatabase}[chance.IntN(3)]})
		}
		r.begin(f, "keys move: %+v", begin)
		c.Layouts().Mover.Survey(begin, func(s mover.Survey, err error) {
			if err != nil {
				r.w.logf("the survey of the move: %v", err)
				return
			}
			c.Change(registry.Command{BeginMove: &s.Begin}, func(err error) { r.w.logf("the move of %d keys begins: %v", s.Keys, orYes(err)) })
			if f.Size < 0.4 {
				r.w.after(turnAfter, func() { turn(r.w, chance) })
			}
		})
	})
}

// drawMove chooses a change of a layout: mostly it keeps a prefix together, as a keyspace or as a family, or ends that.
func drawMove(chance *rand.Rand, l *slot.Layout, prefix string) registry.BeginMove {
	begin, k := registry.BeginMove{Version: l.Number()}, slot.Keyspace{Prefix: prefix}
	if kept := l.AllKept(); chance.IntN(4) == 0 && len(kept) > 0 {
		k = kept[chance.IntN(len(kept))]
	} else if chance.IntN(10) == 0 {
		k = slot.Keyspace{Database: uint8(chance.IntN(3))}
	}
	switch {
	case slices.Contains(l.AllKept(), k):
		begin.Apart = []slot.Keyspace{k}
	case l.Learned().Has(k.Prefix):
		begin.Release = []string{k.Prefix}
	case slot.CheckFamily(k.Prefix) == nil && chance.IntN(2) == 0:
		begin.Learn = []string{k.Prefix}
	default:
		begin.Together = []slot.Keyspace{k}
	}
	return begin
}

// moveOf returns the move that keeps a keyspace together, or that ends this.
func moveOf(l *slot.Layout, k slot.Keyspace) registry.BeginMove {
	if slices.Contains(l.AllKept(), k) {
		return registry.BeginMove{Version: l.Number(), Apart: []slot.Keyspace{k}}
	}
	return registry.BeginMove{Version: l.Number(), Together: []slot.Keyspace{k}}
}

// turn cancels the move that is under way.
func turn(w *World, chance *rand.Rand) {
	if p := w.serving(chance); p != nil {
		p.Do(func(c *core.Core) {
			cancel := registry.TurnMove{Version: c.Membership().Registry().Layout().Number(), Reason: "an operator has cancelled it"}
			c.Change(registry.Command{TurnMove: &cancel}, func(err error) { w.logf("the move is cancelled: %v", orYes(err)) })
		})
	}
}

// mayHaveMoved reports whether the keys of an exec that ends now may have had another place since its observe.
func (w *World) mayHaveMoved(o *op, key string) bool {
	db, name := DatabaseOf(key), []byte(key)
	return slices.ContainsFunc(w.Running(), func(m *Machine) bool {
		known := m.proc.core.Slots()
		if known == nil || known.Layout().Number() < o.layout.Number() {
			return false
		}
		l := known.Layout()
		return l.HasTwoPlaces(db, name) || l.MayHaveMoved(o.layout.Mark(db, name), db, name) || o.mark == 0 && l.MayHaveMoved(0, db, name)
	})
}

const (
	residentPrefix = "home:"
	residentCount  = 300
)

// residents are keys that are written once, so every SCAN has to find them.
type residents struct {
	w       *World
	stored  []string // that were acknowledged
	count   int      // that exist at the end
	stopped bool
}

// settleResidents writes the keys, and scans them again and again.
func (w *World) settleResidents() *residents {
	s, chance := &residents{w: w}, w.generator("residents")
	for i := range residentCount {
		w.after(between(chance, 0, 100*ms), func() {
			key := residentPrefix + strconv.Itoa(i)
			w.set(chance, 0, key, key, func(ok bool) {
				if ok {
					s.stored = append(s.stored, key)
				}
			})
		})
	}
	s.scan(chance)
	return s
}

func (s *residents) scan(chance *rand.Rand) {
	wanted := slices.Clone(s.stored)
	s.scanFor(chance, residentPrefix+"*", func() bool { return s.stopped }, func(found map[string]int) {
		if i := slices.IndexFunc(wanted, func(key string) bool { return found[key] == 0 }); i >= 0 {
			s.w.violate("SCAN has missed the key %s", wanted[i])
		}
		s.scan(chance)
	})
}

// check stops the scans. In a settled cluster, each key must be stored exactly once, and be found there.
func (s *residents) check() {
	s.stopped = true
	w, chance := s.w, s.w.generator("the audit of the residents")
	var found map[string]int
	s.scanFor(chance, "*", func() bool { return false }, func(f map[string]int) { found = f })
	if !w.Until(5*time.Minute, func() bool { return found != nil }) {
		w.violate("SCAN has no end")
		return
	}
	for key, n := range found { // in any order
		if strings.HasPrefix(key, residentPrefix) {
			s.count++
		}
		if n > 1 {
			w.violate("a key is stored more than once")
			w.logf("%s is stored %d times", key, n)
			return
		}
	}
	for _, key := range s.stored {
		q := w.serving(chance).Plan([][]string{{"GET", key}})
		q.Send()
		if w.Until(w.replyTimeout(), q.Over); found[key] != 1 || len(q.Replies) == 0 || say(q.Replies[0]) != key {
			w.violate("the key %s is lost: SCAN finds it %d times, and GET answers %q", key, found[key], q.Replies)
			return
		}
	}
}

// scanFor is World.scan for a pattern in database 0.
func (s *residents) scanFor(chance *rand.Rand, pattern string, stopped func() bool, then func(found map[string]int)) {
	s.w.scan(chance, 0, eval.ScanOptions{Count: 50, Match: []byte(pattern)}, stopped, then)
}
