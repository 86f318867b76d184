package core

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/eventlog"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/pages"
	"github.com/quorddb/quord/internal/replica/recovery"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/tabletime"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/acks"
	"github.com/quorddb/quord/internal/serving/census"
	"github.com/quorddb/quord/internal/serving/clocks"
	"github.com/quorddb/quord/internal/serving/cut"
	"github.com/quorddb/quord/internal/serving/dryrun"
	"github.com/quorddb/quord/internal/serving/family"
	"github.com/quorddb/quord/internal/serving/fetching"
	"github.com/quorddb/quord/internal/serving/heavy"
	"github.com/quorddb/quord/internal/serving/hints"
	"github.com/quorddb/quord/internal/serving/indexing"
	"github.com/quorddb/quord/internal/serving/lag"
	"github.com/quorddb/quord/internal/serving/layouts"
	"github.com/quorddb/quord/internal/serving/leading"
	"github.com/quorddb/quord/internal/serving/localread"
	"github.com/quorddb/quord/internal/serving/locate"
	"github.com/quorddb/quord/internal/serving/longread"
	"github.com/quorddb/quord/internal/serving/notices"
	"github.com/quorddb/quord/internal/serving/outage"
	"github.com/quorddb/quord/internal/serving/pipeline"
	"github.com/quorddb/quord/internal/serving/quorum"
	"github.com/quorddb/quord/internal/serving/readiness"
	"github.com/quorddb/quord/internal/serving/router"
	"github.com/quorddb/quord/internal/serving/spread"
	"github.com/quorddb/quord/internal/serving/surveys"
	"github.com/quorddb/quord/internal/serving/waits"
	"github.com/quorddb/quord/internal/serving/witness"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Now is one moment, on the monotonic clock and on the wall clock.
type Now = serving.Moment

// Config configures a node.
type Config struct {
	membership.Config
	Store kv.Store
	// Version is the version of the binary, for the status.
	Version string
	// Sign signs a message with the key of the node, for receipts. It may be nil.
	Sign func(message []byte) []byte
	// MaxValue bounds the size of a value, in bytes.
	MaxValue int
	// RequestTimeout is how long a request is retried before it fails.
	RequestTimeout time.Duration
	Tablet         tablet.Timing
	// MinFree is how many bytes should stay free on the disk (see SetDiskFree). 0 disables the check.
	MinFree uint64
	// DiskSize is the size of the disk in bytes, or 0 if it is unknown.
	DiskSize uint64
	// InMemory is true if the store does not survive a restart of the machine. The status warns of that.
	InMemory bool
	// Lanes lets several goroutines apply the entries of different tablets.
	Lanes Lanes
	// Background reads on another goroutine, and then calls done on that of the core. It is for long reads of clients, for snapshots,
	// and for the counts before splits. It may be nil; then the core reads itself.
	Background func(read func(now time.Duration), done func())
	// Stopwatch reads a monotonic clock on any goroutine. It tells the work of a copy from its wait for a busy node, and may be nil.
	Stopwatch func() time.Duration
	// SlowRead is localread.Reader.Slow.
	SlowRead func(class statemachine.ReadClass, read func())
	// ScriptRuns is called often while Apply runs a script, perhaps on several goroutines. It may be nil. See AnnounceBusy.
	ScriptRuns func()
	// Behind reports whether the store is so far behind that long writes have to wait. It may be nil.
	Behind func() bool
	// Fits reports whether the node has memory now for long writes with so many bytes of arguments. It may be nil.
	Fits func(bytes int) bool
	// MovesSoon is called when a member has come or gone, so that replicas will move after Settle. It must not wait, and may be nil.
	MovesSoon func()
	// Yield is called about every second while copies leave most of their time to clients, so that the store's own work does the same.
	// It must not wait, and may be nil.
	Yield func()
	// Withheld is that of tablet.Config. It may be nil, and needs MovesSoon, which begins the checkpoint.
	Withheld func(group uint32) (bytes int64, checkpoints uint64)
	// AccessBytes is the size of the table of accesses for the policies LRU and LFU; 0 means a small one.
	AccessBytes int
	// PageBytes is the size of the cache for the pages of collections that change often; 0 means a small one.
	PageBytes int
	// DueBytes is the memory in which the leaders hold the keys that expire soon; 0 means a little.
	DueBytes int64
	// StringBytes bounds the copies of long strings that are kept for further reads; 0 keeps none. It needs SlowRead.
	StringBytes int
	// Indexing bounds the indexes of search. The core sets its Store.
	Indexing indexing.Config
	// HintBytes is hints.Config.Bytes.
	HintBytes int
	// OutOfMemory is told when writes that need space begin or cease to be refused because of maxmemory, as far as this node
	// knows. It may be nil.
	OutOfMemory func(bool)
	Sentinel    Sentinel
	// PlainClients describes this node's clients without TLS, for the status. It may be nil.
	PlainClients func() admin.PlainClients
	// Families finds prefixes to keep together in the commands of this node's clients. It may be nil.
	Families *family.Detector
	// Pipelines has the long pipelines of these clients. It may be nil.
	Pipelines *Pipelines
	// Growth determines when tablets are split without an operator. The zero value never splits any.
	Growth Growth
	// Settle is how long the placement of a tablet must stay unchanged before replicas move. Default 2s.
	Settle time.Duration
	// BulkBytes is the size from which on a snapshot is received in bulk. Default 4 MiB.
	BulkBytes int64
	// Wall is the observation of the wall clock so far, from ResumeClock. The zero value begins a new one.
	Wall tabletime.JumpDetector
}

