package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// usage measures how much clients use a tablet.
type usage struct {
	written  uint64 // number of commands that write, since this node started
	requests uint64 // number of requests that the worker has served
	// The numbers at the last call of measureUsage.
	lastRead, lastWritten, lastRequests, lastApplied uint64
	counted                                          uint64 // the applied index at the last call of countEntries
	// Between the last two calls, per second: keys looked up, and commands that write.
	reads, writes uint64
	// work is the tablet's part of the worker's work between the last two calls: a request and a log entry count as one each.
	work uint64
	// processor is the time of the worker for this work, and of the sessions for its reads, as a part of one processor. busySince is
	// when it began to be growth.MostBusy or more, or 0.
	processor float64
	busySince time.Duration
	strain    growth.Strain // while this node leads
	// awaitedDisk has a bit for each of the last eight calls. It is set if committed entries waited for their fetch then.
	awaitedDisk uint8
	// loadedSince is when the reads and writes began to be worth spreading over further nodes, or 0.
	loadedSince time.Duration
}

// noteWrite counts the commands of a write. Those of an import or a restore have an attempt. Their load ends, and tells nothing of the
// transactions of the programs that come later, so it is no reason for a split.
func (u *usage) noteWrite(commands []request.Command) {
	u.countWrites(len(commands))
	if u.strain > 0 && slices.ContainsFunc(commands, func(c request.Command) bool { return c.Attempt != 0 }) {
		u.strain = 0
	}
}

// countWrites counts commands that write. They may be the requests of as many clients.
func (u *usage) countWrites(n int) { u.requests, u.written = u.requests+uint64(n), u.written+uint64(n) }

// Processors tells how busy the processors of a node are.
type Processors struct {
	Lanes int     // number of goroutines that apply entries at the same time
	Idle  float64 // number of idle processors
	// Worker is the part of the time in which the goroutine was busy that owns the Core.
	Worker float64
	// Sessions is the time of all other goroutines, as a part of the processors that serve clients. Reads under a lease run there.
	Sessions float64
}

// SetProcessors reports how busy the processors are. It should be called every few seconds.
func (c *Core) SetProcessors(p Processors) { c.processors = p }

// usageEvery is the minimum length of a measurement. It usually lasts for two seconds, until the next status but one.
const usageEvery = 1500 * time.Millisecond

// measureUsage ends the measurement of all tablets, and begins another one.
func (c *Core) measureUsage() {
	took := c.now.Mono - c.usageAt
	if took < usageEvery {
		return
	}
	c.usageAt = c.now.Mono
	countEntries(c)
	c.cfg.Pipelines.Measure(took)
	perSecond := func(n uint64) uint64 { return uint64(float64(n)/took.Seconds() + 0.5) }
	elsewhere := c.router.Lookups().Found + c.router.Lookups().Missed
	work, served := uint64(0), perSecond(elsewhere-c.usedElsewhere)
	c.usedElsewhere = elsewhere
	for _, p := range c.tablets {
		u, applied := &p.usage, uint64(0)
		if p.group != nil {
			applied = p.group.Applied()
		}
		if u.awaitedDisk <<= 1; p.group != nil && p.group.AwaitsDisk() {
			u.awaitedDisk |= 1
		}
		found, missed := p.reads.Lookups().Load()
		u.reads, u.writes, u.work = perSecond(found+missed-u.lastRead), perSecond(u.written-u.lastWritten), u.requests-u.lastRequests
		if u.lastApplied > 0 && applied > u.lastApplied {
			u.work += applied - u.lastApplied
		}
		u.lastRead, u.lastWritten, u.lastRequests, u.lastApplied = found+missed, u.written, u.requests, applied
		work, served = work+u.work, served+u.reads+u.writes
	}
	c.transfers.reads.fewCommands = served < c.cfg.Growth.ShareRate
	for _, p := range c.tablets {
		u := &p.usage
		u.processor = c.processors.Worker * float64(u.work) / float64(max(work, 1))
		u.processor += c.processors.Sessions * float64(u.reads) / float64(max(served, 1))
		u.strain.Measure(c.cfg.Growth, min(took, 4*usageEvery), p.led && u.processor >= growth.MostBusy) // a paused process was not busy
		switch {
		case u.processor < growth.MostBusy:
			u.busySince = 0
		case u.busySince == 0:
			u.busySince = c.now.Mono
		}
		switch {
		case !p.led || !c.cfg.Growth.Loads(int(p.group.Slots().End-p.group.Slots().First), u.reads+u.writes):
			u.loadedSince = 0
		case u.loadedSince == 0:
			u.loadedSince = c.now.Mono
		}
	}
}

// countEntries returns the number of log entries that tablets have applied while this node led them. Those around a change of the leader
// may count at both nodes, or at none.
func countEntries(c *Core) uint64 {
	if c.syncs.ahead { // some applied entries are not on disk
		return c.logEntries
	}
	for _, p := range c.tablets {
		before := p.usage.counted
		if p.usage.counted = 0; p.group != nil {
			p.usage.counted = p.group.Applied()
		}
		if p.led && before > 0 && p.usage.counted > before {
			c.logEntries += p.usage.counted - before
		}
	}
	return c.logEntries
}

