package node

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/peer"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/audit"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/front/process"
	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/front/web"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/redis/search/ft"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/serving/family"
	"github.com/quorddb/quord/internal/serving/indexing"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// Node is a running node.
type Node struct {
	families  family.Detector // of the sessions
	pipelines core.Pipelines  // likewise

	cfg     config.Serve
	log     *slog.Logger
	build   httpd.Build
	started time.Time

	standalone *Standalone // nil unless the node runs in the place of redis-server
	replaced   []string    // see replacedPasswords

	store     *store.Store
	storeSize process.Sample[store.Metrics] // for INFO
	broken    chan error                    // capacity 1: the reason why the store refuses writes
	loops     *loop.Set                     // nil on a system without them
	worker    *worker
	net       *peer.Transport
	links     *links.Table
	publisher *publisher
	dismissal dismissal
	server    atomic.Pointer[server.Server] // set when the node is a member
	console   *httpd.Server
	pages     *web.Console
	sentinel  sentinelHost
	tls       *tlsHost
	saver     *operator.Saver
	rdb       server.PrepareRDB
	audit     *audit.Log // nil without --audit

	listening   atomic.Bool   // all ports for clients accept connections
	outOfMemory atomic.Bool   // the data of the cluster exceeds maxmemory
	busy        atomic.Uint64 // the bits of web.Machine.Busy
	searchBytes atomic.Int64  // see SearchBytes
	searches    ft.Commands
	self        ident.NodeID
	addrs       registry.Addresses

	ctx    context.Context // ends when the node stops
	cancel context.CancelFunc
	group  sync.WaitGroup

	closing sync.Once
	failed  error
}

// Open starts a node. It returns when the node is a member of its cluster and serves requests, or when ctx ends.
func Open(ctx context.Context, cfg config.Serve, build httpd.Build, log *slog.Logger) (*Node, error) {
	return OpenWith(ctx, cfg, build, log, nil, nil, nil)
}

// Backup makes a backup of the cluster for SAVE or BGSAVE. connect returns a connection to the node that has all rights.
type Backup func(ctx context.Context, connect func() net.Conn) error

// OpenWith is like Open for a node that makes backups or RDB files, or runs in the place of redis-server. The last three arguments
// may be nil.
func OpenWith(ctx context.Context, cfg config.Serve, build httpd.Build, log *slog.Logger, backup Backup, rdb server.PrepareRDB, standalone *Standalone) (*Node, error) {
	key, fresh, err := loadKey(cfg.Dir)
	if err != nil {
		return nil, filesError{err}
	}
	start, err := cfg.Start(fresh)
	if err != nil {
		return nil, err
	}
	l, err := listen(&cfg, standalone)
	if err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, log: log, build: build, started: time.Now(), standalone: standalone, rdb: rdb, broken: make(chan error, 1)}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.sentinel.node = n
	n.saver = operator.NewSaver(nil, log)
	if dump := standalone.dump(); dump != nil {
		n.saver = operator.NewSaver(dump.Save, log)
	} else if backup != nil {
		n.saver = operator.NewSaver(func(ctx context.Context, _ operator.Job) error { return backup(ctx, n.server.Load().ConnectBackup) }, log)
	}
	if shiftable {
		log.Warn("this build is for tests of jumping clocks: its wall clock can be shifted")
	}
	if err := n.open(ctx, l, key, start); err != nil {
		err = errors.Join(err, n.stop())
		l.close() // listeners that no component has taken over
		return nil, withRemedy(err, cfg.Dir)
	}
	return n, nil
}

