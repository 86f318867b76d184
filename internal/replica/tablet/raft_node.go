package tablet

import (
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// newRawNode returns a new raft node over the current log and head.
func (g *Group) newRawNode() (*raft.RawNode, error) {
	node, err := raft.NewRawNode(&raft.Config{
		ID: g.replica, ElectionTick: 4, HeartbeatTick: 1, Storage: raftStorage{g.log, &g.retention.needSnapshot}, Applied: g.head.applied.Index,
		MaxSizePerMsg: maxAppend, MaxCommittedSizePerReady: maxApplyPerTurn, MaxUncommittedEntriesSize: maxUncommitted,
		MaxInflightMsgs: maxInflight, MaxInflightBytes: maxInflightBytes, PreVote: true,
		ReadOnlyOption: raft.ReadOnlySafe, DisableProposalForwarding: true, StepDownOnRemoval: true, AsyncStorageWrites: true, Logger: silent{},
	})
	if err != nil {
		return nil, fmt.Errorf("tablet %d: start raft: %w", g.cfg.Tablet, err)
	}
	return node, nil
}

// raftStorage is a raft.Storage that records when raft needs a snapshot for a follower that is behind the start of
// the log.
type raftStorage struct {
	*raftLog
	needSnapshot *bool
}

func (s raftStorage) Snapshot() (*pb.Snapshot, error) {
	*s.needSnapshot = true
	return s.raftLog.Snapshot()
}

// confState returns raft's representation of the membership in a descriptor.
func confState(d *Descriptor) *pb.ConfState {
	cs := &pb.ConfState{}
	for _, r := range d.Replicas {
		switch r.Role {
		case Learner:
			cs.Learners = append(cs.Learners, r.ID)
		case Voter:
			cs.Voters = append(cs.Voters, r.ID)
			if d.Joint {
				cs.VotersOutgoing = append(cs.VotersOutgoing, r.ID)
			}
		case Incoming:
			cs.Voters = append(cs.Voters, r.ID)
		case Outgoing:
			cs.VotersOutgoing = append(cs.VotersOutgoing, r.ID)
		}
	}
	return cs
}
