package membership

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/upgrade"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A node must run as one process that has everything it ever persisted, because its replicas have promised votes and
// entries to others. Three faults break this: a clone of the data directory that runs at the same time, an older copy
// that was restored, and a disk that loses writes after an fsync. The other members detect them.
//
// Every frame starts with the number of synced writes on its sender's disk. So a leader that counts an acknowledgement
// also knows that number. Each member keeps an account of every node's processes (account.go), persists it, and gossips
// it: all accounts when two nodes connect, accounts with a new process in the next status message, and a few others
// with each status message. So all members reach the same verdict, even if only one of them was connected to a process.
// In a large cluster the accounts travel between close members (distant.go).
//
// Members refuse an outdated process and send it their account. The process checks the account against its own exact
// count, and exits if writes are missing. It marks its directory as outdated first, and never starts from it again.

// rollbackGuard holds the known processes of all nodes.
type rollbackGuard struct {
	accounts map[ident.NodeID]account // accounts of the members
	mergedAt time.Duration            // when the counts in frames were last merged into accounts
	unmerged []ident.NodeID           // the nodes that may have reported more since
	// version counts the changes in accounts, other than mere increases of a count. versions holds, for each node, the
	// version of its last such change.
	version    uint64
	versions   map[ident.NodeID]uint64
	nextGossip int // index of the member whose account is gossiped next
	// acceptedByPeer is true once another node has accepted this process, which may have made promises to it since.
	acceptedByPeer bool
}

// ErrOutdated is wrapped by the error that stops a node whose data directory lacks reported writes, or that another
// process of the same node has replaced.
var ErrOutdated = errors.New("this process must not run")

// rollbackAdvice is shown for a node with an older copy of its directory. If all directories are such copies, they hold
// the only remaining data and must be kept.
const rollbackAdvice = "Where the other nodes are a majority, start it with a new directory, as a new node. " +
	"Where most directories were restored, keep them all: stop all nodes, and `quord recover` makes a cluster of their directories"

func errOutdated(what string) error {
	return fmt.Errorf("%w: its data directory has gone back in time (a restored or cloned copy, or a disk that forgets): %s. %s", ErrOutdated, what, rollbackAdvice)
}

// errMarked stops a node that starts from a directory that was marked as outdated.
var errMarked = errOutdated("it was found to lack writes that this node had reported")

// Process describes this process to other nodes.
func (m *Membership) Process() Process {
	p := Process{Boot: m.cfg.Boot, SyncedAtStart: m.state.syncedAtStart, Synced: m.state.syncedAtStart}
	if m.guard.acceptedByPeer {
		p.Synced = m.out.SyncedWrites
	}
	return p
}

// Hear reports that a frame of a node has arrived, with the number of synced Writes at its start. It returns false if
// the frame has to be dropped, because the node is disconnected or its process outdated.
func (m *Membership) Hear(from ident.NodeID, synced uint64) bool {
	if !m.Live(from) {
		return false
	}
	if p := m.peers[from]; synced > p.process.Synced {
		p.process.Synced = synced
		m.guard.noteReport(from, p)
	}
	return true
}

// noteReport records that the process of a node has to be merged into its account.
func (g *rollbackGuard) noteReport(id ident.NodeID, p *peer) {
	if !p.unmerged {
		p.unmerged, g.unmerged = true, append(g.unmerged, id)
	}
}

// mergeReportsEvery is how often the counts reported by other nodes are persisted, with this node's synced Writes.
// Doing so with every Write would add a tenth to the CPU time of small writes.
const mergeReportsEvery = 10 * time.Millisecond

// mergeReports merges the counts from frames into the accounts, and so into the next Write. A member that loses power
// together with a node whose disk loses its last writes then still knows the higher count, unless those writes are
// younger than mergeReportsEvery.
func (m *Membership) mergeReports() {
	m.guard.mergedAt = m.now
	m.guard.unmerged = slices.DeleteFunc(m.guard.unmerged, func(id ident.NodeID) bool {
		p, live := m.peers[id], m.Live(id)
		if live && !m.IsMember(id) {
			return false // until its admission
		}
		if live {
			m.mergeAccount(id, accountOf(p.process))
		}
		if p != nil {
			p.unmerged = false
		}
		return true
	})
}

