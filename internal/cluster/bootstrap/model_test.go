package bootstrap

import (
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

var runs = flag.Int("runs", 40, "how many seeds each model test tries")

// model is a group of machines that start nodes with one list. Messages, processes and disks are lost at random. A node
// joins a cluster as soon as it is connected to a member of it.
type model struct {
	rng   *rand.Rand
	now   time.Duration
	nodes []*machine
	wires map[[2]int]bool // connections that are up, the lower number first
	cut   map[[2]int]bool
	mail  []mail
	loss  float64
	// clusters holds the creators of all clusters that were ever on a disk, by the creator's list.
	clusters map[string][]ident.NodeID
	log      []string
}

// machine is a position in the list. Its disk outlives its processes.
type machine struct {
	index  int
	addr   string
	list   []string
	init   bool
	id     ident.NodeID
	disks  uint64
	boot   uint64
	vote   Vote
	member ident.NodeID // the creator of the cluster on the disk; zero: none

	voter *Voter // nil unless a process runs that is in no cluster
	runs  bool
	disk  time.Duration // when the pending write is complete; 0: none
}

type mail struct {
	at       time.Duration
	from, to int
	boot     [2]uint64 // of both processes; identifies the connection
	state    []byte
}

func newModel(seed uint64, n int) *model {
	m := &model{rng: rand.New(rand.NewPCG(seed, 7)), wires: map[[2]int]bool{}, cut: map[[2]int]bool{}, clusters: map[string][]ident.NodeID{}}
	var list []string
	for i := range n {
		list = append(list, fmt.Sprintf("10.0.0.%d:16379", i+1))
	}
	for i := range n {
		c := &machine{index: i, addr: list[i], list: list, init: i == 0 || m.rng.IntN(4) > 0}
		c.format()
		m.nodes = append(m.nodes, c)
	}
	return m
}

// format gives a machine an empty disk, and thereby a new identity.
func (c *machine) format() {
	c.disks++
	binary.BigEndian.PutUint64(c.id[:], uint64(c.index+1)*0x9e3779b97f4a7c15+c.disks)
	c.boot, c.vote, c.member = 0, Vote{}, ident.NodeID{}
}

func (m *model) tell(format string, args ...any) {
	m.log = append(m.log, fmt.Sprintf("%8v  ", m.now)+fmt.Sprintf(format, args...))
}

func (m *model) start(c *machine) {
	c.runs, c.disk = true, 0
	c.boot++
	m.tell("%d starts as %s, boot %d, vote %v, member of %v", c.index, c.id.Short(), c.boot, c.vote, c.member)
	if c.member.IsZero() {
		c.voter = New(Config{Self: c.id, Boot: c.boot, List: c.list, Own: c.addr, Creates: c.init, Vote: c.vote})
	}
}

// stop ends the process. Its last write may have reached the disk.
func (m *model) stop(c *machine) {
	if c.disk > 0 && m.rng.IntN(2) == 0 {
		m.wrote(c)
	}
	m.tell("%d stops", c.index)
	c.runs, c.voter, c.disk = false, nil, 0
	for _, o := range m.nodes {
		m.hangUp(c, o)
	}
}

func (m *model) hangUp(a, b *machine) {
	if k := pair(a, b); m.wires[k] {
		delete(m.wires, k)
		for _, side := range [2][2]*machine{{a, b}, {b, a}} {
			if side[0].voter != nil {
				side[0].voter.Disconnected(side[1].id)
			}
		}
	}
}

func pair(a, b *machine) [2]int { return [2]int{min(a.index, b.index), max(a.index, b.index)} }

// wrote completes the pending write of a voter.
func (m *model) wrote(c *machine) {
	if c.voter.Create() {
		c.member = c.id
		key := fmt.Sprint(c.list)
		m.clusters[key] = append(m.clusters[key], c.id)
		m.tell("%d HAS CREATED a cluster", c.index)
		return
	}
	c.vote = c.voter.Store()
	m.tell("%d has voted for %s %d.%d", c.index, c.vote.Node.Short(), c.vote.Boot, c.vote.Attempt)
}

// step advances the time by 10 ms.
func (m *model) step() {
	m.now += 10 * time.Millisecond
	for i, a := range m.nodes {
		for _, b := range m.nodes[i+1:] {
			m.meet(a, b)
		}
	}
	mails := m.mail
	m.mail = nil
	for _, x := range mails {
		if x.at > m.now {
			m.mail = append(m.mail, x)
			continue
		}
		from, to := m.nodes[x.from], m.nodes[x.to]
		if to.voter != nil && m.wires[pair(from, to)] && x.boot == [2]uint64{from.boot, to.boot} {
			s, err := DecodeState(x.state)
			if err != nil {
				panic(err)
			}
			to.voter.Hear(s.Ballot.Node, s)
		}
	}
	for _, c := range m.nodes {
		m.think(c)
	}
}

// meet connects or disconnects two machines. If one is in a cluster, the other may join it.
func (m *model) meet(a, b *machine) {
	switch k := pair(a, b); {
	case m.cut[k]:
		if m.rng.IntN(30) == 0 { // a broken connection is detected late
			m.hangUp(a, b)
		}
	case !a.runs || !b.runs:
	case !m.wires[k]:
		if m.rng.IntN(10) == 0 {
			m.wires[k] = true
			for _, side := range [2][2]*machine{{a, b}, {b, a}} {
				if side[0].voter != nil {
					side[0].voter.Connected(side[1].id, !side[1].member.IsZero())
				}
			}
		}
	case a.member.IsZero() != b.member.IsZero() && m.rng.IntN(50) == 0:
		if a.member.IsZero() {
			a, b = b, a
		}
		if b.disk > 0 && b.voter.Create() {
			return // it can only become a member of its own cluster
		}
		b.member, b.voter, b.disk = a.member, nil, 0
		m.tell("%d joins %d", b.index, a.index)
	}
}

func (m *model) think(c *machine) {
	v := c.voter
	if v == nil {
		return
	}
	if c.disk > 0 {
		if m.now < c.disk {
			return
		}
		c.disk = 0
		m.wrote(c)
		if v.Create() {
			c.voter = nil
			return
		}
		v.Stored()
	}
	v.Step(m.now)
	if v.Create() || v.Store() != (Vote{}) {
		c.disk = m.now + time.Duration(1+m.rng.IntN(200))*time.Millisecond*time.Duration(1+m.rng.IntN(6)/5*20)
		if v.Create() {
			return
		}
	}
	if s := v.Say(m.now); s != nil {
		for _, o := range m.nodes {
			if o != c && m.wires[pair(c, o)] && m.rng.Float64() >= m.loss {
				m.mail = append(m.mail, mail{m.now + time.Duration(m.rng.IntN(300))*time.Millisecond, c.index, o.index, [2]uint64{c.boot, o.boot}, s.Append(nil)})
			}
		}
	}
}

// trouble makes a random fault happen. lost reports whether a machine may lose its disk now.
func (m *model) trouble(lost func(*machine) bool) {
	c, o := m.nodes[m.rng.IntN(len(m.nodes))], m.nodes[m.rng.IntN(len(m.nodes))]
	switch m.rng.IntN(6) {
	case 0, 1:
		if !c.runs {
			m.start(c)
		}
	case 2:
		if c.runs {
			m.stop(c)
		}
	case 3:
		if c != o {
			m.cut[pair(c, o)] = !m.cut[pair(c, o)]
		}
	case 4:
		if lost(c) {
			if c.runs {
				m.stop(c)
			}
			m.tell("%d loses its disk", c.index)
			c.format()
		}
	case 5:
		m.loss = float64(m.rng.IntN(3)) * 0.3
	}
}

// heal starts all nodes, repairs the network, and reports whether all nodes soon are in one cluster.
func (m *model) heal() bool {
	clear(m.cut)
	m.loss = 0
	for _, c := range m.nodes {
		if !c.runs {
			m.start(c)
		}
	}
	for range 6000 {
		m.step()
		if !slices.ContainsFunc(m.nodes, func(c *machine) bool { return c.member.IsZero() || c.member != m.nodes[0].member }) {
			return true
		}
	}
	return false
}

func (m *model) fail(t *testing.T, seed uint64, format string, args ...any) {
	t.Helper()
	for _, c := range m.nodes {
		if c.voter != nil {
			m.tell("%d waits: %s", c.index, c.voter.Waiting())
		}
	}
	tail := m.log[max(0, len(m.log)-60):]
	t.Fatalf("seed %d: %s\n%s", seed, fmt.Sprintf(format, args...), slices.Collect(slices.Values(tail)))
}

// Two clusters are two databases: clients write to one and read from the other. With any loss of processes and
// messages, nodes that keep their disks create one cluster, and in the end all of them are members.
func TestOneCluster(t *testing.T) {
	for seed := range uint64(5 * *runs) {
		m := newModel(seed, 1+int(seed%5))
		for range 80 {
			for range m.rng.IntN(20) {
				m.step()
			}
			m.trouble(func(*machine) bool { return false })
		}
		if !m.heal() {
			m.fail(t, seed, "not all nodes are in one cluster")
		}
		for list, created := range m.clusters {
			if len(created) != 1 {
				m.fail(t, seed, "%d clusters of %s", len(created), list)
			}
		}
	}
}

// A node that lost its disk starts with the same command line. Once all nodes have joined, there is never a second
// cluster while one of them keeps its disk.
func TestLostDisks(t *testing.T) {
	for seed := range uint64(*runs) {
		m := newModel(seed, 3+int(seed%3))
		if !m.heal() {
			m.fail(t, seed, "not all nodes are in one cluster")
		}
		for range 300 {
			for range m.rng.IntN(40) {
				m.step()
			}
			m.trouble(func(c *machine) bool {
				without := 0
				for _, o := range m.nodes {
					if o == c || o.member.IsZero() {
						without++
					}
				}
				return without < len(m.nodes)
			})
		}
		if !m.heal() {
			m.fail(t, seed, "not all nodes are in one cluster again")
		}
		for list, created := range m.clusters {
			if len(created) != 1 {
				m.fail(t, seed, "%d clusters of %s", len(created), list)
			}
		}
	}
}

// A disk may be lost while the cluster is being created if it held neither a vote nor a cluster, even if others have
// voted for its node.
func TestLostDisksAtTheBeginning(t *testing.T) {
	for seed := range uint64(3 * *runs) {
		m := newModel(seed, 2+int(seed%4))
		for range 80 {
			for range m.rng.IntN(20) {
				m.step()
			}
			m.trouble(func(c *machine) bool { return c.disk == 0 && c.vote == (Vote{}) && c.member.IsZero() })
		}
		for list, created := range m.clusters {
			if len(created) > 1 {
				m.fail(t, seed, "%d clusters of %s", len(created), list)
			}
		}
	}
}

// If the lists differ by mistake, a node never votes for a cluster of nodes outside its own list. Each list has at most
// one cluster, and a node with a different list reports the difference.
func TestDifferentLists(t *testing.T) {
	for seed := range uint64(3 * *runs) {
		m := newModel(seed, 3+int(seed%3))
		short := m.nodes[0].list[1:]
		for _, c := range m.nodes[1:] {
			if m.rng.IntN(2) == 0 {
				c.list = short
			}
		}
		for range 80 {
			for range m.rng.IntN(20) {
				m.step()
			}
			m.trouble(func(*machine) bool { return false })
		}
		for list, created := range m.clusters {
			if len(created) > 1 {
				m.fail(t, seed, "%d clusters of %s", len(created), list)
			}
		}
	}
}