func (n *Node) open(ctx context.Context, l listeners, key ed25519.PrivateKey, start config.Start) error {
	var err error
	if n.tls, err = newTLSHost(&n.cfg, l, n.log); err != nil {
		return err
	}
	if n.loops, err = loop.NewSet(runtime.GOMAXPROCS(0)); err != nil {
		n.log.Warn("this node is slower, because it cannot poll its sockets itself", "error", err)
	}
	// Open the store first. Its lock prevents two processes from creating a key at the same time. It also creates the
	// data directory and syncs its parent, without which a crash could lose the directory with the key.
	n.store, err = store.Open(n.storeConfig())
	if err != nil {
		return filesError{err}
	}
	if key == nil {
		if key, err = firstKey(n.cfg.Dir, n.store); err != nil {
			return filesError{err}
		}
	}
	if n.standalone == nil { // only that kind of node withdraws the mark at its first write
		if err := WithdrawMark(n.cfg.Dir); err != nil {
			return err
		}
	}
	pub := key.Public().(ed25519.PublicKey) //nolint:forcetypeassert // guaranteed by package ed25519
	n.self = ident.NodeOf(pub)
	if err := n.openAudit(key); err != nil {
		return err
	}
	n.addrs = registry.Addresses{
		RESP: n.cfg.Advertised(l.clientAddr().String()), Peer: n.cfg.Advertised(l.peer.Addr().String()),
	}
	if l.cluster != nil {
		n.addrs.Cluster = n.cfg.Advertised(l.cluster.addr.String())
	}
	if l.http != nil {
		n.addrs.HTTP = n.cfg.Advertised(l.http.Addr().String())
	}
	watch, err := core.ResumeClock(n.store, new(clock).now())
	if err != nil {
		return err
	}
	boot, err := nextBoot(n.store) // its fsync covers the Write of ResumeClock
	if err != nil {
		return err
	}
	if start == config.Resume {
		// An earlier start was interrupted before the node was in a cluster. Start again.
		switch reg, err := registry.Load(n.store); {
		case errors.Is(err, kv.ErrCorrupt) && len(n.cfg.Join) > 0: // get the cluster from other nodes
		case errors.Is(err, kv.ErrCorrupt):
			return fmt.Errorf("%w; start it with --join and the address of another member, which it asks, or replace it by a new node", err)
		case err != nil:
			return err
		case reg == nil:
			if start, err = n.cfg.Start(true); err != nil {
				return err
			}
		}
	}
	cc := n.coreConfig(pub, boot)
	cc.Sign = func(message []byte) []byte { return ed25519.Sign(key, message) }
	cc.Wall, cc.Lanes, cc.Background = watch, n.startLanes(), n.readInBackground
	cc.Sentinel, cc.PlainClients = n.sentinel.config(l), n.tls.plainClients
	n.sentinel.addr = cc.Sentinel.Addr
	cc.Families, cc.Pipelines = &n.families, &n.pipelines
	cc.SlowRead, cc.ScriptRuns = newSlowReads(n.cfg.Memory), n.scriptRuns
	cc.StringBytes = int(sharesOf(cacheMemory(&n.cfg)).strings)
	switch {
	case start == config.Create:
		if err := n.createCluster(&cc); err != nil {
			return err
		}
	case start == config.Join && n.listed() != "":
		cc.Bootstrap = n.newCluster()
		cc.Bootstrap.Own = n.listed()
	case start == config.Join && n.cfg.Init:
		n.log.Warn("this node only joins, because --join does not name it; to create a cluster, the list must have the peer address "+
			"that each node advertises", "peer_addr", n.addrs.Peer, "join", n.cfg.Join)
	}
	opening := elapsed()
	c, err := core.New(cc, new(clock).now())
	if err != nil {
		return err
	}
	if err := n.standalone.checkAlone(c.Membership().Registry()); err != nil {
		return err
	}
	n.store.Evaluated(elapsed() - opening) // the replicas have applied their logs again
	n.replaced = n.replacedPasswords(c.Membership().Registry())
	if err := n.connect(c, l.peer, key, boot); err != nil {
		return err
	}
	n.openConsole(l)
	n.worker.disk.writesFiles = n.store.WritesFiles
	n.spawn(n.watchDisk)
	n.spawn(n.watchDiskSpace)
	n.spawn(n.reclaimSpace)
	n.spawn(n.watchProcessors)
	n.spawn(n.findMembers)
	n.spawn(n.createAuthority)
	n.spawn(n.saveAuthorities)
	if err := n.awaitMember(ctx); err != nil {
		return err
	}
	return n.serve(ctx, l)
}

// spawn runs fn on a goroutine that stop waits for.
func (n *Node) spawn(fn func()) {
	n.group.Add(1)
	go func() {
		defer n.group.Done()
		fn()
	}()
}

