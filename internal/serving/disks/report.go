package disks

import (
	"cmp"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// diskOf returns the disk in a member's latest status, or the zero value if the member is not connected.
func diskOf(members *membership.Membership, id ident.NodeID) wire.Disk {
	if n, live := members.Node(id); live {
		return n.Status.Disk
	}
	return wire.Disk{}
}

// Slow returns the members whose syncs are much slower than those of the fastest one, and the time of a sync there.
func Slow(members *membership.Membership) (slow []ident.NodeID, fastest time.Duration) {
	for _, id := range members.Members() {
		if took := diskOf(members, id).Sync; took > 0 {
			fastest = min(cmp.Or(fastest, took), took)
		}
	}
	for _, id := range members.Members() {
		if diskOf(members, id).Sync >= max(slowSync, slowFactor*fastest) {
			slow = append(slow, id)
		}
	}
	return slow, fastest
}

// Explain adds the slow and the full disks to a status. describe names a node for people.
func Explain(out *admin.Status, members *membership.Membership, describe func(ident.NodeID) string) {
	slow, fastest := Slow(members)
	for _, id := range slow {
		out.Warnings = append(out.Warnings, fmt.Sprintf("the disk of %s is slow: a sync takes %v there, and %v on the fastest node. "+
			"Writes wait for it when a majority needs this node, as after the loss of another one",
			describe(id), diskOf(members, id).Sync.Round(time.Millisecond), fastest))
	}
	reg := members.Registry()
	if !reg.Settings().Has(format.FullDisks) {
		return
	}
	all, givenUp := reg.Members(), reg.GivenUp()
	for _, m := range all {
		if n := givenUp[m.ID]; n > 0 {
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s has given up %s, because its disk was full, or it was down when a full one needed it. "+
				"Once it has room, `quord set weight %s=%v` gives it its share again",
				describe(m.ID), noun.Count(n, "tablet"), m.ID.Short(), m.Weight))
		}
		if d := diskOf(members, m.ID); IsFull(d) && d.Data > 0 && len(all) > reg.Settings().Replicas {
			out.Workers = append(out.Workers, admin.Worker{Name: "relieve a disk", State: "waiting", Why: fmt.Sprintf(
				"the disk of %s is %d %% full: its replicas move one by one, if the zones allow it and another disk stays below %d %%",
				describe(m.ID), 100-100*d.Free/d.Size, roomPercent)})
		}
	}
}
