package main

import (
	"cmp"
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// batches records the steps of transactions over two tablets. A meter would hide the machine from them.
func (r *recorder) batches() {
	serial := uint64(0)
	for _, group := range append([]string{""}, plainGroups()...) {
		r.begin("batches "+group, false)
		r.raise()
		r.maxValue = 64 << 10
		r.setLayout(alwaysWritable)
		r.write(parsef("_function load %q", gen.Library))
		for key := range 3 {
			r.fill(map[bool]string{true: "string", false: group}[group == ""], string(gen.Key("", key)), 300, "")
		}
		r.split()
		s := newSequence(sequenceConfig{Seed: r.rand.Uint64(), Now: r.now, MaxValue: int(r.maxValue), Valkey: true, Group: group, Keys: 5})
		for i := range 40 {
			commands := []request.Command{r.anyWay(r.hintable())}
			for range 3 {
				commands = append(commands, r.anyWay(request.NewCommand(s.Next()...)))
			}
			if i >= 37 {
				commands = append(commands, parse(choose(r, "_swap 0 1", "_clear", "_function flush")))
			}
			serial++
			r.batch(txn.ID{Serial: serial}, commands)
			r.now += choose[int64](r, 0, 1, 1000)
		}
	}
}

// batch evaluates commands as the coordinator does, and records the entries of its tablets. At times a step is repeated, or another
// write comes between two steps.
func (r *recorder) batch(id txn.ID, commands []request.Command) {
	from := &source{r: r, checks: map[txn.Key]txn.Check{}}
	first := r.tablets[0].state
	draft := r.newDraft(from, statemachine.DraftConfig{
		Store: r.store, Slots: first.Slots(), Layout: first.Layout(), MaxValue: int(r.maxValue), Cached: r.oneIn(3),
	})
	result := statemachine.CommitResult{ID: statemachine.RequestID{Node: [16]byte{3}, Boot: 1, Number: id.Serial, Low: id.Serial}}
	replies := []byte("+")
	for _, c := range commands {
		if statemachine.CheckKnown([]request.Command{c}) == nil {
			reply, _ := draft.Evaluate(&c, statemachine.Circumstances{Time: r.now, Seed: id.Serial, Writer: id.Serial})
			replies = append(replies, reply...)
		}
	}
	result.Replies = [][]byte{abridge(replies)} // a repetition has one command, and the file one reply for each
	all, err := draft.Changes()
	check(err)
	step := func(s *spec, message []byte) (ok bool) {
		for range choose(r, 1, 1, 1, 2) {
			n, _ := txn.Number(r.write(txn.Commands(s, message)...)[0])
			ok = n > 0
		}
		return ok
	}
	interfere := func() {
		if r.oneIn(8) {
			r.write(parsef("pexpire %q 900000", gen.Key("", r.rand.IntN(5))))
		}
	}
	commit := statemachine.Commit{Batch: id, Tablets: slices.Sorted(maps.Keys(r.tablets)), Results: []statemachine.CommitResult{result}, Scripts: draft.Scripts()}
	committed := true
	for _, tablet := range commit.Tablets {
		r.at = r.tablets[tablet]
		p, changes := from.prepare(id, r.withHistory(all, draft))
		interfere()
		half := choose(r, len(changes), len(changes)/2)
		p.Changes = changes[:half]
		committed = step(txn.PrepareCommand, p.Append(nil)) && committed
		if half > 0 && half < len(changes) {
			step(txn.PrepareCommand, (&txn.Prepare{Batch: id, Part: 1, Changes: changes[half:]}).Append(nil))
		}
		interfere()
	}
	r.at = r.tablets[0]
	committed = committed && step(txn.CommitCommand, commit.Append(nil))
	if r.oneIn(5) {
		repeat := r.entry(statemachine.Write, txn.Commands(txn.RepeatCommand, nil)...)
		repeat.ID = result.ID
		r.apply(repeat)
	}
	for _, tablet := range commit.Tablets {
		r.at = r.tablets[tablet]
		step(txn.FinishCommand, txn.Finish{Batch: id, Committed: committed}.Append(nil))
	}
}

// source is a statemachine.Source that asks the tablets at once, and never guesses.
type source struct {
	r      *recorder
	checks map[txn.Key]txn.Check
	whole  bool
}

// prepare returns the first Prepare for the current tablet, and its encoded changes.
func (s *source) prepare(id txn.ID, c txn.Changes) (txn.Prepare, []byte) {
	t := s.r.at
	p := txn.Prepare{Batch: id, Basis: s.fetch(t).Basis, Time: s.r.now, Whole: s.whole}
	for _, k := range slices.SortedFunc(maps.Keys(s.checks), s.compare) {
		if s.tabletOf(k) == t {
			p.Checks = append(p.Checks, s.checks[k])
		}
	}
	c.Time = s.r.now
	c.Keys = slices.DeleteFunc(slices.Clone(c.Keys), func(c txn.Change) bool { return s.tabletOf(c.Key) != t })
	c.Stamps = slices.DeleteFunc(slices.Clone(c.Stamps), func(s txn.Stamp) bool { return !t.state.Slots().Contains(s.Slot) })
	if c.Empty() {
		return p, nil
	}
	return p, c.Append(nil)
}

func (s *source) compare(a, b txn.Key) int {
	return cmp.Or(cmp.Compare(a.Database, b.Database), cmp.Compare(a.Name, b.Name), cmp.Compare(s.r.slotOf(a), s.r.slotOf(b)))
}

func (s *source) tabletOf(k txn.Key) *tablet {
	const half = slot.Count / 2
	return s.r.tablets[uint32(s.r.slotOf(k)/half*half)]
}

func (s *source) fetch(t *tablet, wants ...txn.Want) txn.Answer {
	before := s.r.at
	defer func() { s.r.at = before }()
	s.r.at = t
	answer, err := t.applier.Fetch(s.r.reading(), &txn.Fetch{Reserve: txn.Whole, Wants: wants})
	check(err)
	return answer
}

func (s *source) find(w txn.Want) txn.Found {
	w.Bytes = 1 << 30
	return s.fetch(s.tabletOf(w.Key), w).Found[0]
}

func (s *source) Use(k txn.Key) int64 {
	present := s.Record(k) != nil
	s.checks[k] = txn.Check{Key: k, Present: present, Versioned: present, Version: s.Version(k)}
	return s.r.now
}

func (s *source) Record(k txn.Key) *record.Record {
	if r := s.find(txn.Want{Kind: txn.Record, Key: k}).Record; r != nil && !r.Expired(s.r.now) {
		return r
	}
	return nil
}

func (s *source) Version(k txn.Key) uint64 {
	return s.find(txn.Want{Kind: txn.Version, Key: k}).Version
}

func (s *source) Element(k txn.Key, name string) (value []byte, ok bool) {
	s.Scan(k, txn.Point(name), false, func(_ string, v []byte) bool {
		value, ok = v, true
		return false
	})
	return value, ok
}

func (s *source) Scan(k txn.Key, r txn.Range, descend bool, fn func(name string, value []byte) bool) {
	elements := s.find(txn.Want{Kind: txn.Elements, Key: k, Range: r}).Elements
	if descend {
		slices.Reverse(elements)
	}
	each(elements, fn)
}

func (s *source) List(database uint8, r txn.Range, fn func(name string, value []byte) bool) {
	var elements []txn.Element
	for _, id := range slices.Sorted(maps.Keys(s.r.tablets)) {
		found := s.fetch(s.r.tablets[id], txn.Want{Kind: txn.Listing, Key: txn.Key{Database: database}, Range: r, Bytes: 1 << 30}).Found
		elements = append(elements, found[0].Elements...)
	}
	each(elements, fn)
}

func each(elements []txn.Element, fn func(name string, value []byte) bool) {
	for _, e := range elements {
		if !fn(string(e.Key), e.Value) {
			return
		}
	}
}

func (s *source) Size(database uint8) (sum txn.Size) {
	for _, t := range s.r.tablets {
		size := s.fetch(t).Sizes[database]
		sum.Keys, sum.Expiring = sum.Keys+size.Keys, sum.Expiring+size.Expiring
	}
	return sum
}

func (s *source) UseAll() { s.whole = true }

func (s *source) Guesses() int { return 0 }
