package policy

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/slot"
)

// WritablePromise describes an always-writable keyspace in a phase, with the three promises that it gives up.
func WritablePromise(p slot.Phase) string {
	const givesUp = "Both sides of a partition take simple writes as hints, and merge them afterwards. This gives up three promises: " +
		"reads are not linearizable, replies to hints are provisional, and an unmerged hint is on one or two disks, not on a majority."
	switch p {
	case slot.Starting:
		return givesUp + " It begins when all tablets have the setting, which needs their leaders."
	case slot.Draining:
		return "Nodes take no new hints. Reads may miss earlier ones until every member has reported that it holds none."
	}
	return givesUp
}

// CheckWritable returns an error if a key would be always writable, and also need a number of replicas for its writes.
func (p Policies) CheckWritable(l *slot.Layout) error {
	for i := range p {
		if w := l.WritableWithin(p[i].Keyspace); w != nil && p[i].Copies != 0 {
			return fmt.Errorf("w %d of %s and the always-writable %s would have keys in common, and a write without a leader is on one or two disks",
				p[i].Copies, p[i].Keyspace, w.Keyspace)
		}
	}
	return nil
}
