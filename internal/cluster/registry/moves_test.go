package registry

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
)

func withMoves(t *testing.T) *Registry {
	r := newTestRegistry(t, 1)
	r.settings.Format, r.members[0].Format = Format, Format
	return r
}

// A move ends only with all keys in their new places. It is never withdrawn, because the keys that have moved would be lost.
func TestAMoveEndsOrTurns(t *testing.T) {
	r := withMoves(t)
	bull := []slot.Keyspace{{Prefix: "bull:"}}
	must(t, r, Command{BeginMove: &BeginMove{Together: bull, Keys: 9}})
	refused(t, r, Command{EndLayout: &EndLayout{Version: 1, Misplaced: 3}}, ErrStale, "already")
	refused(t, r, Command{EndLayout: &EndLayout{Version: 1}}, ErrStale, "already")
	refused(t, r, Command{BeginMove: &BeginMove{Version: 1, Apart: bull}}, ErrStale, "already")
	refused(t, r, Command{BeginLayout: &BeginLayout{Version: 1}}, ErrStale, "already")
	must(t, r, Command{NoteMove: &NoteMove{Version: 1, Moved: 4}})
	must(t, r, Command{TurnMove: &TurnMove{Version: 1, Reason: "cancelled"}})
	if l := r.Layout(); l.Version != 2 || !l.Moving || !slices.Equal(l.Kept, bull) || len(l.Next) > 0 || r.Move() != (Move{Keys: 4, Turned: "cancelled"}) {
		t.Errorf("after the turn: %+v, %+v", l, r.Move())
	}
	refused(t, r, Command{EndMove: &EndMove{Version: 1}}, ErrStale, "already")
	must(t, r, Command{EndMove: &EndMove{Version: 2}})
	if l := r.Layout(); l.Version != 3 || l.Changing || l.Moving || len(l.Kept) > 0 {
		t.Errorf("after the end: %+v", l)
	}
	refused(t, r, Command{TurnMove: &TurnMove{Version: 3, Reason: "too late"}}, ErrStale, "already")
}

