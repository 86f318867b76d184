package tablet

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// A follower on a slow disk always lacks the entries of its last syncs, so in a busy tablet it never catches up. It still counts as
// a replica if it does not fall further behind. The leader measures that in rounds (Raft dissertation, 4.2.1).

const (
	// paceRound is the time in which a follower has to store the entries of the round before.
	paceRound = time.Second
	// paceRounds is how many rounds in a row it has to do that. Meanwhile a fast learner catches up fully, before it is promoted.
	paceRounds = 5
)

// pace is a leader's record of the followers that keep pace.
type pace struct {
	begun  time.Duration  // when the present round began
	commit uint64         // the commit index at that time
	rounds map[uint64]int // for each replica, the rounds in a row in which it has kept pace; nil until the tablet is busy
}

// note ends the round if its time is over.
func (p *pace) note(g *Group, now time.Duration) {
	if now < p.begun+g.cfg.Links.Wait(paceRound, 2) {
		return
	}
	next := pace{begun: now, commit: g.log.hard.Commit}
	if p.rounds != nil || next.commit > p.commit+caughtUp { // with fewer entries, a follower that keeps pace has also caught up
		next.rounds = map[uint64]int{}
		g.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr progress) {
			if pr.State == tracker.StateReplicate && pr.Match >= p.commit {
				next.rounds[id] = min(p.rounds[id]+1, paceRounds)
			}
		})
	}
	*p = next
}

// keepsPace reports whether a replica still receives the log, and has kept pace in the latest rounds. It may lack the entries of two rounds.
func (g *Group) keepsPace(id uint64) bool {
	return g.pace.rounds[id] == paceRounds && g.follows(id, g.log.hard.Commit) // any number of entries may be missing
}
