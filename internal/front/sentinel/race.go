package sentinel

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/failover"
)

// go-redis asks all Sentinels at once, and keeps the one that answers first. If that one dies with the master, go-redis dials it 40
// times, for more than 3 s, before it asks the others. So the Sentinel of the master sees to it that go-redis keeps another one: it
// answers late, and when its node becomes the master, it answers with errors. After two errors, go-redis asks all Sentinels again,
// on new connections. The program sees no error.

const (
	// headStart is the time by which the Sentinel of the master lets the other ones answer first.
	headStart = 100 * time.Millisecond
	// sendAwayFor bounds the time in which a connection gets these errors, in case that its client does not leave.
	sendAwayFor = time.Second
)

// race is what a Sentinel knows about a connection of go-redis.
type race struct {
	goRedis bool
	asked   int  // for the master
	replica bool // the first answer has named another node
	kept    bool // the client has then asked for the other Sentinels, as it does when it keeps this one
	leaveBy time.Time
}

// wouldDieWithMaster reports whether this Sentinel runs on the master, while a client has another choice.
func (v view) wouldDieWithMaster() bool {
	return v.Master.ID == v.self && slices.ContainsFunc(v.Nodes, func(n failover.Node) bool { return n.Up && n.ID != v.self })
}

// delay notes an answer that names the master, and returns how long it has to wait.
func (r *race) delay(v view) time.Duration {
	if r.asked++; r.asked > 1 {
		return 0
	}
	r.replica = v.Master.ID != v.self
	if r.goRedis && v.wouldDieWithMaster() {
		return headStart
	}
	return 0
}

// noteDiscovery notes a question for the other Sentinels.
func (r *race) noteDiscovery() { r.kept = r.kept || r.goRedis && r.asked == 1 && r.replica }

// sendsAway reports whether a question for the master gets an error.
func (r *race) sendsAway(v view, now time.Time) bool {
	if !r.kept || !v.wouldDieWithMaster() {
		return false
	}
	if r.leaveBy.IsZero() {
		r.leaveBy = now.Add(sendAwayFor)
	}
	return now.Before(r.leaveBy)
}