// Families outlast all other changes of the layout, and one that an operator has released stays so.
func TestFamiliesAreLearnedAndReleased(t *testing.T) {
	r := withMoves(t)
	must(t, r, Command{BeginMove: &BeginMove{Learn: []string{"queue", "bull:mail:"}}})
	must(t, r, Command{EndMove: &EndMove{Version: 1}})
	must(t, r, Command{BeginLayout: &BeginLayout{Version: 2, Kept: []slot.Keyspace{{Prefix: "s:"}}}})
	must(t, r, Command{EndLayout: &EndLayout{Version: 3}})
	must(t, r, Command{Writable: &SetWritable{Keyspace: slot.Keyspace{Prefix: "cart:"}, On: true}})
	must(t, r, Command{BeginMove: &BeginMove{Version: 5, Learn: []string{"queue"}}}) // no change
	must(t, r, Command{BeginMove: &BeginMove{Version: 5, Release: []string{"queue"}}})
	must(t, r, Command{EndMove: &EndMove{Version: 6}})
	r, err := Decode(r.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if l := r.Layout(); !slices.Equal(l.Families.Prefixes(), []string{"bull:mail:"}) || l.Begun != 2 || len(l.Kept) != 1 {
		t.Errorf("%+v", l)
	}
	for _, prefix := range []string{"queue", "cart:1:", "ab", "user:{"} {
		refused(t, r, Command{BeginMove: &BeginMove{Version: 7, Learn: []string{prefix}}}, ErrInvalid, "")
	}
}

// Nodes of the last release could not decode a move.
func TestAMoveNeedsItsFormat(t *testing.T) {
	r := withMoves(t)
	r.settings.Format = uint32(format.MovedKeys.Since - 1)
	refused(t, r, Command{BeginMove: &BeginMove{Learn: []string{"queue"}}}, ErrFormat, "format")
	refused(t, r, Command{AdoptLayout: &slot.Layout{Version: 2}}, ErrFormat, "format")
}

// After a recovery, the registry can take even the largest layout from the tablets, and never an older one.
func TestALayoutIsAdopted(t *testing.T) {
	var prefixes []string
	for i := range slot.MaxFamilies {
		prefixes = append(prefixes, fmt.Sprintf("%04d%s", i, strings.Repeat("\x01", slot.MaxFamily-4)))
	}
	all, _ := slot.NewFamilies(prefixes)
	fewer, _ := slot.NewFamilies(prefixes[1:])
	l, err := (&slot.Layout{Version: 2, Begun: 1, Families: all}).Move(nil, fewer)
	if err != nil {
		t.Fatal(err)
	}
	b, err := Command{AdoptLayout: l}.Encode()
	c, err2 := DecodeCommand(b)
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	r := withMoves(t)
	must(t, r, c)
	must(t, r, Command{AdoptLayout: &slot.Layout{Version: 2}})
	if got := r.Layout(); got.Version != 3 || !got.NextFamilies.Equal(fewer) {
		t.Errorf("version %d", got.Version)
	}
}

// A replica that restarts during a move has the same registry as the others afterwards.
func TestARestartDuringAMove(t *testing.T) {
	r, bull := withMoves(t), []slot.Keyspace{{Prefix: "bull:"}}
	restarted := r.Clone()
	for _, c := range []Command{
		{BeginMove: &BeginMove{Together: bull}},
		{EndMove: &EndMove{Version: 1}},
		{BeginMove: &BeginMove{Version: 2, Apart: bull}},
		{EndMove: &EndMove{Version: 3}},
		{BeginMove: &BeginMove{Version: 4, Together: bull}},
		{TurnMove: &TurnMove{Version: 5, Reason: "cancelled"}},
		{EndMove: &EndMove{Version: 6}},
	} {
		must(t, r, c)
		must(t, restarted, c)
		var err error
		if restarted, err = Decode(restarted.Encode()); err != nil || !restarted.Equal(r) {
			t.Fatalf("after %+v: %v", c, err)
		}
	}
}

// Each kind of recovery asks for a search. Only one that has begun after the latest recovery, and outside a move, ends it.
func TestARecoveryAsksForARescue(t *testing.T) {
	r := withMoves(t)
	restart := Restart{Node: r.members[0].ID, Replica: 9, Epoch: 9}
	must(t, r, Command{Restart: &restart})
	first := r.Rescue()
	if !first.Due() || first.Slots() != r.Slots().Range(0) {
		t.Fatalf("after a restart: %+v", first)
	}
	moving, _ := r.Plan(&BeginMove{Learn: []string{"queue"}})
	must(t, r, Command{AdoptLayout: moving})
	since := r.Rescue().Since
	if r.Rescue().Slots() != slot.All {
		t.Errorf("after the registry was set back: %+v", r.Rescue())
	}
	refused(t, r, Command{NoteRescue: &NoteRescue{Since: since, Version: 1, Done: true}}, ErrStale, "again")
	must(t, r, Command{EndMove: &EndMove{Version: 1}})
	refused(t, r, Command{NoteRescue: &NoteRescue{Since: since, Version: 1, Done: true}}, ErrStale, "again")
	refused(t, r, Command{NoteRescue: &NoteRescue{Since: first.Since, Version: 2, Done: true}}, ErrStale, "again")
	if decoded, err := Decode(r.Encode()); err != nil || decoded.Rescue() != r.Rescue() {
		t.Errorf("the encoded search: %v", err)
	}
	must(t, r, Command{NoteRescue: &NoteRescue{Since: since, Version: 2, Done: true}})
	if r.Rescue().Due() {
		t.Errorf("after the end: %+v", r.Rescue())
	}
}

// Nodes compare checksums of the encoded registry, also with nodes of the release of format 2.
func TestFormat2EncodesItsLayoutAsBefore(t *testing.T) {
	r := newTestRegistry(t, 1)
	r.settings.Format, r.members[0].Format = 2, 2
	must(t, r, Command{BeginLayout: &BeginLayout{Kept: []slot.Keyspace{{Prefix: "s:"}}}})
	must(t, r, Command{EndLayout: &EndLayout{Version: 1}})
	must(t, r, Command{BeginLayout: &BeginLayout{Version: 2, Kept: []slot.Keyspace{}}})
	must(t, r, Command{EndLayout: &EndLayout{Version: 3}})
	must(t, r, Command{Restart: &Restart{Node: r.members[0].ID, Replica: 9, Epoch: 9}})
	if b := string(r.Encode()); !strings.HasSuffix(strings.TrimSpace(b), `"layout":{"version":4,"kept":[]}}`) {
		t.Errorf("the registry: %s", b)
	}
}
