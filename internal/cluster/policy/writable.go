package policy

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/slot"
)

// AlwaysWritable describes an always-writable keyspace, with the three promises that it gives up.
const AlwaysWritable = "Both sides of a partition take simple writes, and merge them afterwards. " +
	"Reads are not linearizable. Replies to writes without a leader are provisional. " +
	"Until it is merged, such a write is on one or two disks, not on a majority."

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