// load returns the size and the usage of a tablet that this node leads.
func (p *tabletState) load() survey.Load {
	s := p.group.Sizes()
	l := survey.Load{Keys: uint64(s.Keys.Total()), Bytes: uint64(s.Bytes.Total()), Reads: p.usage.reads, Writes: p.usage.writes, Processor: uint64(100 * p.usage.processor)}
	if s := p.splitting; s != nil {
		l.Split, l.Counted = s.step(), uint64(s.read)
	}
	return l
}

// reportedTablet is a tablet with its leader, or the zero NodeID if it has none.
type reportedTablet struct {
	survey.Tablet
	leader ident.NodeID
}

// byImportance sorts tablets for operators: those that are being split come first, then those with the largest part of all
// data or of all reads and writes.
func byImportance(list []reportedTablet) {
	var all survey.Load
	for i := range list {
		all.Add(&list[i].Load)
	}
	slices.SortStableFunc(list, func(a, b reportedTablet) int { return compareImportance(&a.Load, &b.Load, &all) })
}

func compareImportance(a, b, all *survey.Load) int {
	return cmp.Or(cmp.Compare(min(b.Split, 1), min(a.Split, 1)), cmp.Compare(b.Part(all), a.Part(all)))
}

// maxImportant bounds the tablets in a status.
const maxImportant = 8

// importantTablets returns the first ones by importance of the tablets that this node leads, ascending by number.
func (c *Core) importantTablets() []survey.Tablet {
	serves := func(p *tabletState) bool { return p.group != nil && c.node.Answers(p.group) }
	var all survey.Load
	for _, p := range c.tablets {
		if serves(p) {
			load := p.load()
			all.Add(&load)
		}
	}
	type candidate struct {
		tablet *tabletState
		load   survey.Load
	}
	first := make([]candidate, 0, maxImportant+1) // by importance; a list of all tablets would be megabytes of garbage for each status
	for _, p := range c.tablets {
		if !serves(p) {
			continue
		}
		load, i := p.load(), len(first)
		for i > 0 && compareImportance(&load, &first[i-1].load, &all) < 0 {
			i--
		}
		first = slices.Insert(first, i, candidate{p, load})
		first = first[:min(len(first), maxImportant)]
	}
	slices.SortFunc(first, func(a, b candidate) int { return cmp.Compare(a.tablet.id, b.tablet.id) })
	report := make([]survey.Tablet, len(first))
	for i := range first {
		report[i] = c.reportTablet(first[i].tablet)
	}
	return report
}

// TabletInfo describes all tablets, the most important ones first. It asks all members, and calls done once.
func (c *Core) TabletInfo(done func([]admin.Tablet, error)) {
	err := c.surveys.Start(c.now.Mono, func(s *survey.Summary) {
		list := make([]reportedTablet, 0, s.Slots().Len())
		for number := range s.Slots().Tablets() {
			t := reportedTablet{*s.Tablet(number), s.Leader(number)}
			t.End = s.Slots().Range(number).End // also if no node has reported the tablet
			list = append(list, t)
		}
		done(describeTablets(list), nil)
	})
	if err != nil {
		done(nil, err)
	}
}

// describeTablets sorts tablets by importance, and describes them for operators.
func describeTablets(list []reportedTablet) []admin.Tablet {
	byImportance(list)
	out := make([]admin.Tablet, len(list))
	for i := range list {
		t, l := &list[i], &list[i].Load
		out[i] = admin.Tablet{
			Tablet: int(t.Number), Slots: [2]int{int(t.Number), int(t.End) - 1}, Keys: int64(l.Keys), Bytes: int64(l.Bytes),
			ReadsPerSec: int64(l.Reads), WritesPerSec: int64(l.Writes), CPUPercent: int64(l.Processor), Replicas: []string{},
		}
		if !t.leader.IsZero() {
			out[i].Leader = t.leader.String()
		}
		for _, r := range t.Replicas {
			if r.Role != tablet.Former {
				out[i].Replicas = append(out[i].Replicas, r.Node.String())
			}
		}
		if l.Split != survey.NoSplit {
			half := int64(l.Keys / 2)
			out[i].Split = &admin.SplitProgress{Step: l.Split.String(), Done: half, Total: half}
			if l.Split <= survey.Counting {
				out[i].Split.Done = min(int64(l.Counted), half)
			}
		}
	}
	return out
}

// largestCollection returns the largest collection that this node knows.
func (c *Core) largestCollection() (out wire.Collection) {
	stored, r, err := c.heavy.Long.Collections.Largest(c.store)
	if err != nil {
		c.fail(err)
	}
	if stored == nil {
		return out
	}
	s, _, key, err := record.ParseKey(stored)
	p := c.tablet(c.Slots().Tablet(s))
	if err != nil || p.group == nil {
		return out // this node is about to delete its replica
	}
	_, db, _ := record.AreaOf(stored)
	for p.group.Databases().Stored(uint8(out.Database)) != db {
		out.Database++
	}
	out.Key, out.Kind = string(key[:min(len(key), wire.MaxCollectionKey)]), uint64(r.Kind)
	out.Elements, out.Bytes = uint64(collection.Len(&r)), uint64(collection.ElementBytes(&r))
	return out
}
