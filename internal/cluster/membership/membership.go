package membership

import (
	"cmp"
	"crypto/ed25519"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/quorddb/quord/internal/base/eventlog"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/jointoken"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Config configures this node as a member.
type Config struct {
	Key       ed25519.PublicKey
	Boot      uint64 // see Process
	Addresses registry.Addresses
	Zone      string
	Weight    float64
	Tokens    int // number of ring tokens for a Weight of 1
	Ring      ring.Config
	// CommandMemory is that of registry.Joiner. The registry learns it once its format has the field.
	CommandMemory uint32
	// Knows is the newest format that the node knows. Default: that of this version. Simulations set it for a node of an older version.
	Knows uint32
	// Seed initialises the random choices.
	Seed uint64
	// Join holds the peer addresses of other nodes to contact.
	Join []string
	// Seeded is true if the node has such addresses. A node with a damaged registry then fetches it from another node.
	// Without them, it does not start.
	Seeded bool
	// AsksForToken is true if a node that is no member has to prove a join token, and so has a cluster that this node
	// joins.
	AsksForToken bool
	// Token is the join token with which this node joins, or the first one of the cluster that it creates. It may be
	// zero.
	Token jointoken.Token
	// Bootstrap lets a node that is in no cluster take part in creating one. It may be nil.
	Bootstrap *Bootstrap
	// Link returns the link to another node. It may be nil.
	Link func(ident.NodeID) links.Link
	// DismissClients is called again and again once a leaving node holds no replicas. It begins to end the work of the node's clients,
	// and returns true when that has ended. It must not wait, and may be nil.
	DismissClients func() bool
}

// Joiner describes this node for its admission, without tokens.
func (cfg *Config) Joiner() registry.Joiner {
	return registry.Joiner{
		ID: ident.NodeOf(cfg.Key), Key: cfg.Key, Addresses: cfg.Addresses, Zone: cfg.Zone, Weight: cfg.Weight,
		Boot: cfg.Boot, Format: cmp.Or(cfg.Knows, registry.Format),
	}
}

// Membership is this node as a member of its cluster.
type Membership struct {
	*View // of this moment

	cfg    Config
	store  kv.Reader
	now    time.Duration
	out    *wire.Outbox
	log    *eventlog.Log
	events []Event

	peers map[ident.NodeID]*peer // all connected nodes and all members
	links links.Table
	ring  *ring.Ring // this node's tokens; nil until the registry lists the node

	phase        phase
	started      time.Duration // when this process learned of its cluster
	registryLost bool          // the stored registry is damaged; the node waits for one that lists it
	changes      changes       // of the registry, on behalf of this node
	announcement announcement
	leave        leave
	gossip       gossip
	distance     distance
	bootstrap    bootstrapState
	wrongCluster wrongCluster
	guard        rollbackGuard
	state        state // on disk

	leadsRegistry bool // at the latest Tick

	revived    uint64        // registry revision whose members the ring was last given for its re-creation
	statusAt   time.Duration // time of the next status message
	detectAt   time.Duration // of the next failure detection
	contactsAt time.Duration // of the next update of the ring's tokens and contacts
}

// New loads the membership from the node's store. Messages for other nodes go to out, messages for the operator to log.
func New(cfg Config, store kv.Reader, out *wire.Outbox, log *eventlog.Log, now time.Duration) (*Membership, error) {
	m := &Membership{
		View: newView(ident.NodeOf(cfg.Key), cfg.Boot), cfg: cfg, store: store, out: out, log: log, now: now,
		peers: map[ident.NodeID]*peer{},
	}
	m.links.Measure, out.Links = cfg.Link, &m.links
	m.distance.lastTurn = m.self // so that the nodes do not all send to the same ones
	m.changes.marking, m.guard.versions = map[ident.NodeID]bool{}, map[ident.NodeID]uint64{}
	m.wrongCluster.seeds = map[string]seed{}
	var err error
	if m.state, err = loadState(store, m.self); err == nil {
		m.guard.accounts, err = loadAccounts(store)
	}
	if err != nil {
		return nil, err
	}
	out.SyncedWrites = m.state.sequence
	reg, err := registry.Load(store)
	switch {
	case cfg.Seeded && m.state.Admitted && errors.Is(err, kv.ErrCorrupt):
		log.Warn("the stored registry is damaged: fetching it from another node", "error", err)
		m.registryLost = true
		return m, nil
	case cfg.Seeded && errors.Is(err, kv.ErrCorrupt):
		return nil, fmt.Errorf("%w; nor can others be asked, for its store does not say that this node ever was a member: replace it by a new node", err)
	case err != nil:
		return nil, err
	case reg != nil && m.wasRemoved(reg):
		return nil, removedFrom(reg.Cluster())
	}
	if m.state.Owner.IsZero() {
		m.state.Owner = m.self
		m.save(m.state.op())
	}
	if reg == nil {
		m.startVoting()
		return m, nil
	}
	m.setRegistry(reg)
	m.startGracePeriods()
	m.enter(false)
	return m, nil
}

// Events yields the events that have not been handled yet, in order, and removes them. Handling one may add others.
func (m *Membership) Events() iter.Seq[Event] {
	return func(yield func(Event) bool) {
		for len(m.events) > 0 {
			e := m.events[0]
			m.events = m.events[1:]
			if !yield(e) {
				return
			}
		}
	}
}

func (m *Membership) emit(e Event) { m.events = append(m.events, e) }

// fail makes the process stop.
func (m *Membership) fail(err error) { m.emit(Stopped{err}) }

// At sets the time of the events that follow, on a monotonic clock.
func (m *Membership) At(now time.Duration) { m.now = now }

const (
	statusEvery   = time.Second            // the heartbeat interval
	statusDelay   = 50 * time.Millisecond  // the longest delay of news
	detectEvery   = 250 * time.Millisecond // the interval of failure detection
	contactsEvery = time.Second
)

// Tick does all periodic work that is due, except for the status message. leadsRegistry is true if this node leads the
// system group. It then marks members up and down for all.
func (m *Membership) Tick(leadsRegistry bool) {
	m.leadsRegistry = leadsRegistry
	m.tickJoin()
	if m.Registry() == nil {
		return
	}
	m.fetchPutOff()
	if m.ring != nil && m.now >= m.ring.Next() {
		m.ring.Tick(m.now)
		m.drainRing()
	}
	if m.now >= m.detectAt {
		m.detectAt = m.NextPeriod(detectEvery)
		m.detectFailures(leadsRegistry)
		m.writeOnceIfIdle()
	}
	if m.now >= m.contactsAt {
		m.contactsAt = m.NextPeriod(contactsEvery)
		m.tickTokens()
		m.updateLongest()
		// Leaders keep sending to the replicas of a removed node for a while. Those frames are dropped.
		m.out.Retain(func(id ident.NodeID) bool { return m.Live(id) || m.IsMember(id) })
	}
}

// LeadsRegistry reports whether this node led the system group at the latest Tick.
func (m *Membership) LeadsRegistry() bool { return m.leadsRegistry }

// NextPeriod returns the next multiple of a period, shifted by an offset that depends on the node. Periodic work thus
// falls on common moments, and an idle node wakes once for all of it. The offsets differ, so the nodes wake at different
// times.
func (m *Membership) NextPeriod(every time.Duration) time.Duration {
	return m.now + every - (m.now+time.Duration(m.cfg.Seed%uint64(time.Second)))%every
}

// Slack is how long periodic work may be delayed so that an idle node wakes less often.
const Slack = 60 * time.Millisecond

// Next returns when Tick or SendStatus should be called, as far as is known now.
func (m *Membership) Next() time.Duration {
	if m.phase != phaseUp || m.gossip.putOff {
		return m.now
	}
	return min(m.ring.Next(), Slack+min(m.statusAt, m.detectAt, m.contactsAt))
}

// Receive handles a message of this package from another node.
func (m *Membership) Receive(from ident.NodeID, message any) {
	member := m.IsMember(from)
	switch message := message.(type) {
	case wire.RegistryRequest:
		if m.Registry() != nil {
			m.answerRequest(from, message.Have)
		}
	case *wire.RegistryChanges:
		if m.Registry() != nil && m.believes(from) {
			m.handleChanges(from, message.Encoded)
		}
	case *wire.Suspicion:
		if member {
			m.handleSuspicion(message.Node)
		}
	case *wire.Registry:
		if m.believes(from) {
			m.handleRegistry(message.Encoded)
		}
	case wire.Bootstrap:
		m.handleBootstrap(from, message.State)
	case wire.Ring:
		if member && m.ring != nil {
			m.ring.Step(m.now, from, message.Message)
			m.drainRing()
		}
	case *wire.NodeStatus:
		if member {
			m.handleStatus(from, message)
		} else {
			m.handleStranger(from, message)
		}
	case *wire.ProcessReport:
		if member {
			m.handleProcessReport(from, message)
		}
	}
}
