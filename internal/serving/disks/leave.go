package disks

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
)

// FilledWithout describes the disks that would be full with the replicas which they get if a member leaves. It returns "" if there are none.
func FilledWithout(members *membership.Membership, leaver ident.NodeID, tablets []admin.Tablet) string {
	reg := members.Registry()
	if reg == nil {
		return ""
	}
	placed, err := reg.Place(func(m *registry.Member) bool { return m.ID != leaver && members.CanHold(m) })
	if err != nil {
		return "" // no node would get anything
	}
	var scale Scale
	for _, id := range members.Members() {
		scale.Add(diskOf(members, id))
	}
	gains := map[ident.NodeID]int64{} // less what the member hands over itself
	for _, t := range tablets {
		targets, size := placed.Targets(reg.Slots().Tablet(uint16(t.Slots[0]))), scale.takes(t.Bytes)
		for _, id := range members.Members() {
			switch gets, has := slices.Contains(targets, id), slices.Contains(t.Replicas, id.String()); {
			case gets && !has:
				gains[id] += size
			case has && !gets:
				gains[id] -= size
			}
		}
	}
	var full []string
	for _, id := range members.Members() {
		d, gain := diskOf(members, id), uint64(max(gains[id], 0))
		used := d.Size - d.Free + gain
		d.Free, d.Stored = d.Free-min(gain, d.Free), d.Stored+gain
		if gain > 0 && IsFull(d) {
			full = append(full, fmt.Sprintf("node %s would need about %d %% of its disk", id.Short(), 100*used/d.Size))
		}
	}
	if full == nil {
		return ""
	}
	return strings.Join(full, ", ") + ": add a node or enlarge the disks first"
}
