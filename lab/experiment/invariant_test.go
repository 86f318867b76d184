package experiment

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/lab/original"
)

// Zave 2012: none of the seven properties that were claimed for the published rules holds. If the search missed one of
// these counterexamples, its failure to find any for package ring would prove nothing.
func TestOriginalRulesBreakEveryClaim(t *testing.T) {
	broken := map[string]int{}
	for _, n := range []int{4, 6} {
		o := Original{Nodes: n, States: 1 << 20}
		if err := o.Validate(); err != nil {
			t.Fatal(err)
		}
		res := o.Run()
		if !res.All {
			t.Errorf("%d nodes: only %d states were visited", n, res.States)
		}
		for _, c := range res.Found {
			if broken[c.Property] == 0 {
				broken[c.Property] = len(c.Events)
			}
		}
	}
	for _, p := range original.Properties {
		if broken[p.Name] == 0 {
			t.Errorf("%s was not broken", p.Name)
		}
	}
	t.Log(broken)
}

// Zave 2017, section IV: the invariant is inductive and holds in every reachable state. A ring that falls apart loses
// keys permanently.
func TestInvariantExhaustively(t *testing.T) {
	short.Skip(t, short.Size)
	for _, e := range []Exhaustive{{4, 2}, {5, 2}, {5, 3}} {
		if err := e.Validate(); err != nil {
			t.Fatal(err)
		}
		res, err := e.Run()
		if err != nil {
			t.Fatal(err)
		}
		if res.Violation != nil {
			t.Errorf("%+v: %+v", e, *res.Violation)
		}
		if res.Satisfying < 100 || res.Reachable < 20 || res.Performed < 100 {
			t.Errorf("%+v: too little was looked at: %+v", e, res)
		}
		t.Logf("%+v: %+v", e, res)
	}
}

// The search must be able to find violations. Rules that adopt the successor's predecessor without checking that it is
// alive, like the published ones, violate the invariant, and the search reports the shortest sequence.
func TestExhaustiveSearchFindsABrokenRule(t *testing.T) {
	x := newExplorer(4, 2)
	x.take = func(s *tiny, mv move) (tiny, bool, error) {
		after, can, err := x.moved(s, mv)
		if can && mv.what == moveStabilize && mv.q != nobody && !s.lives(int(mv.q)) {
			after.list[mv.m] = succs{mv.q, nobody, nobody}
		}
		return after, can, err
	}
	var res ExhaustiveResult
	if err := x.everyReachable(&res); err != nil {
		t.Fatal(err)
	}
	if res.Violation == nil || len(res.Violation.Events) != 2 || !strings.Contains(res.Violation.Events[1], "names 3 as its predecessor") {
		t.Errorf("found %+v", res.Violation)
	}
}

// The invariant holds after every event in large random worlds.
func TestInvariantInSeededWorlds(t *testing.T) {
	for _, s := range []Seeded{
		{Nodes: 6, Successors: 2, Steps: 20000, Seed: 1},
		{Nodes: 12, Successors: 2, Steps: 20000, Seed: 2},
		{Nodes: 60, Successors: 3, Steps: 20000, Seed: 3},
		{Nodes: 1000, Successors: 8, Steps: 10000, Seed: 4},
	} {
		s.Steps *= *scale
		if err := s.Validate(); err != nil {
			t.Fatal(err)
		}
		for _, res := range each(t, 1, s.Run) {
			if res.Violation != nil {
				t.Errorf("%+v: %+v", s, *res.Violation)
			}
			if len(res.Did) < 3 {
				t.Errorf("%+v: too little happened: %v", s, res.Did)
			}
		}
	}
}

// Beyond the operating assumption the ring may fall apart. The test lets any machine die and expects a violation with a
// short sequence of events. Otherwise the seeded worlds could miss violations.
func TestSeededWorldSeesABreak(t *testing.T) {
	s := Seeded{Nodes: 12, Successors: 2, Steps: 20000, Seed: 5, reckless: true}
	res, err := s.Run(0)
	if err != nil {
		t.Fatal(err)
	}
	if res.Violation == nil {
		t.Fatal("machines die as they like, and nothing breaks")
	}
	if n := len(res.Violation.Events); n == 0 || n > 12 {
		t.Errorf("%d acts: %v", n, res.Violation)
	}
	again, err := s.Run(0)
	if err != nil || !slices.Equal(again.Violation.Events, res.Violation.Events) {
		t.Errorf("the same seed, another sequence: %v, %v", again.Violation, err)
	}
}

// The ledger for large rings and the calculations for tiny rings must agree.
func TestLedgerAgreesWithTinyRings(t *testing.T) {
	const n, r = 5, 2
	rng := random(9, 9)
	p := newPerformer(n, r)
	x := newExplorer(n, r)
	all := make([][]succs, n)
	for m := range all {
		all[m] = x.lists(m)
	}
	agreed := map[string]int{}
	for range 2000 {
		s := tiny{live: uint8(1 + rng.IntN(1<<n-1))}
		l := newLedger(r)
		for m := range s.list {
			s.list[m] = noSuccs
			if m < n && s.lives(m) {
				s.list[m] = all[m][rng.IntN(len(all[m]))]
				l.is(p.token(int8(m)), p.tokens(s.list[m]))
			}
		}
		got := l.sufficient()
		for _, list := range l.lists {
			if !l.reaches(list, -1) && len(l.members) > 1 {
				got = "OneLiveSuccessor"
			}
		}
		want := x.violation(&s, r)
		if want == "" && got != "" || want != "" && got == "" {
			t.Fatalf("%s: %q and %q", x.show(&s), want, got)
		}
		agreed[want]++
	}
	if agreed[""] == 0 || len(agreed) < 3 {
		t.Errorf("too little was compared: %v", agreed)
	}
}
