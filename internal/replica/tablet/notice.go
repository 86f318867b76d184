package tablet

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// notices sends the commit index to the followers that clients read.
//
// A follower usually learns of a commit with the next entry, or with the next heartbeat (see idleAppend). That is too late for its
// readers if the tablet is quiet. So it marks its responses to appends while its node has such clients (Config.Readers). When the
// leader has applied its whole log and has nothing more to propose, it sends that follower an append without entries, along with the
// replies. This notice needs no sync. A tablet with further writes under way sends none, nor does one without such clients.
type notices struct {
	readers []reader // on a leader: at most maxReplicas
}

// reader is a follower that wants notices.
type reader struct {
	replica uint64
	told    uint64 // the commit index in its latest notice
	behind  bool   // it lacked entries for a notice, and has not responded since
}

// wantsNotices reports whether this follower marks its responses to appends.
func (g *Group) wantsNotices() bool {
	return g.cfg.Readers != nil && g.Format().Has(format.CommitNotices) && g.cfg.Readers()
}

// heard records whether a follower has marked its response.
func (n *notices) heard(replica uint64, wanted bool) {
	switch i := slices.IndexFunc(n.readers, func(r reader) bool { return r.replica == replica }); {
	case i >= 0 && wanted:
		n.readers[i].behind = false
	case i >= 0:
		n.readers = slices.Delete(n.readers, i, i+1)
	case wanted:
		if len(n.readers) == maxReplicas { // some have left the group
			n.readers = slices.Delete(n.readers, 0, 1)
		}
		n.readers = append(n.readers, reader{replica: replica})
	}
}

func (r *reader) lacks(commit uint64) bool { return r.told < commit && !r.behind }

// due reports whether there is a notice to send.
func (n *notices) due(g *Group) bool {
	applied := g.head.applied.Index
	return len(n.readers) > 0 && g.leading && applied == g.log.last && len(g.proposals.entries) == 0 &&
		slices.ContainsFunc(n.readers, func(r reader) bool { return r.lacks(applied) })
}

// send sends the notices that are due. The applied entries must be visible in this replica's store; see limitCommit.
func (n *notices) send(g *Group, t *Turn) {
	if !n.due(g) {
		return
	}
	applied := g.head.applied
	for i := range n.readers {
		r := &n.readers[i]
		if !r.lacks(applied.Index) {
			continue
		}
		to, known := g.node(r.replica)
		r.behind = !known || !g.wasSentAll(r.replica)
		if r.behind {
			continue // it would reject the append
		}
		r.told = applied.Index
		m := newMessage()
		m.kind, m.from, m.to, m.term = pb.MsgApp, g.replica, r.replica, g.term
		m.index, m.logTerm, m.commit = applied.Index, applied.Term, applied.Index
		t.scratch = appendMessage(t.scratch[:0], &m.Message, g.extensionOf(t.Now, &m.Message))
		t.Out.Raft(to, g.cfg.Tablet, false, t.scratch)
	}
}

// wasSentAll reports whether this leader has sent its whole log to a follower.
func (g *Group) wasSentAll(replica uint64) (all bool) {
	g.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr progress) {
		if id == replica {
			all = pr.State == tracker.StateReplicate && pr.Next > g.log.last
		}
	})
	return all
}
