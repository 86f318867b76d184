package membership

import (
	"cmp"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/bootstrap"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// Bootstrap configures how a node takes part in creating a cluster.
type Bootstrap struct {
	// List holds the peer addresses of all nodes that start together, as they were given. Own is this node's entry; ""
	// means Addresses.Peer. It may differ from that address, since a name in the list is an IP address there.
	List []string
	Own  string
	// Creates is true if this node may create the cluster. Otherwise it only votes.
	Creates bool
	// Cluster, Settings and Parameters are those of the cluster that this node would create.
	Cluster    ident.ClusterID
	Settings   registry.Settings
	Parameters map[string]string
}

// Init returns the command that creates the cluster.
func (b *Bootstrap) Init() registry.Init {
	return registry.Init{Cluster: b.Cluster, Settings: b.Settings, Parameters: b.Parameters}
}

// bootstrapState is this node's part in the creation of a cluster.
type bootstrapState struct {
	voter    *bootstrap.Voter // nil if the node is in a cluster or takes no part
	writing  bool             // a vote or the new cluster is being persisted
	logged   string           // the reason for having no cluster that was last logged
	loggedAt time.Duration
	since    time.Duration // when the node became a voter
}

// logAgain is the interval at which the same reason for having no cluster is logged again.
const logAgain = 30 * time.Second

// startVoting makes a node that is in no cluster a voter.
func (m *Membership) startVoting() {
	b := m.cfg.Bootstrap
	if b == nil {
		return
	}
	m.bootstrap.since = m.now
	m.bootstrap.voter = bootstrap.New(bootstrap.Config{
		Self: m.self, Boot: m.cfg.Boot, List: b.List, Own: cmp.Or(b.Own, m.cfg.Addresses.Peer), Creates: b.Creates, Vote: m.state.Vote,
	})
}

// creates reports whether the node has the votes to create the cluster. It then joins no other cluster.
func (b *bootstrapState) creates() bool { return b.voter != nil && b.voter.Create() }

// handleBootstrap handles another node's state in the creation of a cluster.
func (m *Membership) handleBootstrap(from ident.NodeID, s *bootstrap.State) {
	if v := m.bootstrap.voter; v != nil {
		v.Hear(from, s)
		m.stepBootstrap()
	}
}

// stepBootstrap makes the next decision. Other nodes are told of a vote, or of a new cluster, after the fsync.
func (m *Membership) stepBootstrap() {
	b := &m.bootstrap
	v := b.voter
	v.Step(m.now)
	switch vote := v.Store(); {
	case b.writing:
	case v.Create():
		b.writing = true
		m.emit(CreateCluster{})
	case vote != bootstrap.Vote{}:
		b.writing = true
		m.state.Vote = vote
		m.saveSynced(func() {
			b.writing = false
			v.Stored()
		})
	}
}

// tickBootstrap takes the next step towards a new cluster.
func (m *Membership) tickBootstrap() {
	b := &m.bootstrap
	if b.voter == nil {
		return
	}
	m.stepBootstrap()
	if s := b.voter.Say(m.now); s != nil {
		for _, id := range m.connected() {
			m.out.Add(id, false, wire.Bootstrap{State: s})
		}
	}
	why := b.voter.Waiting()
	if m.now > b.since+time.Second && (why != b.logged || m.now > b.loggedAt+logAgain) {
		b.logged, b.loggedAt = why, m.now
		m.log.Info("this node is in no cluster yet", "because", why)
	}
}

// Created reports that the cluster of CreateCluster is on disk.
func (m *Membership) Created() {
	m.bootstrap = bootstrapState{}
	reg, err := registry.Load(m.store)
	if err != nil {
		m.fail(fmt.Errorf("open the new cluster: %w", err))
		return
	}
	m.setRegistry(reg)
	m.enter(false)
	s := reg.Settings()
	m.log.Info("created a new cluster, with the votes of all nodes of --join", "cluster", reg.Cluster(),
		"replicas", s.Replicas, "tablets", s.Tablets)
}

// NewRegistry returns the registry of a new cluster, whose only member is the node of this configuration. It sets
// init.First. wall is the time in milliseconds since 1970.
func (cfg *Config) NewRegistry(init registry.Init, wall int64) (*registry.Registry, error) {
	reg := &registry.Registry{}
	init.First = cfg.Joiner()
	var err error
	init.First.Tokens, _, err = reg.Choose(cfg.Key, cfg.Zone, cfg.Tokens, cfg.Weight)
	if err != nil {
		return nil, fmt.Errorf("choose tokens: %w", err)
	}
	if !cfg.Token.IsZero() {
		v := cfg.Token.Verifier()
		init.JoinToken = &v
	}
	res := reg.Apply(registry.Command{Init: &init}, wall)
	if err := res.Err(); err != nil {
		return nil, fmt.Errorf("make a cluster: %w", err)
	}
	return reg, nil
}
