package membership

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
)

// A node may have created a new cluster although it belongs to another one: it lost its disk and was started with
// --init, or with a wrong list of addresses. It then serves an empty database to clients that expect the full one. Two
// signs reveal this: members of the other cluster look for an earlier node at this node's address, or --join names
// members of another cluster. Such a node reports that it is not ready. After the first sign, it also refuses its clients' commands on data.

// wrongCluster holds the signs that this node belongs to another cluster.
type wrongCluster struct {
	addressErr error           // why this node's address belongs to another cluster, or nil
	seeds      map[string]seed // by address in --join
}

// seed is the node found at an address in --join, or the cluster of that node if it is another one.
type seed struct {
	node  ident.NodeID
	other ident.ClusterID
}

// OtherClusterError is the reason to refuse a connection between members of two clusters.
type OtherClusterError struct{ Own, Other ident.ClusterID }

// Error names both clusters.
func (e *OtherClusterError) Error() string {
	return fmt.Sprintf("it belongs to cluster %s, this node to cluster %s: rings of two clusters never merge", e.Other, e.Own)
}

// NodeExpected reports that a node has connected to this address because it looks for a certain node there. If it looks
// for another node than this one, in another cluster, this node is not ready until it is restarted.
func (m *Membership) NodeExpected(by ident.NodeID, cluster ident.ClusterID, node ident.NodeID) {
	if m.wrongCluster.addressErr != nil || node.IsZero() || node == m.self || cluster.IsZero() || cluster == m.Cluster() || m.hasRemoved(by) {
		return
	}
	if m.Registry() != nil && m.Registry().RecoveredFrom(cluster) {
		return // a node that a recovery left behind still uses old addresses
	}
	if v := m.bootstrap.voter; v != nil {
		v.Exists()
	}
	if m.Registry() == nil {
		return // this node may be about to join that cluster
	}
	m.wrongCluster.addressErr = fmt.Errorf("members of cluster %s know this node's address as that of their node %s, but this node is in cluster %s: "+
		"it has probably lost its disk and made a new cluster. Stop it, move its data directory away, and start it with --join and the peer "+
		"addresses of that cluster's members. If it is to stay in its own cluster, run `quord remove %s` at a member of the other "+
		"one, and start this node again", cluster, node, m.Cluster(), node)
	m.log.Error("this node is not ready, and refuses commands on data: its address belongs to another cluster", "told_by", by, "because", m.wrongCluster.addressErr)
	m.emit(AddressTaken{m.wrongCluster.addressErr})
}

// JoinResult reports the result of a connection to an address in --join: the node that was found there, which may be
// this one, or an error.
func (m *Membership) JoinResult(addr string, node ident.NodeID, err error) {
	var other *OtherClusterError
	switch was := m.wrongCluster.seeds[addr]; {
	case err == nil:
		m.wrongCluster.seeds[addr] = seed{node: node}
	case errors.As(err, &other):
		m.wrongCluster.seeds[addr] = seed{other: other.Other}
		if was.other != other.Other {
			m.log.Warn("--join names a member of another cluster", "address", addr, "its_cluster", other.Other, "own_cluster", other.Own)
		}
	}
}

// JoinRefused reports whether the node at an address in --join has refused this node's join token.
func (m *Membership) JoinRefused(addr string, refused bool) {
	if v := m.bootstrap.voter; v != nil {
		v.Refused(addr, refused)
	}
}

// WrongCluster returns why this node is probably in the wrong cluster, or nil. If more addresses in --join belong to
// members of this cluster than to strangers, the strangers are in the wrong cluster and not this node.
func (m *Membership) WrongCluster() error {
	if m.Registry() == nil || m.wrongCluster.addressErr != nil {
		return m.wrongCluster.addressErr
	}
	var strangers []string
	var other ident.ClusterID
	own := 0
	for _, addr := range m.cfg.Join {
		switch at := m.wrongCluster.seeds[addr]; {
		case !at.other.IsZero() && at.other != m.Cluster():
			strangers, other = append(strangers, addr), at.other
		case m.IsMember(at.node) || m.hasMemberAt(addr):
			own++
		}
	}
	if len(strangers) == 0 || own > len(strangers) {
		return nil
	}
	return fmt.Errorf("--join names members of cluster %s (%s), but this node is in cluster %s. To join that cluster, stop this node "+
		"and start it with a new data directory; to stay in its own, start it without those addresses",
		other, strings.Join(strangers, ", "), m.Cluster())
}

func (m *Membership) hasMemberAt(addr string) bool {
	return slices.ContainsFunc(m.Registry().Members(), func(o registry.Member) bool { return o.Addresses.Peer == addr })
}

// refuseForeign returns the reason to refuse a node of another cluster.
func (m *Membership) refuseForeign(id ident.NodeID, cluster ident.ClusterID) error {
	own, recovered := m.Cluster(), m.Registry().RecoveredFrom(cluster)
	switch {
	case recovered && m.IsMember(id):
		return fmt.Errorf("node %s still belongs to cluster %s, from which this cluster, %s, was recovered: that was interrupted. Stop the nodes, and run `quord recover` again with all their directories", id, cluster, own)
	case recovered:
		return fmt.Errorf("node %s belongs to cluster %s, which lost its majority; this cluster, %s, was recovered from it without that node, so what the node holds does not count any more. Keep its directory until nothing is missed, and start it with a new one, as a new node", id, cluster, own)
	case m.IsMember(id):
		return fmt.Errorf("node %s, once a member of this cluster, %s, belongs to cluster %s now, which was recovered from this one after the loss of a majority. If this node is not part of that, stop it: its data does not count any more, and it can join with a new directory, as a new node", id, own, cluster)
	}
	return &OtherClusterError{Own: own, Other: cluster}
}
