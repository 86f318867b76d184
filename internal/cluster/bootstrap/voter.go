package bootstrap

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

const (
	// sayEvery is how often a node repeats its state: a message may be lost.
	sayEvery = 500 * time.Millisecond
	// askFor is how long a candidate waits for the votes before it gives its ballot up.
	askFor = 2 * time.Second
	// pauseAfter is how long the first node of the list waits before it asks again. Each later node waits that much
	// longer, so that candidates that are not connected to each other do not ask in step for ever.
	pauseAfter = 300 * time.Millisecond
)

// Ballot names one attempt to create the cluster. The zero value is none.
type Ballot struct {
	Node ident.NodeID
	// Boot identifies the process; it grows with each start of the node.
	Boot uint64
	// Attempt counts the ballots of that process, from 1.
	Attempt uint64
}

// before reports whether b is an earlier ballot of the same node than other.
func (b Ballot) before(other Ballot) bool {
	return b.Node == other.Node && (b.Boot < other.Boot || b.Boot == other.Boot && b.Attempt < other.Attempt)
}

// Vote is a Ballot as the voter's disk holds it, with the peer address of its candidate. The zero value is none.
type Vote struct {
	Ballot
	Addr string
}

// State is the message that a node sends while it is in no cluster.
type State struct {
	// List is the list of peer addresses in ascending order, and Seat the index of the sender's own.
	List []string
	Seat int
	// Ballot is the sender's present ballot; its earlier ones are dead.
	Ballot Ballot
	// Asks: the sender asks for votes for Ballot.
	Asks bool
	// Able: the sender may create the cluster and is connected to all other nodes of the list, which could vote for it.
	Able bool
	// Vote is the ballot that has the sender's vote.
	Vote Ballot
}

// Config configures a Voter.
type Config struct {
	Self ident.NodeID
	// Boot identifies this process; it is higher than the boots of all earlier processes.
	Boot uint64
	// List holds the peer addresses of all nodes that start together. Own is this node's address, which must be in the
	// list.
	List []string
	Own  string
	// Creates says that this node may create the cluster. Otherwise it only votes.
	Creates bool
	// Vote is the vote that the node's disk holds.
	Vote Vote
}

// Voter is the state of one node until it is in its first cluster.
type Voter struct {
	cfg  Config
	list []string
	seat int

	ballot  Ballot
	asks    bool
	since   time.Duration // when it began to ask
	askAt   time.Duration // the earliest time at which it asks again
	vote    Vote          // on disk, and not known to be dead
	storing Vote          // a vote that is being written to disk
	exists  bool          // a cluster exists, though none of its members may be connected
	closed  []string      // addresses of nodes that refuse this node's join token
	creates bool          // it has all votes and must create the cluster: the decision is final

	peers map[ident.NodeID]*peer

	said  State
	sayAt time.Duration
}

// peer is a connected node.
type peer struct {
	state     *State // the last one received; nil: none yet
	inCluster bool
}

// New returns a Voter.
func New(cfg Config) *Voter {
	v := &Voter{
		cfg: cfg, list: slices.Compact(slices.Sorted(slices.Values(cfg.List))), vote: cfg.Vote,
		ballot: Ballot{Node: cfg.Self, Boot: cfg.Boot, Attempt: 1},
		peers:  map[ident.NodeID]*peer{},
	}
	v.seat = slices.Index(v.list, cfg.Own)
	return v
}

// Connected reports a new connection to a node, and whether that node is in a cluster.
func (v *Voter) Connected(id ident.NodeID, inCluster bool) {
	v.peers[id] = &peer{inCluster: inCluster}
	v.sayAt = 0
}

// Disconnected reports the end of the connection to a node.
func (v *Voter) Disconnected(id ident.NodeID) { delete(v.peers, id) }

// Exists reports that members of a cluster look for an earlier node at this node's address. From then on this node
// never asks or votes.
func (v *Voter) Exists() { v.exists = true }

// Refused reports whether the node at an address has refused this node's join token at the latest attempt. That node may
// be a member of a cluster.
func (v *Voter) Refused(addr string, refused bool) {
	v.closed = slices.DeleteFunc(v.closed, func(a string) bool { return a == addr })
	if refused {
		v.closed = append(v.closed, addr)
	}
}

// Hear handles the state of a connected node.
func (v *Voter) Hear(from ident.NodeID, s *State) {
	p := v.peers[from]
	if p == nil || s.Ballot.Node != from || p.state != nil && s.Ballot.before(p.state.Ballot) {
		return // disconnected, forged, or older than a state received before
	}
	p.state, p.inCluster = s, false
	if v.vote.before(s.Ballot) {
		v.vote = Vote{} // the disk may keep it: after a restart that ballot is still dead
	}
}

// counts reports whether a node is in no cluster, has the same list, and has a seat other than this node's.
func (v *Voter) counts(p *peer) bool {
	s := p.state
	return s != nil && !p.inCluster && s.Seat != v.seat && s.Seat < len(v.list) && slices.Equal(s.List, v.list)
}

