package tablet

import (
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/storage/kv"
)

// From format 2 on, the log is the only write-ahead log of ordinary writes (ADR 11). Their changes are derived (kv.Derived): the store
// writes them with its next checkpoint, and a crash takes the state back to the last one. Evaluation is deterministic, so applying
// the entries again restores it.
//
// The changes of all other entries are written as they are, after all earlier changes of their tablet. A split that was applied
// again would reset the log and the vote of the new tablet, and a replica must not forget a change of the members.

// derives reports whether the changes of an entry may be left to the log. The entry is the next one to be applied.
func (g *Group) derives(e *pb.Entry) bool {
	return g.Format().Has(format.DerivedChanges) && !g.settling && repeatable(e)
}

// noteDerived marks the changes of the lane from an index on as derived. They end with the head. The commit index goes to the disk in
// their place, so that Replay needs no leader to tell how far the log was applied.
func (g *Group) noteDerived(l *lane, from int) {
	hard := g.log.hard
	l.state.Log = append(l.state.Log, kv.LogOp{Group: g.cfg.Tablet, Hard: &hard})
	l.state.Derived = append(l.state.Derived, kv.Derived{Group: g.cfg.Tablet, From: from, To: len(l.state.State)})
}

// Replayed is the result of Replay.
type Replayed struct {
	// Log is the log of the replica afterwards.
	Log kv.Group
	// Refused counts the damaged records for which the only replica of the tablet has refused a command. Such a command may have been
	// acknowledged before the crash.
	Refused uint64
}

// Replay applies the committed entries again whose changes a crash has taken from a stored replica. It is for the start of a node,
// before Open, so that requests do not have to wait for it. Open alone is safe too. If other replicas can repair damaged data,
// Replay stops before it, and also after maxReplayed bytes of entries.
func Replay(cfg Config, stored kv.Group) (Replayed, error) { return replay(cfg, stored, maxReplayed) }

// maxReplayed is more than a crash takes back. A longer log is left by a repair, and the turns apply its rest while the node serves.
const maxReplayed = 512 << 20

func replay(cfg Config, stored kv.Group, budget int) (Replayed, error) {
	cfg.Changed, cfg.Events = nil, nil // clients were told the first time
	g, err := Open(cfg, stored, 0)
	if err != nil {
		return Replayed{}, err
	}
	g.replaying = true
	for t := (Turn{}); !g.corruption.stuck; {
		if len(g.work.applying) == 0 && (budget > 0 || g.OnlyReplica()) {
			if g.work.applying, err = nextReplayed(g); err != nil {
				return Replayed{}, err
			}
			for _, e := range g.work.applying {
				budget -= len(e.GetData())
			}
		}
		if len(g.work.applying) == 0 {
			break
		}
		t.Reset(0)
		t.Groups = append(t.Groups, g)
		more, err := t.Apply()
		if err == nil && more {
			err = writeReplayed(cfg.Store, &t.State)
		}
		if err != nil {
			return Replayed{}, err
		}
	}
	r := Replayed{Log: g.Log()}
	if !g.corruption.stuck {
		r.Refused = g.corruptCount
	}
	return r, nil
}

// nextReplayed returns the next entries for Replay, or none at its end. It leaves an unreadable entry to the next Open.
func nextReplayed(g *Group) ([]*pb.Entry, error) {
	if g.head.applied.Index >= g.log.hard.Commit {
		return nil, nil
	}
	entries, err := g.log.Entries(g.head.applied.Index+1, g.log.hard.Commit+1, maxUnapplied)
	if err != nil && !g.log.corrupt {
		return nil, err
	}
	if i := slices.IndexFunc(entries, func(e *pb.Entry) bool { return !g.derives(e) }); i >= 0 {
		entries = entries[:i]
	}
	return entries, nil
}

func writeReplayed(store kv.Store, w *kv.Write) error {
	pending, err := store.Apply(w, false)
	if err == nil {
		err = pending.Wait()
	}
	if err != nil {
		return fmt.Errorf("write the changes of replayed entries: %w", err)
	}
	return nil
}
