package registry

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

// A node that has seen every revision brings any older registry up to date. One that has skipped some may fail to, but never
// leads to a wrong registry.
func TestChangesLeadToTheSendersRegistry(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newTestRegistry(t, 3)
		var all, some History
		revisions := []*Registry{r}
		all.Add(r)
		some.Add(r)
		for i := range rapid.IntRange(1, 40).Draw(t, "commands") {
			c := newTestCommand(t)
			if i%5 == 4 { // a field that comes and goes
				c = Command{SetParameters: &SetParameters{Values: map[string]string{"maxmemory": rapid.SampledFrom([]string{"", "1"}).Draw(t, "value")}}}
			}
			next := r.Clone()
			if next.Apply(c, int64(i)).Revision == r.Revision() {
				continue
			}
			if rapid.Bool().Draw(t, "seen") && r != some.latest {
				some.Add(r)
			}
			r, revisions = next, append(revisions, next)
			all.Add(r)
		}
		some.Add(r)
		want := r.Encode()
		for _, old := range revisions {
			for _, h := range []*History{&all, &some} {
				b, _ := h.Changes(old.Revision(), want)
				got, _, err := old.With(b)
				if err != nil && h == &all || err == nil && !bytes.Equal(got.Encode(), want) {
					t.Fatalf("revision %d with %s: %v", old.Revision(), b, err)
				}
			}
		}
	})
}

func TestAChangeThatWasUndoneNeedsTheWholeRegistry(t *testing.T) {
	first, five, three := newTestRegistry(t, 3), 5, 3
	skipped := first.Clone()
	must(t, skipped, Command{ChangeSettings: &ChangeSettings{Replicas: &five}})
	latest := skipped.Clone()
	must(t, latest, Command{ChangeSettings: &ChangeSettings{Replicas: &three}})
	var h History
	h.Add(first)
	h.Add(latest)
	b, _ := h.Changes(skipped.Revision(), latest.Encode())
	if got, _, err := skipped.With(b); err == nil {
		t.Errorf("the changes lead to a registry with %d replicas", got.Settings().Replicas)
	}
	if _, ok := h.Changes(first.Revision()-1, latest.Encode()); ok {
		t.Error("there are changes since a revision before the history")
	}
}

// admission returns a registry, and the changes by which one more node joins it.
func admission(t rapid.TB, members int) (*Registry, []byte) {
	var h History
	old := newTestRegistry(t, members)
	next := old.Clone()
	must(t, next, admit(1000))
	if h.Add(old) || h.Add(next) {
		t.Fatal("an admission counts as a change of settings")
	}
	b, _ := h.Changes(old.Revision(), next.Encode())
	return old, b
}

func TestTheChangesOfAJoinDoNotGrowWithTheCluster(t *testing.T) {
	_, few := admission(t, 10)
	if _, many := admission(t, 90); len(many) > len(few)+8 {
		t.Errorf("%d bytes with 10 members, %d with 90", len(few), len(many))
	}
}

// Damaged changes never crash a node, and never lead to a registry that it cannot load again.
func FuzzChanges(f *testing.F) {
	old, b := admission(f, 3)
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		if next, _, err := old.With(b); err == nil {
			if _, err := Decode(next.Encode()); err != nil {
				t.Fatal(err)
			}
		}
	})
}
