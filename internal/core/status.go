package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/cluster/upgrade"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/census"
	"github.com/quorddb/quord/internal/serving/clocks"
	"github.com/quorddb/quord/internal/serving/disks"
	"github.com/quorddb/quord/internal/serving/distance"
	"github.com/quorddb/quord/internal/serving/layouts"
	"github.com/quorddb/quord/internal/serving/outage"
	"github.com/quorddb/quord/internal/serving/scrub"
)

// RingInfo describes the nodes in the order of their first tokens on the ring.
func (c *Core) RingInfo() admin.Ring {
	if c.members.Registry() == nil {
		return admin.Ring{Nodes: []admin.Node{}, TabletList: []admin.Tablet{}}
	}
	s := c.members.Registry().Settings()
	out := admin.Ring{Cluster: c.members.Cluster().String(), Replicas: s.Replicas, Tablets: len(c.tablets), Nodes: []admin.Node{}, TabletList: []admin.Tablet{}}
	out.Upgrade, out.NeverEvicts = upgrade.Describe(c.members.Registry(), c.statusOf), !c.limit.keeper.Evicts()
	out.LimitChanges = c.members.Registry().LimitChanges()
	c.updatePlacement()
	members := c.members.Registry().Members()
	first := make(map[ident.NodeID]ring.ID, len(members))
	for i := range members {
		first[members[i].ID] = slices.MinFunc(members[i].RingTokens(), func(a, b ring.Token) int { return a.ID.Compare(b.ID) }).ID
	}
	slices.SortFunc(members, func(a, b registry.Member) int { return first[a.ID].Compare(first[b.ID]) })
	for i := range members {
		m := &members[i]
		n := admin.Node{
			ID: m.ID.String(), Addr: m.Addresses.RESP, ClusterAddr: m.Addresses.Cluster, PeerAddr: m.Addresses.Peer,
			HTTPAddr: m.Addresses.HTTP, Zone: m.Zone, Weight: m.Weight, State: stateOf(c.members, m), Tokens: len(m.Tokens),
		}
		if c.balance.placement != nil {
			n.Share = c.balance.placement.Share(m.ID)
		}
		p := c.statusOf(m.ID)
		n.Leads, n.Holds = int(p.Leads), int(p.Holds)
		n.Version, n.Format = p.Version, int(m.Format)
		out.Nodes = append(out.Nodes, n)
	}
	return out
}

// stateOf returns a member's state for display. A member that the registry marks up but that is disconnected from this
// node is "suspect".
func stateOf(members *membership.Membership, m *registry.Member) string {
	if (m.State == registry.Up || m.State == registry.Joining) && !members.Live(m.ID) {
		return "suspect"
	}
	return m.State.String()
}

// statusOf returns a node's latest status, or an empty one if the node is disconnected.
func (c *Core) statusOf(id ident.NodeID) wire.NodeStatus {
	if id == c.self {
		return c.ownStatus()
	}
	if n, ok := c.members.Node(id); ok {
		return *n.Status
	}
	return wire.NodeStatus{}
}

// broadcastStatus sends this node's status to all connected members.
func (c *Core) broadcastStatus() {
	c.learnLayout(c.members.Registry().Layout()) // the revision in the status promises that, see layouts.Changes.holdNoHints
	p := c.ownStatus()
	if p.TimeOffset < -clocks.ReportedOffset {
		c.checkClocksSoon()
	}
	c.members.SetPartners(partners(c))
	p.Limits, c.limit.reported = c.limit.keeper.Report(), c.limit.own.Bytes
	p.Search = c.census.Summary()
	c.members.SendStatus(&p)
}

// statusDelayPerTablet is how long news of a tablet may wait, for each tablet of the cluster. A status looks at all of them, so
// while thousands of them move, the worker would do little else.
const statusDelayPerTablet = 40 * time.Microsecond

// tabletChanged has the next status sent early.
func tabletChanged(c *Core) {
	c.members.StatusWithin(time.Duration(len(c.tablets)) * statusDelayPerTablet)
}

