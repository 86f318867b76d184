package registry

import (
	"errors"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
)

// A change of the keyspaces has an end, which is decided once. Two operators cannot change them at the same time, and neither can
// an answer that comes late.
func TestChangesOfTheLayout(t *testing.T) {
	r := newTestRegistry(t, 1)
	bull, mail := []slot.Keyspace{{Prefix: "bull:"}}, []slot.Keyspace{{Prefix: "mail:"}}
	begin := func(version uint64, kept []slot.Keyspace) Command {
		return Command{BeginLayout: &BeginLayout{Version: version, Kept: kept}}
	}
	end := func(version uint64, misplaced int64) Command {
		return Command{EndLayout: &EndLayout{Version: version, Misplaced: misplaced}}
	}
	stale := func(c Command) {
		t.Helper()
		if err := r.Apply(c, 1).Err(); !errors.Is(err, ErrStale) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	must(t, r, begin(0, bull))
	if l := r.Layout(); l.Version != 1 || !l.Changing || len(l.Kept) > 0 || !slices.Equal(l.Next, bull) {
		t.Errorf("%+v", l)
	}
	stale(begin(1, mail))
	stale(end(2, 0))
	must(t, r, end(1, 0))
	stale(end(1, 5))
	if l := r.Layout(); l.Version != 2 || l.Changing || !slices.Equal(l.Kept, bull) || r.Withdrawn().Version != 0 {
		t.Errorf("%+v", l)
	}
	stale(begin(1, mail))
	must(t, r, begin(2, mail))
	must(t, r, end(3, 17))
	if l := r.Layout(); l.Version != 4 || l.Changing || !slices.Equal(l.Kept, bull) || r.Withdrawn() != (Withdrawn{4, 17}) {
		t.Errorf("after 17 keys were in the way: %+v, %+v", l, r.Withdrawn())
	}
	again, err := Decode(r.Encode())
	if err != nil || again.Layout().Version != 4 || again.Withdrawn() != r.Withdrawn() {
		t.Errorf("%v: %+v", err, again.Layout())
	}
	for _, kept := range [][]slot.Keyspace{{{Database: 16}}, {{Prefix: "a"}, {Prefix: "ab"}}, {{Prefix: "\xff"}}, make([]slot.Keyspace, 65)} {
		if err := r.Apply(begin(4, kept), 1).Err(); !errors.Is(err, ErrInvalid) {
			t.Errorf("%d keyspaces: %v", len(kept), err)
		}
	}
}