// mergeAccount merges an account into the known one of a member.
func (m *Membership) mergeAccount(id ident.NodeID, a account) {
	old := m.guard.accounts[id]
	merged := old.merge(a)
	if merged == old {
		return
	}
	m.guard.accounts[id] = merged
	if merged.latest != old.latest || merged.writer.Boot != old.writer.Boot {
		m.guard.version++
		m.guard.versions[id] = m.guard.version
	}
	m.save(kv.Op{Kind: kv.Set, Key: accountKey(id), Value: merged.append(make([]byte, 0, accountSize))})
}

// forgetAccount deletes the account of a removed member.
func (m *Membership) forgetAccount(id ident.NodeID) {
	if _, known := m.guard.accounts[id]; known {
		delete(m.guard.accounts, id)
		delete(m.guard.versions, id)
		m.save(kv.Op{Kind: kv.Delete, Key: accountKey(id)})
	}
}

// Refusal is the error with which CheckPeer refuses a connection.
type Refusal struct {
	text   string
	detail string
}

// Error returns the reason for people.
func (r *Refusal) Error() string { return r.text }

// Detail returns the encoded account for the refused process, which passes it to RefusedBy. It is "" if the process may
// try again.
func (r *Refusal) Detail() string { return r.detail }

// CheckPeer returns nil if a process of another node may connect. It refuses processes of other clusters, and processes
// that are outdated or replaced. A removed node has to learn of its removal to stop: the refusal tells it, or the
// registry, which it gets where no join token is asked for.
func (m *Membership) CheckPeer(id ident.NodeID, cluster ident.ClusterID, p Process) error {
	if own := m.Cluster(); !own.IsZero() && !cluster.IsZero() && own != cluster {
		return m.refuseForeign(id, cluster)
	}
	if m.hasRemoved(id) && m.AsksForToken() {
		return &Refusal{fmt.Sprintf("node %s was removed from cluster %s for good", id, m.Cluster()), removedDetail}
	}
	if m.isTooOld(id, p) {
		return upgrade.TooOld(id)
	}
	m.mergeReports()
	connected, live := m.Node(id)
	if live && connected.Boot == p.Boot {
		return nil // a second connection of the same process, which may have reported more since it sent p
	}
	a := m.guard.accounts[id]
	found := a.check(p)
	switch {
	case found == outdated:
		return &Refusal{explainOutdated(id, a, p), string(a.append(nil))}
	case found == replaced:
		return &Refusal{fmt.Sprintf("another process of node %s runs with a copy of this data directory, and goes on in place of this one", id), string(a.append(nil))}
	case live:
		// The connected process may have died without closing its connection. The failure detector then ends the
		// connection soon. If the process is alive, it learns of the new one, and either exits or proves that it has
		// written more.
		m.sendAccount(id, id, a.merge(accountOf(p)))
		m.handleSuspicion(id)
		return &Refusal{text: fmt.Sprintf("another process of node %s is connected; this one is admitted when that has ended", id)}
	}
	return nil
}

// explainOutdated explains to people why a process is outdated.
func explainOutdated(id ident.NodeID, a account, p Process) string {
	return fmt.Sprintf("the data directory of node %s has gone back in time (a restored or cloned copy, or a disk that forgets): this process began with %d synced writes, and the node had reported %d. %s",
		id, p.SyncedAtStart, a.reported(), rollbackAdvice)
}

// RefusedBy handles the refusal of this process by another node. detail is the Refusal's Detail.
func (m *Membership) RefusedBy(id ident.NodeID, detail string) {
	if !m.IsMember(id) {
		return // only members are trusted
	}
	if detail == removedDetail {
		m.stopRemoved(m.state.Leaving)
		return
	}
	a, err := decodeAccount([]byte(detail))
	if err != nil {
		m.log.Warn("a refusal could not be read", "from", id, "error", err)
		return
	}
	m.checkSelf(id, a)
}