// ownStatus returns this node's status.
func (c *Core) ownStatus() wire.NodeStatus {
	if c.syncs.ahead {
		return c.syncs.status
	}
	p := wire.NodeStatus{
		Wall: c.now.Wall, ClockSynced: c.clocks.Trust.Synced, ClockSteady: uint64(c.clocks.Trust.Steady.Seconds()),
		Revision: c.members.Registry().Revision(), Closing: c.closing, Version: c.cfg.Version, Format: uint64(c.Format()),
		DiskLow: c.disk.low, DiskFull: c.disk.full, DiskInMemory: c.cfg.InMemory, Failover: c.master.status(),
		Corrupt: uint64(len(c.repairs.active)), Splitting: uint64(len(c.splits.active)),
	}
	p.Transactions, p.Hints = c.txn.status(c.members.Registry()), c.hints.Stats().Hints
	if c.cfg.PlainClients != nil {
		plain := c.cfg.PlainClients()
		p.PlainClients, p.PlainSeen = uint64(plain.Connections), uint64(plain.LastSeenSeconds+1)
	}
	slow := c.heavy.Long.Scripts.Slowest(c.now.Wall)
	p.Scrub = c.scrub.Report(c.now.Wall)
	p.Lanes, p.Idle = uint64(c.processors.Lanes), uint64(100*c.processors.Idle)
	p.Growth, p.Disk, p.LeaveAwaits = reportGrowth(c), reportDisk(c), c.advice.LeaveAwaits()
	p.Tablets, p.Collection = survey.Append(nil, c.importantTablets()), c.largestCollection()
	p.SlowScript, p.ScriptMicros = slow.Name[:min(len(slow.Name), maxScriptName)], uint64(slow.Work)/1000
	c.updatePlacement()
	wanted, median := wantedVoters(c.members), c.clocks.Median()
	if g := c.system.group; g != nil && c.node.Answers(g) {
		lacking := func(id ident.NodeID) bool {
			r, ok := g.Descriptor().Find(id)
			return !ok || r.Role != tablet.Voter
		}
		p.LeadsSystem = true
		p.SystemUnderReplicated = g.MissingVoters(c.members.Live) > outage.SpareVoters(c.members, g.Descriptor()) || g.Descriptor().Changing() ||
			slices.ContainsFunc(c.systemTargets(), lacking)
	}
	for _, pl := range c.tablets {
		g := pl.group
		if g == nil {
			continue
		}
		if g.Initialized() {
			p.Holds++
		}
		if !c.node.Answers(g) {
			continue
		}
		if pl.oversized {
			p.Oversized++
		}
		if pl.diskBound() {
			p.DiskBound++
		}
		p.Leads++
		p.Rejected.Add(wire.Rejected(g.Rejected()))
		if g.Format() >= c.Format() {
			p.Raised++
		}
		s := g.Sizes()
		for _, k := range g.KeptSlots() {
			if size := k.Bytes.Total(); size > int64(p.Kept.Bytes) && k.Keys.Total() > 0 {
				p.Kept = wire.KeptSlot{Slot: uint64(k.Slot), Keys: uint64(k.Keys.Total()), Bytes: uint64(size)}
			}
		}
		p.Keys += uint64(s.Keys.Total())
		p.Expiring += uint64(s.Expiring.Total())
		p.Bytes += uint64(s.Bytes.Total())
		p.History += uint64(tablet.HistoryOf(g).Size())
		if g.Disputed() {
			p.Disputed++
		}
		clocks.NoteOffset(&p, g.Time(c.now.Mono)-median)
		if g.MissingVoters(c.members.Live) > 0 || g.Descriptor().CountVoters() < wanted {
			p.UnderReplicated++
		}
		switch {
		case pl.moving():
			p.Moving++
		case c.balance.undecided(pl):
			p.Pending++
		}
	}
	c.syncs.status = p
	return p
}

// maxScriptName bounds the name of a script in a status.
const maxScriptName = 64

// wantedVoters returns how many voters a tablet should have: the replication factor, or the number of available members
// if that is lower.
func wantedVoters(members *membership.Membership) int {
	n := 0
	for _, m := range members.Registry().Members() {
		if members.CanHold(&m) && (m.State != registry.Down) {
			n++
		}
	}
	return min(n, members.Registry().Settings().Replicas)
}

