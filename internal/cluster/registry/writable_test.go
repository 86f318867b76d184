package registry

import (
	"errors"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
)

var cartSpace = slot.Keyspace{Prefix: "cart:"}

func switchWritable(k slot.Keyspace, on bool) Command { return Command{Writable: &SetWritable{k, on}} }

func settle(r *Registry, p slot.Phase) Command {
	return Command{SettleWritable: &SettleWritable{Version: r.Layout().Number(), Phase: p}}
}

func newRegistryOfFormat(t *testing.T, f uint32) *Registry {
	r := newTestRegistry(t, 3)
	r.settings.Format = f
	for i := range r.members {
		r.members[i].Format = f
	}
	return r
}

func TestThePhasesOfAnAlwaysWritableKeyspace(t *testing.T) {
	if err := newRegistryOfFormat(t, 1).Apply(switchWritable(cartSpace, true), 1).Err(); !errors.Is(err, ErrFormat) {
		t.Errorf("in format 1: %v", err)
	}
	r := newRegistryOfFormat(t, 2)
	step := func(c Command, want slot.Phase) {
		t.Helper()
		must(t, r, c)
		again, err := Decode(r.Encode())
		if err != nil {
			t.Fatal(err)
		}
		l, key := again.Layout(), []byte("cart:1")
		if l.PhaseOf(cartSpace) != want || l.TakesHints(3, key) != (want == slot.Open) || l.Stamps(3, key) != (want != 0) || l.Stamps(3, key[:4]) {
			t.Fatalf("want the phase %d: %+v", want, l)
		}
	}
	step(switchWritable(cartSpace, false), 0)
	step(switchWritable(cartSpace, true), slot.Starting)
	step(settle(r, slot.Draining), slot.Starting)
	step(settle(r, slot.Starting), slot.Open)
	step(switchWritable(cartSpace, true), slot.Open)
	step(Command{BeginLayout: &BeginLayout{Version: r.Layout().Number(), Kept: []slot.Keyspace{{Prefix: "bull:"}}}}, slot.Open)
	step(Command{EndLayout: &EndLayout{Version: r.Layout().Number()}}, slot.Open)
	step(switchWritable(cartSpace, false), slot.Draining)
	late := settle(r, slot.Draining)
	step(switchWritable(cartSpace, true), slot.Starting)
	step(switchWritable(cartSpace, false), slot.Draining)
	if err := r.Apply(late, 1).Err(); !errors.Is(err, ErrStale) {
		t.Errorf("the reports about an earlier version: %v", err)
	}
	step(settle(r, slot.Draining), 0)
}

func TestWhatAnAlwaysWritableKeyspaceExcludes(t *testing.T) {
	kinds := map[string]func(r *Registry, k slot.Keyspace) Command{
		"w": func(_ *Registry, k slot.Keyspace) Command {
			return Command{ChangePolicy: &policy.Change{Policy: policy.Policy{Keyspace: k, Copies: 3}}}
		},
		"ledger": func(r *Registry, k slot.Keyspace) Command {
			return Command{BeginLayout: &BeginLayout{Version: r.Layout().Number(), Kept: []slot.Keyspace{k}, Ledger: &slot.Ledger{Prefix: k.Prefix}}}
		},
		"together": func(r *Registry, k slot.Keyspace) Command {
			return Command{BeginLayout: &BeginLayout{Version: r.Layout().Number(), Kept: []slot.Keyspace{k}}}
		},
	}
	for name, other := range kinds {
		for _, c := range []struct {
			writable slot.Keyspace
			prefix   string
			overlaps bool
		}{{cartSpace, "cart:", true}, {cartSpace, "cart:vip:", true}, {cartSpace, "ca", true}, {cartSpace, "card:", false}, {slot.Keyspace{Database: 3}, "x", true}} {
			k := slot.Keyspace{Prefix: c.prefix}
			for _, draining := range []bool{false, true} {
				r := newRegistryOfFormat(t, 2)
				must(t, r, switchWritable(c.writable, true))
				must(t, r, switchWritable(c.writable, !draining))
				if err := r.Apply(other(r, k), 1).Err(); errors.Is(err, ErrInvalid) != c.overlaps {
					t.Errorf("%s for %s after %s: %v", name, k, c.writable, err)
				}
			}
			r := newRegistryOfFormat(t, 2)
			must(t, r, other(r, k))
			if name != "w" {
				must(t, r, Command{EndLayout: &EndLayout{Version: 1}})
			}
			if err := r.Apply(switchWritable(c.writable, true), 1).Err(); errors.Is(err, ErrInvalid) != (c.overlaps && name != "together") {
				t.Errorf("%s after %s for %s: %v", c.writable, name, k, err)
			}
		}
	}
}
