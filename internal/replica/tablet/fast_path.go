package tablet

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/storage/kv"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// fastPath is the fast path for a group whose only replica is a single voter that has led its term from the beginning.
// Such a replica commits an entry as soon as it is on disk. The library would do the same, but with two rounds and
// dozens of allocations per entry. The entries on disk are identical.
//
// When agreement is needed, for a membership change or a message from another replica, leaveFastPath creates a new
// library node from the log, which leads in the same term. While the fast path is on, the old library node is out of
// date.
type fastPath struct {
	on bool
	// blockedUntil is until when the library stays in use because it was needed recently. leaving requests leaveFastPath
	// at the end of the turn.
	blockedUntil time.Duration
	leaving      bool

	proposed   []*pb.Entry // proposed
	writing    []*pb.Entry // being written by the current turn
	durable    []*pb.Entry // on disk, not applied yet
	bytes      int         // total size of these entries
	applying   int         // number of the durable entries that the current turn applies
	readStates []raft.ReadState
}

// fastPathDelay is how long the library stays in use after it was needed.
const fastPathDelay = 10 * time.Second

var errMidTurn = errors.New("tablet: the log is being written")

// enterFastPath switches to the fast path if the library is not needed and has no output left.
func (g *Group) enterFastPath(now time.Duration) {
	if g.fastPath.on || now < g.fastPath.blockedUntil || !g.OnlyReplica() || g.head.descriptor.HasFormer() || !g.OnlyVoter() || g.corruption.stuck || g.raft.HasReady() ||
		g.head.applied.Index != g.log.last || g.work.proposed > 0 {
		return
	}
	g.fastPath = fastPath{on: true, proposed: g.fastPath.proposed[:0], durable: g.fastPath.durable[:0]}
}

// leaveFastPath switches back to the library. The new library node starts in the previous term and elects itself, which
// succeeds because there is no other voter. It thus leads the current term, for which this replica's vote is already
// on disk.
func (g *Group) leaveFastPath(now time.Duration) error {
	s := &g.fastPath
	s.blockedUntil = now + fastPathDelay
	if !s.on {
		return nil
	}
	s.leaving = g.work.inTurn
	if s.leaving {
		return errMidTurn
	}
	g.log.known = g.head.applied
	hard := g.log.hard
	g.log.hard = kv.HardState{Term: hard.Term - 1, Commit: hard.Commit}
	node, err := g.newRawNode()
	g.log.hard = hard
	if err == nil {
		err = node.Campaign()
	}
	for range selfElectRounds {
		if err != nil || node.BasicStatus().RaftState == raft.StateLeader {
			break
		}
		for _, m := range node.Ready().Messages { // the disk has this term and vote
			for _, response := range m.GetResponses() {
				err = errors.Join(err, node.Step(response))
			}
		}
	}
	if st := node.BasicStatus(); err != nil || st.RaftState != raft.StateLeader || st.GetTerm() != hard.Term {
		return fmt.Errorf("tablet %d: the only voter does not lead: %w", g.cfg.Tablet, err)
	}
	fresh := s.proposed
	g.raft, g.fastPath = node, fastPath{blockedUntil: s.blockedUntil}
	for _, e := range fresh {
		if err := g.raft.Propose(e.GetData()); err != nil {
			return fmt.Errorf("tablet %d: %w", g.cfg.Tablet, err)
		}
	}
	return nil
}

// selfElectRounds is the maximum number of rounds in which a single voter elects itself: pre-vote, vote and result.
const selfElectRounds = 4

func (s *fastPath) propose(index, term uint64, data []byte) error {
	if s.bytes > 0 && s.bytes+len(data) > maxUncommitted {
		return raft.ErrProposalDropped
	}
	s.bytes += len(data)
	s.proposed = append(s.proposed, newEntry(index, term, pb.EntryNormal, data))
	return nil
}

// readIndex answers at once, because all acknowledged writes are applied.
func (s *fastPath) readIndex(context []byte, applied uint64) {
	s.readStates = append(s.readStates, raft.ReadState{Index: applied, RequestCtx: context})
}

// hasReady reports whether ready has any output. The entries after the index fetched wait for their fetch.
func (s *fastPath) hasReady(fetched uint64) bool {
	return s.leaving || len(s.proposed)+len(s.readStates) > 0 || len(s.durable) > 0 && s.durable[0].GetIndex() <= fetched
}

// awaits reports whether an entry on disk has an index above fetched.
func (s *fastPath) awaits(fetched uint64) bool {
	return len(s.durable) > 0 && s.durable[len(s.durable)-1].GetIndex() > fetched
}

// ready returns the proposed entries, to be written, and the written ones up to the index fetched, to be applied.
func (s *fastPath) ready(fetched uint64) raft.Ready {
	s.writing, s.proposed = s.proposed, s.writing[:0]
	s.applying = len(s.durable)
	for s.applying > 0 && s.durable[s.applying-1].GetIndex() > fetched {
		s.applying--
	}
	rd := raft.Ready{Entries: s.writing, CommittedEntries: s.durable[:s.applying], ReadStates: s.readStates}
	s.readStates = nil
	return rd
}

// anticipate moves the entries that are being written to those on disk, and returns them. There must be none on disk.
func (s *fastPath) anticipate() []*pb.Entry {
	s.durable, s.writing = s.writing, s.durable
	s.applying = len(s.durable)
	return s.durable
}

// advance records that the output of ready is written and applied.
func (s *fastPath) advance() {
	for _, e := range s.durable[:s.applying] {
		s.bytes -= len(e.GetData())
	}
	s.durable = append(slices.Delete(s.durable, 0, s.applying), s.writing...)
	clear(s.writing)
	s.writing, s.applying = s.writing[:0], 0
}
