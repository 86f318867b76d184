package promotion

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/sim"
)

// newStandby returns a cluster of three nodes, whose follower uses the first one and has caught up.
func newStandby(t *testing.T) (*world, *program) {
	w := newWorld(t, 1, 3)
	f := w.follow(w.nodes[0], 0)
	w.catchUp()
	return w, f
}

func (w *world) catchUp() {
	w.t.Helper()
	end := w.archiveEnd().UnixMilli()
	w.until(time.Minute, "a follower that catches up", func() bool { return w.recorded.TimeMillis >= end })
}

func (w *world) wantSuccess(p *program) Result {
	w.t.Helper()
	if w.until(2*time.Minute, "the end of "+p.name, p.ended); p.err != nil {
		w.t.Fatalf("%s has failed: %v", p.name, p.err)
	}
	return p.result
}

func (w *world) wantFailure(p *program, text string) {
	w.t.Helper()
	if w.until(2*time.Minute, "the end of "+p.name, p.ended); p.err == nil || !strings.Contains(p.err.Error(), text) {
		w.t.Fatalf("%s ends with %v, want %q", p.name, p.err, text)
	}
}

// wantPromotion demands a promotion with all writes that the archive has now.
func (w *world) wantPromotion(at *sim.Machine, args ...string) {
	w.t.Helper()
	end := w.archiveEnd()
	if r := w.wantSuccess(w.promote(at, args...)); !r.Promoted || !r.Whole || r.At.Before(end) {
		w.t.Errorf("the promotion reports %+v, and the archive had %v", r, end)
	}
	w.checkReports()
}

// at calls fn once, before a step of the program. It returns the condition that this has happened.
func (p *program) at(step string, fn func()) (reached func() bool) {
	p.before = func(s string) {
		if s == step {
			p.before = nil
			fn()
		}
	}
	return func() bool { return p.before == nil }
}

// stallAt makes the program stall before a step, until the test resets resumeAt.
func (p *program) stallAt(step string) {
	p.until(time.Minute, step, p.at(step, func() { p.stall(time.Hour) }))
}

// A standby of three has to outlast the loss of any node, as each cluster does.
func TestAFollowerLeavesANodeThatHasFailed(t *testing.T) {
	for _, fault := range nodeFaults {
		w, _ := newStandby(t)
		w.fail(w.nodes[0], fault)
		w.run(2 * time.Second)
		w.catchUp()
		w.wantPromotion(w.nodes[1])
	}
}

// The follower would end, and its command line names the dead node.
func TestANodeDiesDuringTheFirstOrTheLastCopy(t *testing.T) {
	for _, step := range []string{"begin", "check", "promote"} {
		w := newWorld(t, 1, 3)
		w.follow(w.nodes[0], 0).at(step, func() { w.fail(w.nodes[0], "killed") })
		w.catchUp()
		w.wantPromotion(w.nodes[1])
	}
}

// A follower that its supervisor starts again and again must neither keep a promotion waiting, nor take its place.
func TestAPromotionBesideACrashLoop(t *testing.T) {
	w, f := newStandby(t)
	w.spawn(nil, func() {
		for ; ; w.wait(w.after(4 * time.Second)) {
			f.kill()
			f = w.follow(w.nodes[0], 0)
			f.loads = time.Hour
		}
	})
	p := w.promote(w.nodes[1], "SOURCE")
	p.loads = 15 * time.Second
	w.wantSuccess(p)
	w.checkReports()
}

// startTakeover returns a promotion that has begun to load the archive.
func (w *world) startTakeover() *program {
	earlier, p := w.recorded.StartedMillis, w.promote(w.nodes[1], "SOURCE")
	p.loads = 30 * time.Second
	w.until(time.Minute, "the takeover", func() bool { return w.recorded.StartedMillis > earlier })
	return p
}