// Lanes lets several goroutines apply the entries of different tablets.
type Lanes = tablet.Lanes

// System is the tablet number of the system group, whose state is the registry.
const System = serving.System

// Core is one node.
type Core struct {
	cfg     Config
	self    ident.NodeID
	store   kv.Store
	rand    *rand.Rand
	now     Now
	wall    tabletime.JumpDetector // observes this node's wall clock
	clocks  clocks.Clocks          // of all members
	members *membership.Membership // the registry, the connections and the ring

	// slots holds the tablets and their slots; nil until the node is in a cluster. Any goroutine may load it.
	slots   atomic.Pointer[slot.Map]
	tablets []*tabletState // in the order of slots; empty until the node is in a cluster
	system  *tabletState   // the system group
	dirty   []*tabletState // tablets whose group has work for the next turn
	ticks   tickQueue      // tablets by the time of their group's next tick
	splits  splits         // splits of tablets led here
	growAt  time.Duration  // time of the next call of tickGrowth
	growth  growthFacts    // for the decisions about splits
	learner learner        // of families
	usageAt time.Duration  // time of the last call of measureUsage
	usedAt  time.Duration  // when a client last used the node, or one of its replicas had a new log entry
	uses    uint64         // counts those commands and writes of entries

	processors    Processors // of this node
	layoutHeard   uint64     // the highest version for which hearLayout has acted
	logEntries    uint64     // see countEntries
	usedElsewhere uint64     // keys that other nodes had looked up for its clients, at usageAt

	node     serving.Host      // the time, members and replicas, for the services
	services []serving.Service // see startServices

	router    *router.Router      // requests of this node's clients
	layouts   *layouts.Changes    // changes of keyspaces
	lookups   map[uint64]uint32   // the router's ring lookups: ticket -> tablet
	balance   balance             // placement of the tablets led here
	transfers transfers           // snapshots being sent and received
	disk      diskSpace           // free disk space
	pages     pages.Cache         // of all replicas
	sweeps    sweeps              // of expired keys
	limit     dataLimit           // CONFIG SET maxmemory
	loading   bool                // a restore makes programs wait
	repairs   repairs             // repairs of damaged replicas
	backups   *cut.Node           // cuts and snapshots for backups
	scrub     scrubbing           // background check of the stored data
	advice    outage.Remedies     // the operator's next step
	surveys   *surveys.Surveys    // questions about all tablets
	ready     *readiness.Progress // whether clients may use the node
	master    masterChoice        // the master that Sentinels name
	leading   leading.Master      // whether it is to lead
	heavy     heavy.Writes        // admission control of heavy writes
	dryRuns   dryrun.Runs         // of writes that may change nothing
	deferred  deferredReads       // deferred reads of other nodes
	indexes   *indexing.Service   // the shards of all replicas
	census    *census.Census      // of the shards of all nodes
	fetches   fetching.Service    // reads of cold keys before their evaluation
	long      longread.Reads      // reads that other goroutines evaluate
	spread    *spread.Reads
	quorums   quorum.Reads     // reads that several replicas answer
	waits     waits.Waits      // clients that wait for data
	copies    acks.Writes      // writes that wait for replicas
	txn       transactions     // over several tablets
	lags      *lag.Tracker     // replicas that are behind
	witness   *witness.Witness // signatures for receipts
	hints     *hints.Hints     // writes without a leader
	notices   notices.Notices  // keyspace notifications, and changed keys for clients with a cache
	locator   *locate.Locator  // lookups for operators
	local     localread.Reader // reads on the goroutines of clients
	policies  atomic.Pointer[policy.Policies]
	format    atomic.Uint32 // see Format
	replicas  atomic.Int32  // of each tablet, in the registry
	rules     atomic.Pointer[pipeline.Rules]
	spreads   atomic.Bool

	out    *wire.Outbox // messages for other nodes
	turn   Turn         // effects of the current turn
	syncs  Syncs        // turns that are not on disk yet
	groups tablet.Turn  // the raft groups' part of it
	log    eventlog.Log // messages for the operator
	fatal  error        // why the node has failed, or nil
	// wrongCluster is why the node refuses its clients' commands on data, or nil: they probably want another cluster's.
	wrongCluster error

	expiringToken bool // the end of a join token is being recorded
	recording     bool // new tablets are being recorded in the registry

	closing bool   // the node is shutting down: it takes no leadership
	expired uint64 // expired keys deleted in tablets led here
	// lookupsForOthers are the keys that reads have looked up here, and that other nodes count.
	lookupsForOthers wire.Lookups
	turnBytes        int // maxTurnBytes; tests lower it
}

