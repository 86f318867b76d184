package indexing

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/ft"
	"github.com/quorddb/quord/internal/redis/search/scan"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// gatherFor is how long a few pending keys wait for others, unless a search needs them.
	gatherFor = 20 * time.Millisecond
	// enoughKeys is the number of pending keys at which a round is due at once.
	enoughKeys = 512
	// retryAfter is the pause after a round that could not read the store.
	retryAfter = 5 * time.Second
)

// Config configures a Service.
type Config struct {
	Store kv.Store
	// Bytes bounds the memory of all shards; 0 means DefaultBytes.
	Bytes int64
	// Uses is called with the memory of all shards whenever that has changed by more than a MiB. It may be nil.
	Uses func(bytes int64)
	// Commands is shared with the sessions of the node. It may be nil.
	Commands *ft.Commands
	// Lanes is half the number of processors, or 0.
	Lanes int
	// Pending bounds the pending keys of a replica, and the documents in a step of a walk; 0 means defaultPending. Tests lower it.
	Pending int
}

// maxRounds bounds the concurrent rounds of a node.
func (c *Config) maxRounds() int { return max(4, c.Lanes) }

// maxIdleRounds bounds the idle rounds, for which no search or heir waits. They take an eighth of the processors, or one.
func (c *Config) maxIdleRounds() int { return max(1, c.Lanes/4) }

// DefaultBytes is the default of Config.Bytes.
const DefaultBytes = 128 << 20

// Service holds the shards of a node.
type Service struct {
	serving.Passive
	cfg  Config
	node *serving.Host

	indexed []*Replica // the replicas with at least one index
	queue   []*Replica // the replicas with work, first in, first out
	// rounds counts the running rounds, and idleRounds the idle ones among them.
	rounds, idleRounds int
	// progress counts the rounds that have succeeded.
	progress uint64
	// stepping is set during Step. again is set if Step has to go through the queue once more.
	stepping, again bool

	pendingBytes int // of all replicas
	memory       memory

	// encoded is the catalog that was read last, and decoded its content. Most replicas have the same one.
	encoded []byte
	decoded *catalog.Catalog

	pools pools
	means scan.Means
	large sync.Mutex // held by the round that indexes a large document
}

// New returns a Service without replicas.
func New(cfg Config, node *serving.Host) *Service {
	if cfg.Bytes == 0 {
		cfg.Bytes = DefaultBytes
	}
	if cfg.Pending == 0 {
		cfg.Pending = defaultPending
	}
	return &Service{cfg: cfg, node: node}
}

// decode decodes a catalog. It caches the last result.
func (s *Service) decode(encoded []byte) (*catalog.Catalog, error) {
	if !bytes.Equal(encoded, s.encoded) {
		c, err := catalog.Decode(encoded)
		if err != nil {
			return nil, err
		}
		s.encoded, s.decoded = bytes.Clone(encoded), c
	}
	return s.decoded, nil
}

// enqueue notes that a replica may have work.
func (s *Service) enqueue(r *Replica) {
	if !r.queued {
		r.queued, s.queue = true, append(s.queue, r)
	}
}

// Tick implements serving.Service.
func (s *Service) Tick() {
	s.reviveSome()
	s.Step()
}

// Next implements serving.Service.
func (s *Service) Next() time.Duration {
	next := s.memory.reviveAt()
	for _, r := range s.queue {
		if len(r.waiting) > 0 {
			next = min(next, r.waiting[0].since+patience)
		}
		if s.rounds < s.cfg.maxRounds() && s.idleRounds < s.cfg.maxIdleRounds() && r.mayBegin() { // otherwise the end of a round comes first
			next = min(next, r.dueAt())
		}
	}
	return next
}

// Step serves the searches that need no round, and begins the rounds that are due. The node calls it after it has applied entries.
func (s *Service) Step() {
	if s.stepping { // a round or a search has ended within the call that began it
		s.again = true
		return
	}
	s.stepping = true
	for s.again = len(s.queue) > 0; s.again; {
		s.again = false
		s.stepQueue()
	}
	s.stepping = false
}

// stepQueue visits each replica with work once. One that begins a round goes to the end of the queue.
func (s *Service) stepQueue() {
	var begun []*Replica
	for i := 0; i < len(s.queue); i++ { // the queue may grow meanwhile
		r := s.queue[i]
		r.serveWaiting()
		if r.mayBegin() && s.rounds < s.cfg.maxRounds() && (r.isAwaited() || s.idleRounds < s.cfg.maxIdleRounds() && s.node.Now >= r.dueAt()) {
			s.queue[i], begun = nil, append(begun, r)
			r.beginRound()
		}
	}
	s.queue = slices.DeleteFunc(append(s.queue, begun...), func(r *Replica) bool {
		if r != nil {
			r.queued = r.hasWork() || len(r.waiting) > 0
		}
		return r == nil || !r.queued
	})
}

// Footprint returns the size and the limit of the pending keys and of the shards.
func (s *Service) Footprint() []tablet.Usage {
	return []tablet.Usage{
		{Name: "bytes of keys that wait for indexing", Size: s.pendingBytes, Limit: maxPendingBytes},
		{Name: "bytes of the live documents of indexes", Size: int(s.memory.live()), Limit: int(s.cfg.Bytes)},
	}
}
