package tablet

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// epochSize is the size of the epoch in a dismissal, in bytes.
const epochSize = 8

// endTransition proposes the next step out of a membership change: the end of the joint configuration and then, if
// voters were removed, their dismissal.
//
// The library could end joint configurations itself, but it would also let an outgoing leader do so, which could then
// not propose the dismissal. An outgoing leader instead hands leadership to a remaining voter with its next heartbeat
// (Tick).
//
// For a while the leader may be the only replica that knows of the end. If it dies, the remaining voters need the
// votes of the removed ones. Removed voters therefore keep their data and vote in the old configuration until the
// dismissal is committed; by then a majority of the remaining voters knows of the end (applyDismissal).
func (g *Group) endTransition(now time.Duration) {
	d := &g.head.descriptor
	if !d.Changing() || g.isOutgoing() || !g.Serving() || g.plan.transitionEnd.Term == g.term && g.plan.transitionEnd.Index > g.head.applied.Index {
		return // there is nothing to end, or the proposed step is not applied yet
	}
	at := g.lastIndex() + 1
	if d.Joint {
		if err := g.proposeMembership(&pb.ConfChangeV2{}); err != nil {
			return // try again with the next heartbeat
		}
	} else {
		epoch := binary.BigEndian.AppendUint64(nil, d.Epoch)
		if g.propose(&statemachine.Entry{Kind: statemachine.Dismissal, Time: g.clock.Now(now), Commands: []request.Command{{Args: [][]byte{epoch}}}}) != request.Accepted {
			return
		}
	}
	g.plan.transitionEnd = kv.Position{Index: at, Term: g.term}
	g.quiesce.active = true
}

// isOutgoing reports whether this replica is an outgoing voter.
func (g *Group) isOutgoing() bool {
	r, ok := g.head.descriptor.Replica(g.replica)
	return ok && r.Role == Outgoing
}

// applyMembership applies a membership change. The entry contains the new descriptor, except at the end of a joint
// configuration, where the descriptor follows from the current one.
func (g *Group) applyMembership(raw *pb.Entry) error {
	var cc pb.ConfChangeV2
	if err := proto.Unmarshal(raw.GetData(), &cc); err != nil {
		return fmt.Errorf("tablet %d: membership change at entry %d: %w", g.cfg.Tablet, raw.GetIndex(), err)
	}
	d := &g.head.descriptor
	next := d.leaveJoint()
	if len(cc.GetContext()) > 0 {
		var err error
		if next, _, err = DecodeDescriptor(cc.GetContext()); err != nil {
			return fmt.Errorf("tablet %d: membership change at entry %d: %w", g.cfg.Tablet, raw.GetIndex(), err)
		}
		if next.Epoch != d.Epoch+1 || d.Joint {
			return nil // proposed against an outdated descriptor; every replica skips it
		}
	} else if !d.Joint {
		return nil
	}
	g.raft.ApplyConfChange(&cc)
	g.setDescriptor(next)
	return nil
}

// applyDismissal drops the former replicas from the descriptor. The leader proposes the dismissal after it has
// applied the end of the joint configuration. Every replica that stores an entry also stores the commit index that
// came with it, which includes all that the leader had applied. So a majority of the voters now knows of that end.
func (g *Group) applyDismissal(e *statemachine.Entry) error {
	if len(e.Commands) != 1 || len(e.Commands[0].Args) != 1 || len(e.Commands[0].Args[0]) != epochSize {
		return fmt.Errorf("tablet %d: a dismissal names no epoch: %w", g.cfg.Tablet, statemachine.ErrEntry)
	}
	if d := &g.head.descriptor; binary.BigEndian.Uint64(e.Commands[0].Args[0]) == d.Epoch && d.HasFormer() {
		g.setDescriptor(d.dropFormer())
	}
	return nil
}

func (g *Group) setDescriptor(next Descriptor) {
	g.head.descriptor = next
	g.lease.prune(&next)
	if _, ok := next.Replica(g.replica); !ok {
		g.removed = true
	}
}

// applyMembershipOnly applies only the membership changes among the entries that a stuck replica cannot apply. These
// depend on no data that can be damaged. The library considers the entries applied. Without applyMembershipOnly, the
// replica would campaign in an outdated configuration: removed replicas could elect it, or it would wait for their
// votes for ever. The new descriptor is not written to disk; after a restart it is derived again.
func (g *Group) applyMembershipOnly() error {
	var space statemachine.CommandBuffer
	for _, raw := range g.work.applying {
		switch data := raw.GetData(); {
		case g.corruption.lostLog: // it may have missed an earlier change
		case raw.GetType() == pb.EntryConfChangeV2:
			if err := g.applyMembership(raw); err != nil {
				return err
			}
		case statemachine.IsDismissal(data):
			e, err := statemachine.DecodeEntry(data, &space)
			if err == nil {
				err = g.applyDismissal(&e)
			}
			if err != nil {
				return fmt.Errorf("tablet %d: entry %d: %w", g.cfg.Tablet, raw.GetIndex(), err)
			}
		}
	}
	if n := len(g.work.applying); n > 0 && !g.fastPath.on { // after the fast path, the library would ask for them again
		g.log.forget(g.work.applying[n-1].GetIndex(), tailEntries)
	}
	g.work.applying = nil
	return nil
}