var errStopped = errors.New("the node has stopped serving")

// New loads a node from its store. If the store belongs to no cluster, the node waits to join one.
func New(cfg Config, now Now) (*Core, error) {
	if cfg.Settle == 0 {
		cfg.Settle = 2 * time.Second
	}
	cfg.BulkBytes = cmp.Or(cfg.BulkBytes, defaultBulkBytes)
	c := &Core{
		cfg: cfg, self: ident.NodeOf(cfg.Key), store: cfg.Store, now: now, wall: cfg.Wall,
		rand: rand.New(rand.NewPCG(cfg.Seed, 0x636f7265)), out: wire.NewOutbox(), lookups: map[uint64]uint32{},
		turnBytes: maxTurnBytes,
	}
	c.groups.Out, c.groups.Lanes, c.syncs.core = c.out, cfg.Lanes, c
	c.out.IsAppend = tablet.IsAppend
	c.notices.Origin = c.rand.Uint64()
	c.local.Store, c.local.MaxValue, c.local.Long = cfg.Store, cfg.MaxValue, &c.heavy.Long
	c.local.Accesses, c.limit.accesses.Bytes = &c.limit.accesses, cfg.AccessBytes
	c.pages.Bytes = cmp.Or(cfg.PageBytes, 256<<10)
	c.sweeps.memory.Bytes = cmp.Or(cfg.DueBytes, 16<<10)
	c.local.Strings.Bytes = cfg.StringBytes
	c.transfers.init(c)
	err := recovery.RefuseInterrupted(cfg.Store)
	if err == nil {
		c.members, err = membership.New(cfg.Config, cfg.Store, c.out, &c.log, now.Mono)
	}
	if err != nil {
		return nil, err
	}
	c.limit.keeper = newKeeper(c)
	c.router = router.New(router.Config{Self: c.self, Boot: cfg.Boot, Timeout: cfg.RequestTimeout, Delays: c.limit.keeper.Delays, Links: c.members.Links()}, c.members, routerView{c}, c.out)
	if err := c.startServices(); err != nil {
		return nil, err
	}
	c.heavy.Behind, c.heavy.Fits, c.heavy.Long.Running.Progress, c.local.Slow = cfg.Behind, cfg.Fits, cfg.ScriptRuns, cfg.SlowRead
	c.At(now)
	c.router.Add(System)
	c.system = &tabletState{id: System}
	c.handleMembership()
	if c.fatal != nil {
		return nil, c.fatal
	}
	return c, nil
}

// openGroups opens the stored replicas and finishes operations that a crash interrupted.
func (c *Core) openGroups() error {
	var stored []kv.Group
	if err := c.store.Groups(func(g kv.Group) error { stored = append(stored, g); return nil }); err != nil {
		return fmt.Errorf("list the stored groups: %w", err)
	}
	for _, g := range stored {
		p := c.namedTablet(g.ID)
		if p == nil {
			return fmt.Errorf("the store holds a log of tablet %d, which cannot be: %w", g.ID, kv.ErrCorrupt)
		}
		if err := c.openGroup(p, g); errors.Is(err, kv.ErrCorrupt) {
			c.quarantine(p, err, g)
		} else if err != nil {
			return err
		}
	}
	return c.clearStages()
}

// At sets the time of the events that follow.
func (c *Core) At(now Now) {
	c.now, c.node.Now = now, now.Mono
	c.clocks.Trust = c.wall.Observe(now.Mono, now.Wall, now.Synced)
	c.members.At(now.Mono)
	c.router.At(now.Mono)
	c.limit.keeper.At(now.Mono)
}

// inBackground lets another goroutine read, if there is one, and then calls done.
func (c *Core) inBackground(read, done func()) {
	if c.cfg.Background == nil {
		read()
		done()
		return
	}
	c.cfg.Background(func(time.Duration) { read() }, done)
}

// Burdened reports whether a heavy write is under way.
func (c *Core) Burdened() bool { return c.heavy.Burdened() }

// Log returns the log messages since the last call.
func (c *Core) Log() []eventlog.Entry { return c.log.Take() }

// Err returns the error that stopped the node, or nil while it runs.
func (c *Core) Err() error { return c.fatal }

// fail stops the node with an error that it cannot recover from.
func (c *Core) fail(err error) {
	if c.fatal == nil {
		c.fatal = err
		c.local.Stop() // the store may hold writes that are not on disk
		c.log.Error("the node stops serving", "error", err)
	}
}
