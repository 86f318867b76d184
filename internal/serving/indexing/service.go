package indexing

import (
	"bytes"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// maxRounds bounds the rounds of a node at the same time, and maxIdleRounds those for which no search waits.
	maxRounds, maxIdleRounds = 4, 1
	// gatherFor is how long a few pending keys wait for others, unless a search needs them.
	gatherFor = 20 * time.Millisecond
	// enoughKeys are the pending keys that begin a round at once.
	enoughKeys = 512
	// retryAfter is the pause after a round that could not read the store.
	retryAfter = 5 * time.Second
)

// Config configures a Service.
type Config struct {
	Store kv.Store
	// Bytes bounds the memory of all shards; 0 means DefaultBytes.
	Bytes int64
	// Uses is told the memory of all shards when it has changed. It may be nil.
	Uses func(bytes int64)
	// Pending bounds the pending keys of a replica, and the documents in a step of a walk; 0 means defaultPending. Tests lower it.
	Pending int
}

// DefaultBytes is the default of Config.Bytes.
const DefaultBytes = 128 << 20

// Service holds the shards of a node.
type Service struct {
	serving.Passive
	cfg  Config
	node *serving.Host

	indexed []*Replica // those with at least one index
	queue   []*Replica // those with work, in the order in which they got it
	// rounds counts the running ones, and idleRounds those of them for which no search waited.
	rounds, idleRounds int
	// progress counts the rounds that have succeeded.
	progress uint64
	// stepping is set during Step, and again if Step has to look at the queue once more.
	stepping, again bool

	pendingBytes int // of all replicas
	memory       memory

	// encoded is the catalog that was read last, and decoded its content. Most replicas have the same one.
	encoded []byte
	decoded *catalog.Catalog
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

// decode returns the catalog with an encoding.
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
		if s.rounds < maxRounds && s.idleRounds < maxIdleRounds && r.mayBegin() { // otherwise the end of a round comes first
			next = min(next, r.dueAt())
		}
	}
	return next
}

// Step serves the searches that can be, and begins the rounds that are due. The node calls it after it has applied entries.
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
		if r.mayBegin() && s.rounds < maxRounds && (r.isAwaited() || s.idleRounds < maxIdleRounds && s.node.Now >= r.dueAt()) {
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

// Footprint returns the size and the limit of what the service holds.
func (s *Service) Footprint() []tablet.Usage {
	return []tablet.Usage{
		{Name: "bytes of keys that wait for indexing", Size: s.pendingBytes, Limit: maxPendingBytes},
		{Name: "bytes of indexes", Size: int(s.memory.bytes), Limit: int(s.cfg.Bytes)},
	}
}
