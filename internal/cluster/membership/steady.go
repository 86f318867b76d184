package membership

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// Each loss of a leader stops its tablets until an election. So a node that comes and goes has to stay for a while before it leads again.
const (
	// firstProbation is that time after the second loss. It doubles with each further one, up to lastProbation.
	firstProbation, lastProbation = 10 * time.Second, time.Minute
	// forgiveAfter is the length of a connection after which the earlier losses count no more.
	forgiveAfter = 10 * time.Minute
)

// noteLoss counts the end of a connection. It precedes the change of since.
func (p *peer) noteLoss(now time.Duration) {
	if now >= p.since+forgiveAfter {
		p.losses = 0
	}
	p.losses++
}

// OnProbation reports whether a node was lost several times, and has not been connected for long since.
func (m *Membership) OnProbation(id ident.NodeID) bool {
	p := m.peers[id]
	return p != nil && p.losses > 1 && m.now < p.since+min(firstProbation<<min(p.losses-2, 8), lastProbation)
}