// readInBackground implements core.Config.Background.
func (n *Node) readInBackground(read func(now time.Duration), done func()) {
	n.spawn(func() {
		growStack()
		read(monotonic())
		n.worker.inbox.call(func(c *core.Core) {
			if c != nil { // otherwise the worker has ended
				done()
			}
		})
	})
}

// growStack gives a new goroutine the stack that a read needs. While the stack is empty, that costs far less than to double it several
// times within the read.
//
//go:noinline
func growStack() {
	var room [24 << 10]byte
	runtime.KeepAlive(&room)
}

func (n *Node) storeConfig() store.Config {
	tables, _ := splitFiles(allowedFiles(), n.cfg.MaxClients+n.cfg.MaxClients/2) // with those of a Sentinel
	shares := sharesOf(cacheMemory(&n.cfg))
	return store.Config{
		Dir: filepath.Join(n.cfg.Dir, storeDir), OpenTables: tables,
		CacheBytes: shares.blocks, MemTableBytes: shares.memTable, ValueCacheBytes: shares.values,
		CheckpointBytes: shares.journal, ChangesBytes: shares.changes, Compactions: compactionsFor(runtime.GOMAXPROCS(0), n.cfg.Memory),
		Vital:          firstVital,
		LastVital:      lastVital,
		Needless:       statemachine.ListedWithoutValue,
		Plain:          statemachine.IsPlainString,
		Residence:      shares.residence(),
		Logger:         n.log,
		BeforeSlowRead: n.loops.Release,
		OnFailure:      func(err error) { n.broken <- err }, // called only once
	}
}

// growth splits a tablet with more than 8 GiB of data, which is also the largest part that moves at once. A smaller part relieves a
// crowded disk.
var growth = core.Growth{
	MaxBytes: 8 << 30, SmallBytes: 1 << 30, CrowdedBytes: 256 << 20, Busy: 30 * time.Second, Lasting: 10 * time.Minute,
	PerNode: 2, ShareBytes: 256 << 20, ShareRate: 2000, Probation: 10 * time.Minute,
}

func (n *Node) coreConfig(pub ed25519.PublicKey, boot uint64) core.Config {
	var seed [8]byte
	rand.Read(seed[:]) //nolint:errcheck // never fails
	cfg := core.Config{
		Config: membership.Config{
			Key: pub, Boot: boot, Addresses: n.addrs, Zone: n.cfg.Zone, Weight: n.cfg.Weight, Tokens: n.cfg.Tokens,
			Ring: ring.LAN(), Seed: binary.LittleEndian.Uint64(seed[:]), Join: n.cfg.Join, Seeded: len(n.cfg.Join) > 0,
			AsksForToken: n.cfg.AsksForToken(), Token: n.cfg.Token, CommandMemory: commandMemory(&n.cfg), Link: n.linkTo,
			DismissClients: n.dismissClients,
		},
		Store: n.store, MaxValue: int(n.cfg.MaxValue), RequestTimeout: n.cfg.RequestTimeout, Behind: n.store.Behind, MovesSoon: n.store.CheckpointSoon,
		Growth: growth, Version: n.build.Version, OutOfMemory: n.outOfMemory.Store, AccessBytes: int(sharesOf(cacheMemory(&n.cfg)).accesses),
		PageBytes: int(sharesOf(cacheMemory(&n.cfg)).pages), Fits: newHeadroom(&n.cfg, n.store).fits, Withheld: n.store.Withheld, Yield: n.store.Yield, Stopwatch: elapsed,
		DueBytes: sharesOf(cacheMemory(&n.cfg)).due,
		Indexing: indexing.Config{Bytes: int64(n.cfg.SearchMemory), Uses: n.searchBytes.Store, Commands: &n.searches},
	}
	if _, total, err := n.store.DiskSpace(); err != nil {
		n.log.Warn("the room on the disk cannot be measured", "error", err)
	} else {
		cfg.MinFree, cfg.DiskSize = store.MinFree(total), total
	}
	if medium := store.InMemory(filepath.Join(n.cfg.Dir, storeDir)); medium != "" {
		cfg.InMemory = true
		n.log.Warn("the directory is in memory: a restart of this machine loses all its data. Give --dir a place on a disk", "dir", n.cfg.Dir, "on", medium)
	}
	if n.cfg.Loopback() || n.standalone != nil {
		cfg.Ring, cfg.Settle = ring.Local(), 500*time.Millisecond
	}
	return cfg
}

