package core

import "github.com/quorddb/quord/internal/replica/tablet"

// A damaged replica goes on storing entries while its snapshot arrives. Afterwards it loads all of them into memory within one turn, to
// apply them again. The copy of a large tablet takes minutes, so these entries need a bound. Beyond it, the replica ignores the leader's
// appends, and gets them after the snapshot like any other receiver. It does not while the others are no majority without it.

// repairLogBulks is that bound, as a multiple of Config.BulkBytes. By default it is 32 MiB.
const repairLogBulks = 8

// postpones reports whether the replica that receives this snapshot ignores a raft message. It counts the appends that pass.
// Appends without entries are ignored too: their rejection would make the leader send the same entries again and again.
func (in *incoming) postpones(c *Core, body []byte) bool {
	g := in.tablet.group
	if g == nil || g.Corruption() == nil || !tablet.IsAppend(body) {
		return false
	}
	bound := repairLogBulks * c.cfg.BulkBytes
	follows := func(r tablet.Replica) bool {
		return r.Node != c.self && c.hasRoom(r) && c.statusOf(r.Node).Corrupt == 0 && !c.lags.Lacks(r.Node, uint64(bound))
	}
	if in.appended > bound && g.Descriptor().Majority(follows) {
		return true
	}
	in.appended += int64(len(body))
	return false
}