// checkSelf checks this process against another member's account of this node.
func (m *Membership) checkSelf(from ident.NodeID, a account) {
	me := m.Process()
	if m.guard.acceptedByPeer {
		me.Synced = m.state.sequence // a Write on its way to the disk will be reported
	}
	switch found := a.check(me); {
	case m.out.Closed:
	case found == outdated || a.regressed(me):
		m.log.Warn("another member knows of writes that this process lacks", "member", from, "account", a.String())
		m.markOutdated(a.reported())
	case found == replaced:
		m.fail(fmt.Errorf("%w: another process of the same node runs with a copy of this data directory, and goes on in place of this one. "+
			"Run one process for each node; to have another node, start this one with a new directory", ErrOutdated))
	case a.latest.Boot > me.Boot:
		m.StatusToAllSoon() // the other process lacks writes of this one, and the members have to learn that
	}
}

// markOutdated persists that the data directory is outdated, and then stops the process. It sends nothing any more.
func (m *Membership) markOutdated(reported uint64) {
	m.out.Closed = true
	m.state.OutdatedIn = m.Cluster()
	m.saveSynced(func() {
		m.fail(errOutdated(fmt.Sprintf("it began with %d synced writes, and this node had reported %d", m.state.syncedAtStart, reported)))
	})
}

// handleProcessReport merges an account that another member sent.
func (m *Membership) handleProcessReport(from ident.NodeID, report *wire.ProcessReport) {
	a, err := decodeAccount(report.Account)
	switch {
	case err != nil:
		m.log.Warn("an account of a node's processes could not be read", "from", from, "error", err)
	case report.Node == m.self:
		m.checkSelf(from, a)
	case m.IsMember(report.Node):
		m.mergeAccount(report.Node, a)
		m.recheckPeer(report.Node)
	}
}

// recheckPeer checks the connected process of a node against its updated account. It disconnects an outdated process. A
// replaced process is only told, because it may have written more than the members know.
func (m *Membership) recheckPeer(id ident.NodeID) {
	if !m.Live(id) {
		return
	}
	a, p := m.guard.accounts[id], m.peers[id].process
	found := a.check(p)
	if found == sound {
		return
	}
	m.sendAccount(id, id, a)
	if found == outdated {
		m.log.Warn("a connected process is refused from now on", "node", id, "because", explainOutdated(id, a, p))
		m.PeerDown(id) // although the connection stays: Hear drops its frames
	}
}

// sendAccount sends a node's account to another node.
func (m *Membership) sendAccount(to, of ident.NodeID, a account) {
	m.out.Add(to, false, &wire.ProcessReport{Node: of, Account: a.append(nil)})
}

// accountsPerStatus is how many unchanged accounts go out with each status message, in case a frame was lost.
const accountsPerStatus = 8

// gossipAccounts sends accounts to the close members: those that changed since the last call, and a few others in
// rotation. These pass them on.
func (m *Membership) gossipAccounts(members, near []ident.NodeID) {
	g := &m.guard
	byTurns := make([]ident.NodeID, min(accountsPerStatus, len(members)))
	for i := range byTurns {
		byTurns[i] = members[(g.nextGossip+i)%len(members)]
	}
	g.nextGossip = (g.nextGossip + len(byTurns)) % len(members)
	for _, to := range near {
		p, tell := m.peers[to], byTurns
		if p.accountsSent < g.version {
			tell = members
		}
		for _, of := range tell {
			a, known := g.accounts[of]
			if known && (g.versions[of] > p.accountsSent || slices.Contains(byTurns, of)) {
				m.sendAccount(to, of, a)
			}
		}
		p.accountsSent = g.version
	}
}

// firstWriteAfter is how long after its start an idle process makes a first write.
const firstWriteAfter = 300 * time.Millisecond

// writeOnceIfIdle makes an idle process write once, so that its count proves that it runs. If two clones of a data
// directory are started, the later one is then found outdated, even in an idle cluster.
func (m *Membership) writeOnceIfIdle() {
	if m.guard.acceptedByPeer && m.state.sequence == m.state.syncedAtStart && m.now > m.started+firstWriteAfter {
		m.state.next.sync = true
	}
}