// StatusInfo reports whether the cluster is healthy, and if not, why. It uses the latest status of each member.
func (c *Core) StatusInfo() admin.Status {
	out := admin.Status{Why: []string{}, Workers: []admin.Worker{}, LargestTablets: []admin.Tablet{}}
	if c.members.Registry() == nil {
		out.Why = append(out.Why, "this node is in no cluster yet")
		return out
	}
	out.Backups = admin.BackupsOf(c.members.Registry().Parameters())
	out.Settings = c.members.Registry().NamedSettings()
	out.CommandMemory = int(c.heavy.Long.Running.Memory.Load()) << 20
	if err := c.members.WrongCluster(); err != nil {
		out.Why = append(out.Why, err.Error())
	}
	own := c.ownStatus()
	own.Search, own.Links = c.census.Summary(), c.members.OwnLinks()
	statusOf := func(id ident.NodeID) wire.NodeStatus {
		if id == c.self {
			return own
		}
		return c.statusOf(id)
	}
	leads, pending, oversized, system := 0, 0, 0, false
	var important []reportedTablet
	var empty emptyNodes
	var search census.Summaries
	distances := distance.Report{Registry: c.members.Registry(), Describe: c.advice.Describe}
	out.PlainClients = &admin.PlainClients{LastSeenSeconds: -1}
	for _, m := range c.members.Registry().Members() {
		switch stateOf(c.members, &m) {
		case "suspect":
			out.Nodes.Suspect++
		case "down":
			out.Nodes.Down++
		default:
			out.Nodes.Up++
		}
		if m.State == registry.Joining || m.State == registry.Leaving {
			out.Why = append(out.Why, fmt.Sprintf("node %s is %s", m.ID.Short(), m.State))
		}
		p := statusOf(m.ID)
		for _, id := range p.LeaveAwaits {
			out.Why = append(out.Why, fmt.Sprintf("to finish leaving, node %s waits for %s", m.ID.Short(), c.advice.Awaited(id)))
		}
		if c.members.Stalled(m.ID) {
			out.Why = append(out.Why, "the disk of "+c.advice.Describe(m.ID)+" hangs: the node takes no part in the cluster until its write ends")
		}
		if p.DiskLow {
			out.Why = append(out.Why, fmt.Sprintf("the disk of node %s is almost full: it leads nothing that others can lead", m.ID.Short()))
		}
		if p.DiskInMemory {
			out.Warnings = append(out.Warnings, "the directory of "+c.advice.Describe(m.ID)+" is in memory: a restart of its machine loses all its data. Give --dir a place on a disk")
		}
		if p.Corrupt > 0 {
			out.Why = append(out.Why, fmt.Sprintf("node %s has damaged replicas of %s, which are to be mended from others", m.ID.Short(), plural(int(p.Corrupt), "tablet", "tablets")))
		}
		if m.ID == c.self && c.repairs.lostAtStart > 0 {
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s has lost %s at its start, because of damaged records without another replica: see its log",
				c.advice.Describe(m.ID), plural(int(c.repairs.lostAtStart), "write", "writes")))
		}
		if p.Disputed > 0 {
			out.Why = append(out.Why, fmt.Sprintf("the replicas of %s led by node %s differ, and no majority tells which one is right: add a node", plural(int(p.Disputed), "tablet", "tablets"), m.ID.Short()))
		}
		if c.members.Live(m.ID) && p.Revision < c.members.Rearranged() {
			out.Why = append(out.Why, fmt.Sprintf("node %s has not reported since the members changed", m.ID.Short()))
		}
		addTransactions(&out, c.members.Links(), m.ID.Short(), &p.Transactions)
		empty.add(&m, &p)
		distances.Add(m.ID, &p)
		search.Add(m.ID, p.Search, c.advice.Describe)
		explainDiskBound(&out, c.advice.Describe(m.ID), p.DiskBound)
		scrub.AddTo(&out, m.ID.Short(), p.Scrub)
		addHints(&out, m.ID.Short(), p.Hints)
		if users := c.members.Registry().Users().Revision; c.members.MayLack(&m, users) {
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s has not confirmed the users of revision %d: it may still accept older passwords and rights", c.advice.Describe(m.ID), users))
		}
		system = system || p.LeadsSystem
		if p.SystemUnderReplicated {
			out.Why = append(out.Why, "the system group, which records the members, lacks replicas")
		}
		out.PlainClients.Add(admin.PlainClients{Connections: int64(p.PlainClients), LastSeenSeconds: int64(p.PlainSeen) - 1})
		leads += int(p.Leads)
		out.Tablets.UnderReplicated += int(p.UnderReplicated)
		out.Tablets.Moving += int(p.Moving)
		out.Tablets.Splitting += int(p.Splitting)
		oversized += int(p.Oversized)
		out.RejectedHints, out.LostHints = out.RejectedHints+int64(p.Rejected.Kept), out.LostHints+int64(p.Rejected.Lost)
		pending += int(p.Pending)
		out.Tablets.Keys += int64(p.Keys)
		out.Tablets.Bytes += int64(p.Bytes)
		out.HistoryBytes += int64(p.History)
		if report, err := survey.Decode(p.Tablets); err == nil { // an absent node has none
			for _, t := range report {
				important = append(important, reportedTablet{t, m.ID})
			}
		}
		clocks.AddOffset(&out, &p)
		if l := p.Collection; l.Kind != 0 && (out.LargestCollection == nil || int64(l.Bytes) > out.LargestCollection.Bytes) {
			out.LargestCollection = &admin.Collection{
				Key: l.Key, Database: int(l.Database), Type: record.Kind(l.Kind).String(), Elements: int64(l.Elements), Bytes: int64(l.Bytes),
			}
		}
		if k := p.Kept; k.Keys > 0 && (out.LargestSlot == nil || int64(k.Bytes) > out.LargestSlot.Bytes) {
			out.LargestSlot = layouts.DescribeKept(c.Slots(), c.Keyspaces().Keyspaces, k)
		}
		if ms := int64(p.ScriptMicros+500) / 1000; ms > out.SlowestScript.Millis {
			out.SlowestScript = admin.Script{Name: p.SlowScript, Millis: ms}
		}
	}
	if !system {
		out.Why = append(out.Why, "the system group, which records the members, has no leader")
	}
	t := &out.Tablets
	t.Total = len(c.tablets)
	t.Unavailable, t.Unreported = c.advice.Leaderless(leads), max(t.Total-leads, 0)
	count := func(n int, one, many, what string) {
		if n > 0 {
			out.Why = append(out.Why, plural(n, one, many)+what)
		}
	}
	count(t.Unavailable, "tablet has", "tablets have", " no leader")
	// While leadership changes, neither the old nor the new leader reports the tablet.
	count(t.Total-leads-t.Unavailable, "tablet has", "tablets have", " a new leader, which has not reported yet")
	count(t.UnderReplicated, "tablet lacks", "tablets lack", " replicas")
	count(t.Moving, "tablet is", "tablets are", " being moved")
	count(pending, "tablet", "tablets", " may still move to other nodes, or get another leader")
	count(out.Nodes.Suspect, "node does", "nodes do", " not answer")
	advice := c.advice.Majority(t.Unavailable)
	if advice == "" && t.Unavailable > 0 {
		advice = c.advice.Absence()
	}
	if advice != "" {
		out.Why = append(out.Why, advice)
	} else if len(out.Why) > 0 {
		out.Why = append(c.advice.DeadNodes(), out.Why...) // the cause comes before its effects
	}
	switch absent := c.advice.StillVoting(); {
	case absent == "" || advice != "":
	case len(out.Why) > 0:
		out.Why = append(out.Why, absent)
	default:
		out.Warnings = append(out.Warnings, absent)
	}
	if few := c.advice.FewCopies(); few != "" {
		out.Warnings = append(out.Warnings, few)
	}
	if _, warning := c.advice.InOneZone(); warning != "" {
		out.Warnings = append(out.Warnings, warning)
	}
	c.clocks.Explain(&out)
	layouts.ExplainWritable(&out, c.members.Registry().Layout())
	layouts.ExplainMoves(&out, c.members.Registry())
	search.Explain(&out)
	distances.Explain(&out, c.balance.placement)
	out.Backups.Explain(&out, c.now.Wall)
	out.Healthy = len(out.Why) == 0
	out.Upgrade = upgrade.Describe(c.members.Registry(), statusOf)
	out.Families = describeLearning(c)
	out.Workers, out.EmptyNodes = c.workers(), empty.describe(c, &out)
	for _, id := range own.LeaveAwaits {
		out.Workers = append(out.Workers, admin.Worker{Name: "leave", State: "waiting", Why: c.advice.Awaited(id)})
	}
	disks.Explain(&out, c.members, c.advice.Describe)
	if oversized > 0 {
		out.Workers = append(out.Workers, admin.Worker{Name: "keep keys together", State: "waiting", Why: plural(oversized, "tablet is", "tablets are") +
			" too large, and cannot be split, because nearly all data is in one slot: see `quord keyspace list`"})
	}
	out.LargestTablets = describeTablets(important)
	out.LargestTablets = out.LargestTablets[:min(len(important), maxImportant)]
	return out
}