// A follower whose node is slow has seen only one beat when the time of silence is over. It must not take a living promotion for dead.
func TestASlowFollowerYieldsToATakeover(t *testing.T) {
	w, f := newStandby(t)
	f.kill()
	p := w.startTakeover()
	f = w.follow(w.nodes[0], 0)
	f.latency = silence + time.Second
	f.at(admin.PromotionParameter, func() { t.Error("the follower has removed the message of a living promotion") })
	w.run(silence)
	f.latency = 0
	w.wantSuccess(p)
	w.wantFailure(f, errTakeover.Error())
}

// A follower may have started just before the promotion has announced itself. It goes on only if that promotion has died.
func TestAFollowerBeginsNoAttemptDuringATakeover(t *testing.T) {
	for _, lives := range []bool{true, false} {
		w := newWorld(t, 1, 1)
		f := w.follow(w.nodes[0], 0)
		f.loads = 3 * time.Second
		w.run(time.Second)
		attempts := len(w.attempts)
		p := w.start("takeover", w.nodes[0], func(h host) (Result, error) {
			_, err := announceTakeover(h)
			return Result{}, errors.Join(err, h.Sleep(time.Hour))
		})
		w.run(time.Second)
		if !lives {
			p.kill()
			w.catchUp()
			continue
		}
		if w.wantFailure(f, "taken over"); len(w.attempts) != attempts {
			t.Error("the follower has begun an attempt")
		}
	}
}

// A promotion that was killed must not stop the standby for ever, and one that has failed must not hold it up.
func TestAFollowerStartsAfterAFailedTakeover(t *testing.T) {
	for _, kills := range []bool{true, false} {
		w, f := newStandby(t)
		f.kill()
		p := w.startTakeover()
		p.dead, p.interrupted = kills, true
		w.until(time.Minute, "its end", p.ended)
		late := w.after(silence)
		w.follow(w.nodes[0], 0)
		if w.catchUp(); late() != kills {
			t.Errorf("the promotion was killed: %t; the follower has waited for it: %t", kills, late())
		}
	}
}

// A node that has been away must not take the standby for one without a follower.
func TestANodeThatHasBeenAwayKnowsTheFollower(t *testing.T) {
	w := newWorld(t, 1, 5)
	away := w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n != w.nodes[0] && n.Core().Replica(core.System) != nil })]
	w.fail(away, "stalled")
	w.run(5 * time.Second)
	w.follow(w.nodes[0], 0)
	w.catchUp()
	away.SlowDisk(200 * time.Millisecond)
	w.heal()
	if w.wantSuccess(w.promote(away, "--dry-run")).At.IsZero() {
		t.Error("the promotion knows no moment")
	}
}

// A follower stalls after it has found the record to be its own, and a later one takes its place. It must change neither keys nor record.
func TestAnOvertakenFollowerChangesNothing(t *testing.T) {
	for _, step := range []string{"begin", admin.StandbyParameter} {
		w, first := newStandby(t)
		first.kill()
		w.frozenAt = w.recorded.Latest()
		stalled := w.follow(w.nodes[0], 0)
		stalled.stallAt(step)
		if step == "begin" {
			w.frozenAt = 0
		}
		w.run(2 * time.Second)
		w.follow(w.nodes[1], 0)
		w.run(4 * time.Second)
		stalled.resumeAt = 0
		w.wantFailure(stalled, "taken over")
		w.wantPromotion(w.nodes[2])
	}
}

// A follower stalls just before it promotes, and a rival does so with a later moment. The follower must not report its own.
func TestAFollowerDoesNotReportThePromotionOfARival(t *testing.T) {
	for _, step := range []string{"check", "promote"} {
		w, f := newStandby(t)
		p := w.promote(w.nodes[1], "SOURCE")
		f.stallAt(step)
		w.wantSuccess(p)
		f.resumeAt = 0
		w.until(time.Minute, "the end of the follower", f.ended)
		w.checkReports()
	}
}

// A forced promotion whose first message is held up must not take the follower for dead, and leave out the rest of the archive.
func TestASlowPromotionWaitsForTheFollower(t *testing.T) {
	w, _ := newStandby(t)
	p := w.promote(w.nodes[1], "--force")
	p.at(admin.PromotionParameter, func() { p.stall(silence) })
	if r := w.wantSuccess(p); !r.Whole {
		t.Errorf("the promotion has not asked the follower: %+v", r)
	}
}

