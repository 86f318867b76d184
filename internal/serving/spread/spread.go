package spread

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

const (
	// maxKeys bounds the keys of a round, and maxKeyBytes each of them.
	maxKeys, maxKeyBytes = 1024, 1024
	// Limit bounds the rounds under way.
	Limit = 1024
	// noticeable is the time from which on the wait of a refused read counts towards the timeout of its client. The router does not merge
	// reads that have a deadline.
	noticeable = 50 * time.Millisecond
)

// Host is what the service needs besides a serving.Host.
type Host interface {
	// Read passes a read to this node's replica of a tablet, like router.Tablets. The tablet may be unknown.
	Read(t uint32, r tablet.Request) request.Outcome
	// Served reports the bytes and the lookups of an answer of that replica.
	Served(bytes int, lookups wire.Lookups)
}

// Reads is the service. It has the reads of this node's clients, and answers those of other nodes.
type Reads struct {
	node    *serving.Host
	host    Host
	timeout time.Duration // of a request

	queue   []read   // for the next rounds
	rounds  []*round // under way, by their tickets
	ticket  uint64   // the last one
	tablets map[uint32]*known
	body    []byte // reused for each message
}

// known is the service's state of a tablet.
type known struct {
	floor floor
	// ticket is that of the latest round with keys of the tablet, and share is the number of their share.
	ticket uint64
	share  int32
}

type floor struct {
	index uint64
	asked time.Duration // when the round began that has brought it
}

// holds reports whether a floor is still valid.
func (f floor) holds(now time.Duration) bool {
	return f.index == 0 || now-f.asked <= pipeline.FloorLife
}

// New returns the service. The tickets depend on the boot, so that a late answer to an earlier process matches no round.
func New(node *serving.Host, host Host, timeout time.Duration) *Reads {
	return &Reads{node: node, host: host, timeout: timeout, ticket: node.Boot << 40, tablets: map[uint32]*known{}}
}

var unavailable = &request.Failure{Outcome: request.Busy, Message: "the keys have to be read from each tablet"}

// Submit takes a Spread request, which begins with the next Flush. Its commands have the same name and database.
func (s *Reads) Submit(req *request.Request) {
	first := &req.Commands[0]
	number := slices.Index(commands[:], first.Spec.Name)
	rd := read{req: req, kind: kind{command: uint8(number), database: first.Database}, arrived: s.node.Now}
	long := false
	for i := range req.Commands {
		keys := req.Commands[i].Args[1:]
		rd.keys += len(keys)
		long = long || slices.ContainsFunc(keys, func(key []byte) bool { return len(key) > maxKeyBytes })
	}
	if number < 0 || long || rd.keys > maxKeys || req.Deadline != 0 {
		req.End(nil, unavailable)
		return
	}
	s.queue = append(s.queue, rd)
}

// Queued reports whether Flush has work.
func (s *Reads) Queued() bool { return len(s.queue) > 0 }

// Flush begins the rounds for all reads in the queue.
func (s *Reads) Flush() {
	for s.Queued() {
		reads := s.queue
		s.queue = make([]read, 0, min(len(reads), maxKeys))
		slices.SortStableFunc(reads, func(a, b read) int { return a.kind.compare(b.kind) })
		for len(reads) > 0 {
			n, keys := 0, 0
			for ; n < len(reads) && reads[n].kind == reads[0].kind && keys+reads[n].keys <= maxKeys; n++ {
				keys += reads[n].keys
			}
			s.begin(reads[:n], keys)
			reads = reads[n:]
		}
	}
}

// refuse ends a read without replies, unless it has ended.
func (s *Reads) refuse(rd *read, f *request.Failure) {
	req := rd.req
	if req == nil {
		return
	}
	if s.node.Now-rd.arrived >= noticeable {
		req.Deadline = rd.arrived + s.timeout
	}
	rd.req = nil
	req.End(nil, f)
}

// Receive implements serving.Service.
func (s *Reads) Receive(from ident.NodeID, m any) {
	switch m := m.(type) {
	case *wire.KeysRequest:
		s.serve(from, m)
	case *wire.KeysReply:
		s.take(from, m)
		s.Flush()
	}
}

// find returns the position of a round under way.
func (s *Reads) find(ticket uint64) (int, bool) {
	return slices.BinarySearchFunc(s.rounds, ticket, func(r *round, ticket uint64) int { return cmp.Compare(r.ticket, ticket) })
}

// Next implements serving.Service. No floor of a round holds for longer.
func (s *Reads) Next() time.Duration {
	if len(s.rounds) == 0 {
		return tablet.Never
	}
	return s.rounds[0].begun + min(pipeline.FloorLife, s.timeout/3)
}

// Tick implements serving.Service. It gives up the rounds that take too long, and lets the router ask other nodes.
func (s *Reads) Tick() {
	for s.Next() <= s.node.Now {
		s.rounds[0].giveUp(func(sh *share) bool {
			s.node.Router.Doubt(sh.tablet, sh.leader)
			return true
		})
	}
}

// NodeDown implements serving.Service.
func (s *Reads) NodeDown(node ident.NodeID) {
	for _, r := range slices.Clone(s.rounds) {
		r.giveUp(func(sh *share) bool { return sh.leader == node })
	}
}

// Expire is Tick for a worker that waits for its disk, and cannot call Flush.
func (s *Reads) Expire() {
	s.Tick()
	for i := range s.queue {
		s.refuse(&s.queue[i], unavailable)
	}
	s.queue = nil
}

// Stop refuses all reads.
func (s *Reads) Stop() {
	for len(s.rounds) > 0 {
		s.rounds[0].giveUp(func(*share) bool { return true })
	}
	s.Expire()
}

// Len returns the number of rounds under way.
func (s *Reads) Len() int { return len(s.rounds) }
