package slot

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// check fails unless every slot belongs to exactly one tablet and all methods agree.
func check(t *testing.T, m *Map) {
	t.Helper()
	s := 0
	for i := range m.Len() {
		r := m.At(i)
		if int(r.First) != s || r.Empty() || m.Range(r.Tablet()) != r {
			t.Fatalf("tablet %d of %d has slots %v, want the first one at %d", i, m.Len(), r, s)
		}
		if at, ok := m.Index(r.Tablet()); !ok || at != i {
			t.Fatalf("tablet %d is at %d (%t), want %d", r.Tablet(), at, ok, i)
		}
		for ; s < int(r.End); s++ {
			if got := m.Tablet(uint16(s)); got != r.Tablet() || m.Begins(uint16(s)) != (s == int(r.First)) {
				t.Fatalf("slot %d belongs to tablet %d, want %d", s, got, r.Tablet())
			}
		}
	}
	if s != Count {
		t.Fatalf("the tablets have %d slots", s)
	}
	if again, err := NewMap(m.First()); err != nil || !again.Equal(m) {
		t.Fatalf("the map is another one after it was stored: %v", err)
	}
}

// A slot without a tablet, or with two, would lose its keys.
func TestEverySlotHasOneTablet(t *testing.T) {
	for n := 1; n <= Count; n *= 2 {
		m := Uniform(n)
		check(t, m)
		if r := m.At(n - 1); m.Len() != n || int(r.End-r.First) != Count/n {
			t.Errorf("%d tablets: %d, the last one with slots %v", n, m.Len(), r)
		}
	}
}

// randomSplits returns a map that comes from m by splits of random tablets.
func randomSplits(random *rand.Rand, m *Map, n int) *Map {
	for range n {
		if _, upper := m.At(random.IntN(m.Len())).Halves(); !upper.Empty() {
			m = m.With(upper.First)
		}
	}
	return m
}

// A split moves the upper half of one tablet and changes no other slot.
func TestSplit(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	m := Uniform(1)
	for range 300 {
		split := m.At(random.IntN(m.Len()))
		_, upper := split.Halves()
		next := m.With(upper.First)
		if upper.Empty() {
			continue
		}
		check(t, next)
		for s := range uint16(Count) {
			want := m.Tablet(s)
			if upper.Contains(s) {
				want = upper.Tablet()
			}
			if next.Tablet(s) != want {
				t.Fatalf("the tablet of slots %v was split: slot %d belongs to %d, want %d", split, s, next.Tablet(s), want)
			}
		}
		m = next
	}
}

// Nodes hear of splits in any order, and must come to the same tablets. Each map on the way must be a valid one.
func TestMapsMerge(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 100 {
		m := randomSplits(random, Uniform(1), 1+random.IntN(100))
		first := slices.Clone(m.First())
		random.Shuffle(len(first), func(i, j int) { first[i], first[j] = first[j], first[i] })
		a, b := Uniform(1), Uniform(1)
		for i, s := range first {
			if a = a.With(s); i%20 == 0 {
				check(t, a)
			}
			if i%2 == 0 {
				b = b.With(s)
			}
		}
		if !a.Equal(m) || !b.With(a.First()...).Equal(m) || a.With(b.First()...) != a {
			t.Fatalf("%v\nbecomes %v\nand %v", m.First(), a.First(), b.With(a.First()...).First())
		}
	}
	if m := Uniform(2); m.With(0, Count/2, Count) != m {
		t.Error("slots that begin a tablet already, and the end of all slots, change the map")
	}
}

// A damaged map must not be used.
func TestInvalidMaps(t *testing.T) {
	for _, first := range [][]uint16{nil, {1}, {0, 0}, {0, 1}, {0, 4096}, {0, 8192, 8193}, {0, 8192, 10240}, {0, 16384}, {0, 65535}, {8192, 0}, {0, 8192, 4096}} {
		if m, err := NewMap(first); err == nil {
			t.Errorf("%v was accepted, with %d tablets", first, m.Len())
		}
	}
}

func TestValidTablets(t *testing.T) {
	for n, want := range map[int]bool{0: false, 1: true, 3: false, 1024: true, 16384: true, 32768: false, -2: false} {
		if ValidTablets(n) != want {
			t.Errorf("ValidTablets(%d) = %v", n, !want)
		}
	}
}