// If one tablet has lost the attempt, as in a recovery, the cluster may not be one moment. So the others must stay a standby too.
func TestAPromotionFirstAsksAllTabletsForItsAttempt(t *testing.T) {
	w, f := newStandby(t)
	attempts := len(w.attempts)
	f.at("check", func() {
		w.wait(w.nodes[0].Execute(0, func(c *fanout.Client) error {
			_, err := fanout.Reply(fanout.AskSlot(c, 0, request.NewCommand(command.BeginAttempt([]byte(w.highest.Job(keysWork)), 7)...)))
			return err
		}).Over)
	})
	if w.wantPromotion(w.nodes[1]); len(w.attempts) == attempts {
		t.Error("the follower has not compared the keys again")
	}
}

// A mirror of the archive may lag, or the archive may have lost its last files. The standby then has the only copy of the later writes.
func TestAnEarlierArchiveDoesNotSetAStandbyBack(t *testing.T) {
	w, f := newStandby(t)
	f.kill()
	w.frozenAt = w.recorded.Latest() - 1000
	w.wantFailure(w.follow(w.nodes[0], 0), "--discard-writes to lose")
	w.wantFailure(w.promote(w.nodes[0], "SOURCE"), "--force to lose")
	forced := Terms{End: w.archiveEnd(), Earlier: &w.recorded, Takeover: &admin.Promotion{Force: true}}
	w.wantSuccess(w.start("forced", w.nodes[0], func(h host) (Result, error) { return Result{}, forced.CheckMoment(h) }))
	if strings.Count(w.log.String(), "set back") != 1 {
		t.Error("a forced promotion gives no warning")
	}
}

// Without the record, nobody would learn that the user of the follower still has the password of the standby.
func TestTheRecordStaysUntilTheOwnUserIsStored(t *testing.T) {
	for _, refusal := range []error{nil, errors.New("refused")} {
		w, f := newStandby(t)
		f.doubts, f.unreleased = []string{"a doubt"}, refusal
		p := w.promote(w.nodes[0])
		f.at("promote", p.kill)
		w.until(time.Minute, "the end of the follower", f.ended)
		b, stays := admin.BackupsOf(w.nodes[0].Core().Membership().Registry().Parameters()), refusal != nil
		warning := b.Promoting.Warning
		if (f.err != nil) != stays || (b.Standby != nil) != stays || strings.Contains(warning, "has failed") != stays || !strings.HasPrefix(warning, "a doubt") {
			t.Errorf("after %v, the follower ends with %v, the record %+v and the warning %q", refusal, f.err, b.Standby, warning)
		}
	}
}

// After a follower has failed, --force alone would leave out the writes that the archive has.
func TestAFailedFollowerLeadsToTheArchive(t *testing.T) {
	for _, args := range [][]string{nil, {"SOURCE"}} {
		w, f := newStandby(t)
		f.incomplete = true
		if args == nil {
			w.wantFailure(w.promote(w.nodes[0]), sourceAdvice)
		}
		w.wantPromotion(w.nodes[0], "SOURCE")
	}
}

// The user has to know which process to start again.
func TestTheStatusTellsADeadArchiverFromADeadFollower(t *testing.T) {
	w := newWorld(t, 1, 1)
	w.frozenAt = w.Wall()
	f := w.follow(w.nodes[0], 0)
	wantWarning := func(text string) {
		t.Helper()
		var s admin.Status
		admin.Backups{Standby: &w.recorded}.Explain(&s, w.Wall())
		if len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], text) {
			t.Errorf("the status has %q, want %q", s.Warnings, text)
		}
	}
	if w.run(30 * time.Second); !w.recorded.Waits(w.Wall()) {
		t.Errorf("after 30 s, the record is %+v", w.recorded)
	}
	w.run(40 * time.Second)
	wantWarning("`quord backup --follow`")
	f.kill()
	w.run(40 * time.Second)
	wantWarning("`quord standby follow`")
}