// createCluster creates a new cluster that consists of this node.
func (n *Node) createCluster(cc *core.Config) error {
	if cc.Token.IsZero() {
		var err error
		cc.Token, err = firstToken(n.cfg.Dir)
		if err != nil {
			return err
		}
	}
	b := n.newCluster()
	w, err := cc.NewCluster(b.Init(), wall().UnixMilli())
	if err != nil {
		return err
	}
	if err := commit(n.store, w); err != nil {
		return fmt.Errorf("make a cluster: %w", err)
	}
	n.log.Info("made a new cluster", "cluster", b.Cluster, "replicas", b.Settings.Replicas, "tablets", b.Settings.Tablets,
		"join_token", cc.Token)
	return nil
}

// listed returns the entry of --join that is this node's own address, or "" if there is none. The entry may have the
// name that --peer-addr has, while others are told the IP address.
func (n *Node) listed() string {
	for _, own := range []string{n.addrs.Peer, n.cfg.Advertised(n.cfg.PeerAddr)} {
		if slices.Contains(n.cfg.Join, own) {
			return own
		}
	}
	return ""
}

// newCluster returns the cluster that this node would create, alone or after a vote.
func (n *Node) newCluster() *membership.Bootstrap {
	b := &membership.Bootstrap{List: n.cfg.Join, Creates: n.cfg.Init, Settings: registry.Settings{
		Replicas: n.cfg.Replicas, Tablets: n.cfg.Tablets, ReplaceAfter: n.cfg.ReplaceAfter, Format: registry.Format,
	}}
	b.Parameters = n.cfg.Parameters
	rand.Read(b.Cluster[:]) //nolint:errcheck // never fails
	return b
}

// connect starts the worker and the connections to other nodes.
func (n *Node) connect(c *core.Core, l net.Listener, key ed25519.PrivateKey, boot uint64) error {
	n.worker = newWorker(n.loops.Main(), c, n.store, int(n.cfg.Memory)/8, n.log)
	n.worker.evaluated = n.store.Evaluated
	n.worker.adoptTLS = n.tls.adopt
	n.publisher = newPublisher(n.self, n.cfg.Memory, n.server.Load, n.log)
	n.worker.publisher, n.publisher.notices, c.Notices().Audience.Subscriptions = n.publisher, c.Notices(), n.publisher
	n.links, n.publisher.hub.Links = c.Membership().Links(), c.Membership().Links()
	lk := peerHandler{n.worker, n.publisher}
	gate := make(chan struct{}) // callbacks wait until the worker has its network
	t, err := peer.Open(peer.Config{
		Identity: key, Listener: l, Logger: n.log, Loop: n.loops.Main(),
		Hello:   func(to peer.Peer) peer.Hello { <-gate; return lk.hello(&to, n.addrs.Peer, boot) },
		Check:   func(p peer.Peer) error { <-gate; return lk.check(&p) },
		Handler: lk, Late: lk.late, WatchAll: lk.watchAll,
	})
	if err != nil {
		close(gate)
		n.worker.task.Start(func() {}) // so that the loop can end
		return fmt.Errorf("connect to other nodes: %w", err)
	}
	n.net, n.worker.net, n.publisher.net = t, t, t
	n.spawn(func() { n.worker.task.Run(func() { n.worker.run(n.ctx) }) })
	n.spawn(func() { n.worker.watchStore(n.broken) })
	close(gate)
	return nil
}

// awaitMember waits until the registry contains this node and the number of tablets is known.
func (n *Node) awaitMember(ctx context.Context) error {
	for {
		member := false
		n.worker.do(ctx, func(c *core.Core) { member = c.Slots() != nil && c.Membership().IsMember(n.self) })
		if member {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-n.worker.done:
			if n.worker.cause != nil {
				return n.worker.cause // including ErrLeft: there is no node to return
			}
			return errStopping
		case <-time.After(tickEvery):
		}
	}
}

