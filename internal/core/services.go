package core

import (
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/acks"
	"github.com/quorddb/quord/internal/serving/census"
	"github.com/quorddb/quord/internal/serving/coordinator"
	"github.com/quorddb/quord/internal/serving/cut"
	"github.com/quorddb/quord/internal/serving/disks"
	"github.com/quorddb/quord/internal/serving/hints"
	"github.com/quorddb/quord/internal/serving/indexing"
	"github.com/quorddb/quord/internal/serving/lag"
	"github.com/quorddb/quord/internal/serving/layouts"
	"github.com/quorddb/quord/internal/serving/localread"
	"github.com/quorddb/quord/internal/serving/locate"
	"github.com/quorddb/quord/internal/serving/longread"
	"github.com/quorddb/quord/internal/serving/notices"
	"github.com/quorddb/quord/internal/serving/outage"
	"github.com/quorddb/quord/internal/serving/participant"
	"github.com/quorddb/quord/internal/serving/quorum"
	"github.com/quorddb/quord/internal/serving/raise"
	"github.com/quorddb/quord/internal/serving/readiness"
	"github.com/quorddb/quord/internal/serving/scrub"
	"github.com/quorddb/quord/internal/serving/spread"
	"github.com/quorddb/quord/internal/serving/surveys"
	"github.com/quorddb/quord/internal/serving/waits"
	"github.com/quorddb/quord/internal/serving/witness"
)

// startServices makes the services, and lists those with timers or messages in the order in which they get each event. The three
// that take a step in every turn (hints, backups and transactions) are also called by Turn and HasWork, where their place matters.
func (c *Core) startServices() (err error) {
	cfg, h, node := &c.cfg, host{c}, &c.node
	*node = serving.Host{
		Self: c.self, Boot: cfg.Boot, Now: c.now.Mono, Out: c.out, Log: &c.log, Members: c.members, Links: c.members.Links(), Slots: c.Slots, Replica: c.Replica, Touch: func(t uint32) { c.touch(c.tablet(t)) },
		Submit: c.submit, Background: c.inBackground, Change: c.Change, Placement: c.placement, Clock: &c.now, Random: c.rand, Long: &c.heavy.Long, Router: c.router,
	}
	c.heavy.Node, c.clocks.Node, c.leading.Node, c.master.core, c.surveys = node, node, node, c, surveys.New(node, c.ownReport)
	c.dryRuns.Node = node
	if c.ready, err = readiness.New(node, c.surveys, c.store, c.turn.add); err != nil {
		return err
	}
	c.hints, err = hints.New(hints.Config{Serial: cfg.Seed >> 1, Timeout: cfg.RequestTimeout, Bytes: cfg.HintBytes, Log: &c.log}, node, hints.OnNode(node, cfg.MaxValue), c.store)
	c.quorums, c.waits, c.copies = quorum.New(node, h, &c.long), waits.New(node), acks.New(node, cfg.RequestTimeout)
	c.txn = transactions{coordinator.New(node, transactionHost{c}, cfg.RequestTimeout), participant.New(node, transactionHost{c})}
	c.witness, c.backups, c.layouts = witness.New(node, cfg.Key, cfg.Sign), cut.New(node, cutHost{c}, c.store), layouts.New(node, c.statusOf)
	cfg.Indexing.Store, cfg.Indexing.Lanes = c.store, cfg.Lanes.Count
	c.indexes = indexing.New(cfg.Indexing, node)
	c.census = census.New(node, c.indexes.Report)
	c.fetches.Node, c.fetches.InBackground = node, cfg.Background != nil
	c.long = longread.New(longread.Config{
		Store: c.store, Long: &c.heavy.Long, Timeout: cfg.RequestTimeout, Background: cfg.Background != nil, Slow: cfg.SlowRead, Search: h.Search, Lanes: cfg.Lanes.Count,
	}, node, h)
	c.locator = locate.New(node, c.Policies, func(t uint32) *localread.Tablet { return c.tablet(t).reads })
	c.advice = outage.Remedies{
		Advice: outage.Advice{Node: node}, Surveys: c.surveys, Store: c.store, Addr: cfg.Addresses.RESP, Damaged: func(t uint32) bool { return c.tablet(t).corrupt != nil },
	}
	c.scrub.Progress = scrub.Load(c.store, c.now.Wall)
	c.lags = lag.New(node, c.transfers.receivers)
	c.spread = spread.New(node, spreadHost{c}, cfg.RequestTimeout)
	c.services = []serving.Service{&c.quorums, c.hints, &c.waits, c.txn.participant, c.txn.coordinator, c.witness, &c.copies, &c.master, c.backups, c.surveys, c.lags, c.indexes, c.census, &c.fetches, c.spread}
	c.services = append(c.services, disks.NewRelief(node, c.surveys), &c.leading, raise.New(node, cfg.Joiner().Format))
	return err
}

// placement is serving.Host.Placement.
func (c *Core) placement() *placement.Map {
	c.updatePlacement()
	return c.balance.placement
}

// Layouts returns the node's part in changes of keyspaces.
func (c *Core) Layouts() *layouts.Changes { return c.layouts }

// Shards describes the node's part of the search indexes.
func (c *Core) Shards() indexing.Report { return c.indexes.Report() }

// Census returns the service that describes the search indexes of the whole cluster.
func (c *Core) Census() *census.Census { return c.census }

// Locator returns what finds the nodes of keys.
func (c *Core) Locator() *locate.Locator { return c.locator }

// Notices returns the messages for subscribers. Any goroutine may call it, and Watch and Watched of the result.
func (c *Core) Notices() *notices.Notices { return &c.notices }

// Removal is an operator's request to remove a dead node.
type Removal = outage.Removal

// Remedies returns the operator's steps after the loss of nodes.
func (c *Core) Remedies() *outage.Remedies { return &c.advice }

// host implements the interfaces named Host of longread and quorum.
type host struct{ core *Core }

func (h host) Read(t uint32, r tablet.Request) request.Outcome { return routerView(h).Read(t, r) }

func (h host) Search(g *tablet.Group, due *tablet.LongRead, ready func()) {
	h.core.tablet(g.Tablet()).shards.Search(due, ready)
}

func (h host) Seen(t uint32, applied uint64) { routerView(h).Seen(t, applied) }

func (h host) Admit(t uint32, commands []request.Command) bool {
	return t != System && checkCommands(t, false, commands) == nil && h.core.deferred.replyBytes <= maxReadBytes
}

func (h host) Sent(bytes int) { h.core.deferred.replyBytes += bytes }
