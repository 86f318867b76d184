package slot

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
)

func families(t testing.TB, prefixes ...string) *Families {
	t.Helper()
	f, err := NewFamilies(prefixes)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func moving(t testing.TB, l *Layout, kept []Keyspace, f *Families) *Layout {
	t.Helper()
	next, err := l.Move(kept, f)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

// All nodes find a key in the slot of its longest family, unless it has a tag or the operator keeps it.
func TestTheSlotOfAFamily(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	word := func(letters string, least int) string {
		b := make([]byte, least+random.IntN(5))
		for i := range b {
			b[i] = letters[random.IntN(len(letters))]
		}
		return string(b)
	}
	for range 200 {
		var prefixes []string
		for range 1 + random.IntN(20) {
			prefixes = append(prefixes, word("ab:", MinFamily))
		}
		kept := []Keyspace{{Prefix: "aba"}, {Database: 1}}
		l := moving(t, nil, kept, families(t, prefixes...)).Arrived()
		for range 200 {
			key, db, family := word("ab:", 0)+word("ab{}", 0), uint8(random.IntN(2)), ""
			for _, p := range prefixes {
				if strings.HasPrefix(key, p) && len(p) > len(family) {
					family = p
				}
			}
			want := SlotIn(kept, nil, db, []byte(key))
			if strings.HasPrefix(key, "aba") || db == 1 || string(tag([]byte(key))) != key {
				family = ""
			} else if family != "" {
				want = Of([]byte(family))
			}
			if got, of := l.Slot(db, []byte(key)), l.FamilyOf(db, []byte(key)); got != want || of != family {
				t.Fatalf("%q in database %d with %q: slot %d of %q, want %d of %q", key, db, prefixes, got, of, want, family)
			}
		}
	}
}

func manyFamilies(n int) (prefixes []string) {
	for i := range n {
		prefixes = append(prefixes, fmt.Sprintf("bull:queue%d:", i))
	}
	return prefixes
}

// A layout stays within its bounds, and no family takes keys from a tag.
func TestInvalidFamilies(t *testing.T) {
	for _, prefixes := range [][]string{{"ab"}, {"a{b"}, {"ab\xff"}, {strings.Repeat("a", MaxFamily+1)}, manyFamilies(MaxFamilies + 1)} {
		if _, err := NewFamilies(prefixes); err == nil {
			t.Errorf("%.40q is accepted", prefixes[0])
		}
	}
	writable := (*Layout)(nil).WithPhase(Keyspace{Prefix: "cart:"}, Open)
	if _, err := writable.Move(nil, families(t, "cart:1:")); err == nil {
		t.Error("always-writable keys move")
	}
}

// The registry and the tablets have the same layout at each stage of a move.
func TestAMoveIsEncoded(t *testing.T) {
	first := moving(t, nil, []Keyspace{{Prefix: "s:"}}, families(t, manyFamilies(MaxFamilies)...))
	second := moving(t, first.Arrived(), nil, families(t, "<queue>"))
	for _, l := range []*Layout{first, first.Arrived(), first.Turned(), first.Turned().Arrived(), second} {
		r := codec.NewReader(l.Append(nil))
		if got := DecodeLayout(&r); !r.Done() || !reflect.DeepEqual(got, l) {
			t.Errorf("version %d is decoded differently", l.Version)
		}
		var got *Layout
		b, _ := json.Marshal(l)
		if err := json.Unmarshal(b, &got); err != nil || !reflect.DeepEqual(got, l) {
			t.Errorf("version %d is decoded differently from JSON: %v", l.Version, err)
		}
	}
}

// WATCH notices every move of its key, and outlasts one of others.
func TestMarks(t *testing.T) {
	job, other := []byte("bull:1"), []byte("other")
	bull := []Keyspace{{Prefix: "bull:"}}
	there := moving(t, nil, bull, nil)
	back := moving(t, there.Arrived(), nil, nil)
	for _, history := range [][]*Layout{
		{nil, there, there.Arrived(), back, back.Arrived()},
		{nil, there, there.Turned(), there.Turned().Turned(), there.Turned().Turned().Arrived()},
		{nil, there, there.Turned(), there.Turned().Arrived()},
	} {
		for i, then := range history {
			for j, now := range history[i:] {
				if got := now.MayHaveMoved(then.Mark(0, job), 0, job); got != (j > 0) {
					t.Errorf("the key that moves, from version %d to %d: %t", then.Number(), now.Number(), got)
				}
				if now.MovesBegun() <= then.MovesBegun()+1 && now.MayHaveMoved(then.Mark(0, other), 0, other) {
					t.Errorf("another key, from version %d to %d", then.Number(), now.Number())
				}
			}
		}
	}
	if there.MayHaveMoved(0, 0, other) || !there.Arrived().MayHaveMoved(0, 0, job) {
		t.Error("the zero mark")
	}
}

func BenchmarkSlot(b *testing.B) {
	many := moving(b, nil, nil, families(b, manyFamilies(MaxFamilies)...)).Arrived()
	for _, c := range []struct {
		name   string
		layout *Layout
		key    string
	}{
		{"none", nil, "session:1234567890"},
		{"others", many, "session:1234567890"},
		{"apart", nil, "bull:queue517:123456"},
		{"member", many, "bull:queue517:123456"},
	} {
		b.Run(c.name, func(b *testing.B) {
			key := []byte(c.key)
			for b.Loop() {
				c.layout.Slot(0, key)
			}
		})
	}
}