func (n *Node) serve(ctx context.Context, l listeners) error {
	files := allowedFiles()
	clients, ofSentinel := splitClients(files, n.cfg.MaxClients, l.sentinel != nil)
	if clients < n.cfg.MaxClients {
		n.log.Warn("the limit of clients is below --max-clients, because the system allows this process too few open files (ulimit -n)",
			"clients", clients, "max_clients", n.cfg.MaxClients, "open_files", files)
	}
	if n.cfg.Rescue {
		n.log.Warn(l.rescueWarning())
	}
	room := clientRoomOf(&n.cfg)
	s, err := server.New(server.Config{
		NodeID: n.self.String(), Families: &n.families, Pipelines: &n.pipelines, Loops: n.loops, Password: n.cfg.Password, Replaced: n.replaced, Rescue: n.cfg.Rescue, MaxClients: clients, MaxValue: int(n.cfg.MaxValue), Log: n.log, Gate: n.tls.gate,
		Audit: n.audit, AuditWrites: n.cfg.AuditWrites, Saver: n.saver, RDB: n.rdb, MaxCopies: int64(n.cfg.Memory) / 32, AnswerConsole: n.pages.Answer,
		MaxInput: room.commands, MaxAhead: room.buffers, MaxCommand: room.command, MaxPipelines: max(int64(n.cfg.Memory)/64, 4<<20),
		MaxReplies: room.buffers, MaxSubscribed: int64(n.cfg.Memory) / 16, MaxCached: int64(n.cfg.Memory) / 16,
		MaxSampled: int64(n.cfg.Memory) / 8, Standalone: n.standalone.front(), Searches: &n.searches, Marks: n.publisher,
		Work: n.worker.core.Work(), RequestTimeout: n.cfg.RequestTimeout,
	}, &backend{node: n})
	if err != nil {
		return err
	}
	n.worker.do(n.ctx, func(c *core.Core) {
		n.worker.configure = func(r *registry.Registry) {
			n.auditMembers(n.worker.configured, r)
			s.AdoptUsers(r.Users(), format.Number(r.Settings().Format))
			s.Configure(r.Parameters())
			if self, listed := r.Member(n.self); listed {
				s.SetMember(self.Admitted, len(r.Members()))
			}
		}
		n.worker.configureFront()
		n.warnOfIgnored(c.Membership().Registry().Parameters())
		n.worker.connectMembers(monotonic()) // the first PUBLISH waits for the subscriptions on all members
	})
	n.server.Store(s)
	n.spawn(func() { n.saver.Run(n.ctx) })
	n.spawn(func() { s.Measure(n.ctx) })
	n.spawn(func() { s.Reports().Changes.CatchUp(n.ctx) })
	err = n.standalone.prepare(ctx, n)
	for i := 0; err == nil && i < len(l.clients); i++ {
		err = n.accept(l.clients[i], s.Serve)
	}
	if err == nil && l.unix != nil {
		n.acceptFrom(l.unix, s.Serve)
	}
	if err == nil && l.cluster != nil {
		err = n.accept(l.cluster, s.ServeCluster)
	}
	if err == nil {
		err = n.sentinel.start(l, ofSentinel)
	}
	if err == nil {
		n.spawn(func() { n.standalone.dump().FollowPoints(n.ctx) })
	}
	n.listening.Store(err == nil)
	return err
}

// accept accepts clients at an address.
func (n *Node) accept(at *boundAddress, serve func(net.Listener) error) error {
	l, err := at.listen()
	if err != nil {
		return err
	}
	n.acceptFrom(l, serve)
	return nil
}

func (n *Node) acceptFrom(l net.Listener, serve func(net.Listener) error) {
	n.spawn(func() {
		if err := serve(l); err != nil && !errors.Is(err, server.ErrClosed) {
			n.log.Error("clients are no longer accepted", "address", l.Addr(), "error", err)
		}
	})
}