// workers describes the background work of this node.
func (c *Core) workers() []admin.Worker {
	b := admin.Worker{Name: "balance", State: "idle"}
	var led, settled int64
	var last *tabletState
	for _, p := range c.tablets {
		if !p.led {
			continue
		}
		led++
		if p.target.step == tablet.Settled {
			settled++
		} else if p.target.why != "" {
			last = p
		}
	}
	if p := last; p != nil {
		b.State, b.Why = "running", fmt.Sprintf("tablet %d: %s: %s", p.id, p.target.step, p.target.why)
		if p.target.step == tablet.Stuck || p.target.step == tablet.Waiting {
			b.State = "waiting"
		}
	}
	b.Done, b.Total = settled, led
	s := admin.Worker{Name: "send snapshots", State: "idle", Total: int64(len(c.transfers.out))}
	if s.Total > 0 {
		s.State, s.BytesPerSec = "running", c.transfers.sent.at(c.now.Mono)
		var left uint64
		for _, to := range c.transfers.receivers() {
			if c.members.Live(to.Node) {
				left += to.Bytes
			} else {
				s.State, s.Why = "waiting", "a node that does not answer"
			}
		}
		if s.State == "running" {
			s.EtaSec = int64(left) / max(s.BytesPerSec, 1)
		}
	}
	r := admin.Worker{Name: "receive snapshots", State: "idle", Total: int64(len(c.transfers.in))}
	if r.Total > 0 {
		r.State, r.BytesPerSec = "running", c.transfers.received.at(c.now.Mono)
	} else if room := &c.transfers.room; c.now.Mono < room.shortageEnds {
		r.State, r.Why = "waiting", room.shortage
	}
	return append([]admin.Worker{b, s, r, c.splitWorker()}, c.lags.Workers(c.advice.Describe)...)
}

// splitWorker describes the splits that this node prepares, or why it does not split a tablet.
func (c *Core) splitWorker() admin.Worker {
	d := admin.Worker{Name: "split tablets", State: "idle"}
	for _, w := range c.splits.active {
		d.State, d.Why = "running", fmt.Sprintf("%s: %s", groupName(w.tablet.id), w.step())
		d.Done, d.Total = d.Done+w.read, d.Total+w.group.Keys()/2
	}
	if d.State == "running" {
		return d
	}
	whole, why := 0, ""
	for _, p := range c.tablets {
		if p.led && p.decision.Why() != "" {
			whole, why = whole+1, p.decision.Why()
		}
		if p.led && p.splitProblem != "" {
			d.State, d.Why = "waiting", fmt.Sprintf("%s was not split: %s", groupName(p.id), p.splitProblem)
		}
	}
	if whole > 0 && d.State == "idle" {
		d.Why = plural(whole, "tablet stays", "tablets stay") + " whole, because " + why + ": `quord split` splits it nevertheless"
	}
	return d
}

var plural = noun.Phrase[int]