// lacking returns the addresses of the other seats that have no connected node which ok accepts.
func (v *Voter) lacking(ok func(*State) bool) (addrs []string) {
	taken := map[int]bool{v.seat: true}
	for _, p := range v.peers {
		if v.counts(p) && ok(p.state) {
			taken[p.state.Seat] = true
		}
	}
	for seat, addr := range v.list {
		if !taken[seat] {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// able reports whether this node may ask for votes: all nodes of the list are up, in no cluster, and free to vote for it.
func (v *Voter) able() bool {
	return v.cfg.Creates && v.free() && v.lacking(func(s *State) bool { return s.Vote == Ballot{} || s.Vote.Node == v.cfg.Self }) == nil
}

// free reports whether this node may vote, for itself or for another one.
func (v *Voter) free() bool {
	if v.exists || len(v.closed) > 0 || v.vote.Ballot != (Ballot{}) || v.storing.Ballot != (Ballot{}) {
		return false
	}
	for _, p := range v.peers {
		if p.inCluster {
			return false
		}
	}
	return true
}

// first returns the state of the connected node with the lowest seat that ok accepts; nil if there is none.
func (v *Voter) first(ok func(*State) bool) *State {
	var best *State
	for _, p := range v.peers {
		s := p.state
		if v.counts(p) && ok(s) && (best == nil || s.Seat < best.Seat || s.Seat == best.Seat && s.Ballot.Node.Compare(best.Ballot.Node) < 0) {
			best = s
		}
	}
	return best
}

// Step makes the next decision: to ask, to give up, to vote, or to create the cluster.
func (v *Voter) Step(now time.Duration) {
	if v.creates {
		return
	}
	able := v.able()
	earlier := v.first(func(s *State) bool { return s.Able || s.Asks })
	gives := earlier != nil && earlier.Seat < v.seat
	switch {
	case v.asks && able && v.lacking(func(s *State) bool { return s.Vote == v.ballot }) == nil:
		v.creates = true
		return
	case v.asks && (!able || gives && earlier.Asks || now >= v.since+askFor):
		v.asks = false
		v.ballot.Attempt++
		v.askAt = now + pauseAfter*time.Duration(v.seat+1)
	case !v.asks && able && !gives && now >= v.askAt:
		v.asks, v.since = true, now
	}
	if !v.asks && v.free() {
		if c := v.first(func(s *State) bool { return s.Asks }); c != nil {
			v.storing = Vote{c.Ballot, v.list[c.Seat]}
		}
	}
}

// Store returns a vote that the caller must write to disk before it calls Stored; the zero value means that there is
// none.
func (v *Voter) Store() Vote { return v.storing }

// Stored reports that the vote is on disk.
func (v *Voter) Stored() { v.vote, v.storing = v.storing, Vote{} }

// Create reports whether this node must create the cluster. Once true, it stays true.
func (v *Voter) Create() bool { return v.creates }

// Say returns the state to send to all connected nodes; nil if nothing has changed and no repetition is due.
func (v *Voter) Say(now time.Duration) *State {
	s := State{
		List: v.list, Seat: v.seat, Ballot: v.ballot, Asks: v.asks, Able: v.able(), Vote: v.vote.Ballot,
	}
	if now < v.sayAt && s.equal(&v.said) {
		return nil
	}
	v.said, v.sayAt = s, now+sayEvery
	return &s
}

func (s *State) equal(o *State) bool {
	return s.Ballot == o.Ballot && s.Asks == o.Asks && s.Able == o.Able && s.Vote == o.Vote
}

// Waiting explains why there is no cluster yet, and what to do about it if waiting does not help.
func (v *Voter) Waiting() string {
	for _, id := range slices.SortedFunc(maps.Keys(v.peers), ident.NodeID.Compare) {
		switch p := v.peers[id]; {
		case p.inCluster:
			return "a member of the cluster is connected, and is asked for the others"
		case p.state != nil && !slices.Equal(p.state.List, v.list):
			return fmt.Sprintf("node %s was started with another list: --join %s there, %s here. Nodes that are to make a cluster "+
				"together need the same one", id.Short(), strings.Join(p.state.List, ","), strings.Join(v.list, ","))
		}
	}
	if v.exists {
		return "members of a cluster look for an earlier node at this node's address: the cluster exists, so no new one is created. " +
			"Give --join the peer address of one of its members, or run `quord remove` there for the earlier node and start this one again"
	}
	if len(v.closed) > 0 {
		return fmt.Sprintf("the node at %s does not accept this node's join token. It may be a member of a cluster, so no new one is created. "+
			"Start this node with a token of that cluster (`quord token new`), or all nodes with the same token", v.closed[0])
	}
	if c := v.vote; c.Ballot != (Ballot{}) && v.peers[c.Node] == nil {
		return fmt.Sprintf("node %s at %s was about to create the cluster, with the vote of this node, and has not been seen since. "+
			"It may have done so: start it again. Only when its disk is lost for good, start this node with a new data directory",
			c.Node.Short(), c.Addr)
	}
	if absent := v.lacking(func(*State) bool { return true }); absent != nil {
		return fmt.Sprintf("%d of the %d nodes of --join are up, and none of them has a cluster. A new one is created only when all are up, "+
			"because an absent node may have one: start %s, or give all nodes a --join without the nodes that never had data",
			len(v.list)-len(absent), len(v.list), strings.Join(absent, ", "))
	}
	return "all nodes of --join are up, and none of them has a cluster. One that was started with --init is to create it"
}