// Ready returns nil if the node can serve requests, or the reason why it cannot.
func (n *Node) Ready() error {
	err := errors.New("the node has stopped")
	stuck := n.worker.doUnlessStuck(n.ctx, func(c *core.Core) { err = c.Ready() })
	if errors.Is(stuck, errStalled) || n.worker.disk.stalled.Load() {
		return errStalled
	}
	if err == nil && !n.listening.Load() {
		return errNotListening
	}
	return err
}

var errNotListening = errors.New("this node does not accept clients yet")

// expendable is httpd.Config.Expendable.
func (n *Node) expendable(ctx context.Context) (caveat string, err error) {
	return ask(ctx, n.worker, (*core.Core).Expendable)
}

// joined returns nil if this node is part of the ring.
func (n *Node) joined() error {
	var err error
	stuck := n.worker.doUnlessStuck(n.ctx, func(c *core.Core) { err = c.Joined() })
	if errors.Is(stuck, errStalled) {
		return stuck
	} else if stuck != nil {
		return errStopping
	}
	return err
}

// Addresses returns the addresses that the node advertises.
func (n *Node) Addresses() registry.Addresses { return n.addrs }

// Banner returns one line that describes the node.
func (n *Node) Banner() string {
	var cluster ident.ClusterID
	n.worker.do(n.ctx, func(c *core.Core) { cluster = c.Membership().Cluster() })
	line := fmt.Sprintf("quord: clients %s, peers %s", n.addrs.RESP, n.addrs.Peer)
	if n.addrs.Cluster != "" {
		line += ", cluster-aware clients " + n.addrs.Cluster
	}
	if n.sentinel.addr != "" {
		line += ", sentinel " + n.sentinel.addr
	}
	if n.addrs.HTTP != "" {
		line += ", http " + n.addrs.HTTP
	}
	return fmt.Sprintf("%s, node %s, cluster %s", line, n.self, cluster)
}

// Wait returns when the node stops by itself: nil after it has left the cluster, otherwise the cause. After Close it
// returns nil.
func (n *Node) Wait() error {
	<-n.worker.done
	if n.worker.cause == nil || errors.Is(n.worker.cause, membership.ErrLeft) {
		return nil
	}
	return withRemedy(n.worker.cause, n.cfg.Dir)
}

// handOverWithin is the maximum time that Close waits for other nodes to take over leadership.
const handOverWithin = 3 * time.Second

// Close transfers leadership, refuses new clients, finishes running requests and stops. It must be called only once.
func (n *Node) Close(ctx context.Context) error {
	ctx, cancel, unsaved := n.saveAtStop(ctx)
	defer cancel()
	n.saver.Stop(ctx)
	n.handOver(ctx)
	n.sentinel.stop()
	var err error
	if s := n.server.Load(); s != nil {
		err = s.Close(ctx)
	}
	return errors.Join(unsaved, err, n.stop())
}

func (n *Node) handOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, n.links.Wait(handOverWithin, 4))
	defer cancel()
	for {
		left := 0
		if !n.worker.do(ctx, func(c *core.Core) { left = c.HandOver() }) || left == 0 {
			return
		}
		select {
		case <-ctx.Done():
			n.log.Info("stopping although some tablets are still led here", "tablets", left)
			return
		case <-n.worker.done:
			return
		case <-time.After(2 * tickEvery):
		}
	}
}

// stop ends all components that were started.
func (n *Node) stop() error {
	n.closing.Do(func() {
		n.sentinel.stop()
		if n.console != nil {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			// Browsers open connections in advance, and these stay silent until the deadline.
			if err := n.console.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
				n.failed = errors.Join(n.failed, err)
			}
			cancel()
		}
		n.cancel()
		if n.worker != nil && n.net != nil {
			<-n.worker.done
		}
		if n.net != nil {
			n.failed = errors.Join(n.failed, n.net.Close())
			n.publisher.stop()
		}
		if s := n.server.Load(); s != nil {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			n.failed = errors.Join(n.failed, s.Close(ctx))
			cancel()
		}
		n.group.Wait()
		n.loops.Close()
		n.failed = errors.Join(n.failed, n.closeAudit())
		if n.store != nil {
			n.failed = errors.Join(n.failed, n.store.Close())
		}
	})
	return n.failed
}

var _ kv.Store = (*store.Store)(nil)
