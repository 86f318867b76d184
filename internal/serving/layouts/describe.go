package layouts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/serving/limits"
)

// Ruled returns the keyspaces with policies of the operator, in their order.
func Ruled(r *registry.Registry) []slot.Keyspace {
	var all []slot.Keyspace
	if l := r.Layout(); l != nil {
		all = append(slices.Clone(l.Kept), l.Next...)
	}
	for _, w := range r.Layout().AllWritable() {
		all = append(all, w.Keyspace)
	}
	for _, p := range r.Policies() {
		all = append(all, p.Keyspace)
	}
	slices.SortFunc(all, slot.Keyspace.Compare)
	return slices.Compact(all)
}

// Describe describes the ruled keyspaces.
func Describe(r *registry.Registry, slots *slot.Map, keeper *limits.Keeper) []admin.Keyspace {
	out := []admin.Keyspace{}
	for _, k := range Ruled(r) {
		out = append(out, describeKeyspace(r, slots, keeper, k))
	}
	return out
}

// Promise describes the effect of policies on the keys of a keyspace, in the present cluster with a layout.
func Promise(r *registry.Registry, l *slot.Layout, p policy.Policies, k slot.Keyspace) string {
	promise := p.Promise(k, min(r.Settings().Replicas, len(r.Members())))
	if w := l.WritableWithin(k); w != nil {
		promise += fmt.Sprintf(" For keys of the always-writable %s, this holds only while their leader answers and no hints wait.", w.Keyspace)
	}
	return promise
}

func describeKeyspace(r *registry.Registry, slots *slot.Map, keeper *limits.Keeper, k slot.Keyspace) admin.Keyspace {
	shown := admin.Keyspace{Prefix: k.Prefix, DB: -1, Slot: -1, Tablet: -1, State: "in force", Replicas: r.Settings().Replicas}
	if k.Prefix == "" {
		shown.DB = int(k.Database)
	}
	var promises []string
	if l := r.Layout(); l != nil && (slices.Contains(l.Kept, k) || slices.Contains(l.Next, k)) {
		shown.Together, shown.Slot, shown.Tablet = true, int(k.Slot()), int(slots.Tablet(k.Slot()))
		switch {
		case !slices.Contains(l.Kept, k):
			shown.State = "beginning"
		case l.Changing && !slices.Contains(l.Next, k):
			shown.State = "ending"
		}
		if shown.State != "in force" {
			shown.Move = describeMove(r)
		}
		promises = append(promises, "All keys are in one slot, so transactions, scripts and commands can use any of them together.")
	}
	if phase := r.Layout().PhaseOf(k); phase != 0 {
		shown.Writable = phase.String()
		promises = append(promises, policy.WritablePromise(phase))
	}
	if own := r.Policies().Of(k); own.Sets() {
		shown.W, shown.Limit = own.Copies, keeper.Describe(k)
		if own.Read != nil {
			shown.Read = own.Read.String()
		}
		promises = append(promises, Promise(r, r.Layout(), r.Policies(), k))
	}
	shown.Promise = strings.Join(promises, " ")
	return shown
}

// DescribeKept describes a slot in which keys are kept together.
func DescribeKept(slots *slot.Map, all []admin.Keyspace, k wire.KeptSlot) *admin.KeptSlot {
	out := &admin.KeptSlot{
		Slot: int(k.Slot), Tablet: int(slots.Tablet(uint16(k.Slot))), Keyspaces: []admin.KeyspaceName{}, Keys: int64(k.Keys), Bytes: int64(k.Bytes),
	}
	for _, s := range all {
		if s.Slot == out.Slot {
			out.Keyspaces = append(out.Keyspaces, admin.KeyspaceName{Prefix: s.Prefix, DB: s.DB})
		}
	}
	return out
}

// describeMove returns the progress of the move that is under way, or nil.
func describeMove(r *registry.Registry) *admin.Move {
	if !r.Layout().IsMoving() {
		return nil
	}
	m := r.Move()
	return &admin.Move{Keys: max(m.Keys, m.Moved), Moved: m.Moved, Cancelled: m.Turned, Problem: m.Problem}
}

// ExplainMoves adds the move and the rescue to a status. Their problems name keys, which not every reader of a status may know.
func ExplainMoves(out *admin.Status, r *registry.Registry) {
	if m := describeMove(r); m != nil {
		out.Move = &admin.Move{Keys: m.Keys, Moved: m.Moved}
		if m.Cancelled != "" {
			out.Move.Cancelled = "an operator or a key has cancelled it"
		}
		if m.Problem != "" {
			out.Move.Problem = "a key cannot move"
		}
	}
	switch s := r.Rescue(); {
	case s.Problem != "":
		out.Why = append(out.Why, "a recovery has left a key in an old slot, from which it cannot move: the log of the system group's leader names it and the cause")
	case s.Due() && r.Layout() != nil:
		out.Why = append(out.Why, "the recovered tablets are searched for keys in old slots: commands find these only afterwards")
	}
}
