// Package raise raises the format of the cluster once all members have known a newer one for long enough (ADR 81).
//
// The leader of the system group counts that time on its monotonic clock, and records it in the registry (upgrade.Plan). So no wall clock
// can end the way back early. A restart or a new leader loses only the time since the last record, and the time without a leader.
//
// Invariants:
//   - The recorded time is at most the time that has passed since a member last announced a newer format.
//   - A node proposes the raise only as the leader, right after its record was committed. Its registry is then current, so a leader that
//     was cut off cannot overrule an operator.
//
// The package is pure. One goroutine uses a Timer.
package raise

import (
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/upgrade"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

const (
	// lookEvery is the least time between two looks at the registry.
	lookEvery = time.Second
	// recordEvery is the longest time between two records. A short wait is recorded in a hundred steps.
	recordEvery = time.Minute
	// silence is the time without a report after which an archiver no longer holds the raise back. It reports every ten seconds.
	silence = time.Minute
)

// Timer tells the log of its node about a coming raise. While the node leads the system group, it also counts the time and raises the format.
type Timer struct {
	serving.Passive
	node  *serving.Host
	knows uint32 // the newest format of this node

	at   time.Duration // of the next look
	busy bool          // a change of the registry is under way
	told notice

	// seen is the plan at the leader's last look, or zero at another node. Its Progress counts the time until counted. The leader has
	// listened since heard without a report of an old archiver.
	seen           upgrade.Plan
	counted, heard time.Duration
}

// notice is the part of a plan whose change is worth a line in the log.
type notice struct {
	format uint32
	days   time.Duration
	held   bool
}

// New returns the Timer of a node that knows the formats up to the given one.
func New(node *serving.Host, knows uint32) *Timer { return &Timer{node: node, knows: knows} }

// Next implements serving.Service. Even an idle node ticks often enough for its status.
func (t *Timer) Next() time.Duration { return tablet.Never }

// Tick implements serving.Service.
func (t *Timer) Tick() {
	now, r := t.node.Now, t.node.Members.Registry()
	if t.busy || now < t.at || r == nil || r.Settings().Format >= t.knows {
		return
	}
	paused := now-t.at > silence/2 // no archiver could report meanwhile
	t.at = now + lookEvery
	p := upgrade.PlanOf(r)
	t.tell(p)
	if !t.node.LeadsSystem() {
		t.seen = upgrade.Plan{}
		return
	}
	if p.Progress != t.seen.Progress {
		t.counted = now
	}
	if paused || !t.seen.Coming() || p.Held() && p.Archiver != t.seen.Archiver {
		t.heard = now
	}
	t.seen = p
	switch passed := now - t.counted; {
	case !p.Coming():
		if upgrade.Recorded(r) {
			t.change(upgrade.Record(upgrade.Progress{}), func() {})
		}
	case p.Held() && now-t.heard >= silence:
		t.change(upgrade.ForgetArchiver(), func() {})
	case p.Due() || p.Left() > 0 && passed >= min(recordEvery, p.After/100, p.Left()):
		next := p.Progress
		next.Known += passed
		t.change(upgrade.Record(next), func() {
			t.seen.Progress, t.counted = next, now
			t.raiseIfDue()
		})
	}
}

// raiseIfDue proposes the raise. This node's record has just been committed.
func (t *Timer) raiseIfDue() {
	r := t.node.Members.Registry()
	p, from := upgrade.PlanOf(r), r.Settings().Format
	if !t.node.LeadsSystem() || !p.Due() || p.Progress != t.seen.Progress {
		return
	}
	if a := admin.BackupsOf(r.Parameters()).Archive; a != nil && a.Format < int(p.Format) && t.node.Now-t.heard < silence {
		return // an old archiver has reported to the old version, and may not have reached the new one yet
	}
	t.change(registry.Command{ChangeSettings: new(upgrade.Raise(format.Number(from), p.Format))}, func() {
		t.node.Log.Info("the cluster has raised its format by itself, so the old version cannot run in it any more", "from", from, "to", p.Format)
	})
}

// change proposes a command, and calls done if it succeeds. After a failure the node may be cut off, so it counts from its next look.
func (t *Timer) change(c registry.Command, done func()) {
	t.busy = true
	t.node.Change(c, func(err error) {
		if t.busy = false; err != nil {
			t.seen = upgrade.Plan{}
			t.node.Log.Debug("a step towards the raise of the format has failed", "error", err)
			return
		}
		done()
	})
}

// tell logs a coming raise at the start of the process, once a day, and when an archiver begins or ceases to hold it back.
func (t *Timer) tell(p upgrade.Plan) {
	n := notice{p.Format, (p.Left() - 1) / (24 * time.Hour), p.Held()}
	if n != t.told && p.Coming() {
		t.node.Log.Info("the cluster will raise its format by itself", "to", p.Format, "plan", p.String())
	}
	t.told = n
}
