package mover

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

const (
	// One _move has at most maxKeys keys, and no further one after maxBytes. At most maxMoves are under way, so that the commands of
	// clients share their batches.
	maxKeys, maxBytes, maxMoves = 256, 1 << 20, 2
	// retryAfter is the pause after a failure, and obstacleAfter that before another look at a key that cannot move.
	retryAfter, obstacleAfter = 100 * time.Millisecond, 5 * time.Second
	// noteEvery is the interval at which the registry gets the progress.
	noteEvery = 2 * time.Second
)

// Mover surveys moves on any node, and carries them out while its node leads the system group.
type Mover struct {
	node    *serving.Host
	now     time.Duration
	surveys []*survey
	move    *move   // nil unless this node carries one out
	rescue  *rescue // likewise
	// proposing is set while a command is on its way to the registry. The next one is not proposed before proposeAt.
	proposing bool
	proposeAt time.Duration
}

// move is the work for one version of the layout.
type move struct {
	carrier
	restarts []registry.Restart // of the registry when the walk began
	back     bool               // the move has turned
	notedAt  time.Duration
}

// carrier is a walk that has the coordinator take the listed keys away.
type carrier struct {
	walk
	mover *Mover
	// refused handles the refusal of a single key.
	refused func(k keys, problem string)
	waiting []keys
	moving  int // requests to the coordinator that are under way
	moved   int64
	// problem tells why the part blocked cannot go on.
	problem string
	blocked *part
}

// keys are those of one _move or _rescue.
type keys struct {
	part     *part
	database uint8
	list     []command.UnmovedKey
	bytes    int64
}

// New returns a Mover without work.
func New(node *serving.Host) *Mover { return &Mover{node: node} }

// Busy reports whether Tick has something to do.
func (m *Mover) Busy() bool {
	r := m.node.Members.Registry()
	return len(m.surveys) > 0 || m.move != nil || m.rescue != nil || (r.Layout().IsMoving() || r.Rescue().Due() || m.registryLags()) && m.node.LeadsSystem()
}

// registryLags reports whether tablets have a newer layout than the registry. At the leader of the system group, only a recovery causes that.
func (m *Mover) registryLags() bool {
	r, slots := m.node.Members.Registry(), m.node.Slots()
	return slots != nil && slots.Layout().Number() > r.Layout().Number() && r.Settings().Has(format.MovedKeys)
}

// Tick takes the next steps.
func (m *Mover) Tick(now time.Duration) {
	m.now = now
	for _, s := range slices.Clone(m.surveys) {
		if s.step(now); s.err != nil || s.Left() == 0 {
			m.surveys = slices.DeleteFunc(m.surveys, func(o *survey) bool { return o == s })
			s.done(s.found, s.err)
		}
	}
	r := m.node.Members.Registry()
	switch l := r.Layout(); {
	case m.registryLags() && m.node.LeadsSystem():
		m.move = nil
		m.propose(registry.Command{AdoptLayout: m.node.Slots().Layout()})
	case !l.IsMoving() || !m.node.LeadsSystem():
		m.move = nil
	default:
		if m.move == nil || m.move.version != l.Version || !slices.Equal(m.move.restarts, r.Restarts()) {
			m.move = m.newMove(r)
		}
		m.move.tick(r.Move())
	}
	m.tickRescue(r)
}

// propose proposes a command, unless another one is under way or has just been.
func (m *Mover) propose(c registry.Command) {
	if m.proposing || m.now < m.proposeAt {
		return
	}
	m.proposing = true
	if n := c.NoteRescue; n != nil && n.Problem != "" {
		m.node.Log.Warn("a recovery has left a key where commands do not find it", "problem", n.Problem)
	}
	m.node.Change(c, func(error) { m.proposing, m.proposeAt = false, m.now+retryAfter }) // the registry shows the effect
}

func (m *Mover) newMove(r *registry.Registry) *move {
	v := &move{carrier: carrier{mover: m, moved: r.Move().Moved}, restarts: r.Restarts(), back: r.Move().Turned != "", notedAt: m.now}
	v.refused = func(k keys, problem string) { v.block(k.part, problem) }
	v.walk = walk{node: m.node, version: r.Layout().Version, query: command.UnmovedQuery{Count: maxKeys}, listed: v.take, failed: v.retry}
	if r.Move().Large {
		v.query.Least = largeKey
	}
	v.begin(slot.All)
	return v
}

// tick takes the next steps. noted is the progress in the registry.
func (v *move) tick(noted registry.Move) {
	m := v.mover
	if v.problem != "" && !v.back {
		m.propose(registry.Command{TurnMove: &registry.TurnMove{Version: v.version, Reason: v.problem}})
		return
	}
	if v.Left() == 0 && v.query.Least > 0 {
		v.query.Least = 0
		v.begin(slot.All)
	}
	v.carry()
	switch {
	case v.Left() == 0 && v.query.Least == 0:
		m.propose(registry.Command{EndMove: &registry.EndMove{Version: v.version}})
	case m.now >= v.notedAt+noteEvery && (noted.Moved != v.moved || noted.Problem != v.problem):
		v.notedAt = m.now
		m.propose(registry.Command{NoteMove: &registry.NoteMove{Version: v.version, Moved: v.moved, Problem: v.problem}})
	}
}

// take handles the keys that a tablet has listed. The next answer begins with those that are left.
func (v *move) take(p *part, u *command.Unmoved) {
	if len(u.Keys) == 0 {
		v.unblock(p)
		v.pass(p, u)
		return
	}
	p.Cursor.next = u.First
	limit := int64(MaxKey)
	if v.back { // there is no other way
		limit = max(limit, cmp.Or(int64(v.mover.node.Long.Memory())<<20, eval.DefaultMemory))
	}
	next := keys{part: p, database: u.Database}
	for _, k := range u.Keys {
		if problem := obstacle(u.Database, k, limit); problem != "" {
			v.block(p, problem)
			return
		}
		if k.Size != command.ExpiredKey {
			next.offer(k)
		}
	}
	if len(next.list) == 0 {
		p.Cursor.after = v.mover.now + retryAfter
		return
	}
	p.Cursor.busy, v.waiting = true, append(v.waiting, next)
}

// offer adds a key if there is room.
func (k *keys) offer(key command.UnmovedKey) {
	if len(k.list) == 0 || !k.part.Cursor.singly && k.bytes+key.Size <= maxBytes {
		k.list, k.bytes = append(k.list, key), k.bytes+key.Size
	}
}

// carry takes a step of the walk, and sends keys that wait.
func (v *carrier) carry() {
	v.step(v.mover.now)
	for len(v.waiting) > 0 && v.moving < maxMoves {
		k := v.waiting[0]
		v.waiting = v.waiting[1:]
		v.send(k)
	}
}

// send has the coordinator move keys.
func (v *carrier) send(k keys) {
	args := [][]byte{[]byte("_move")}
	if v.query.Stranded {
		args[0] = []byte("_rescue")
	}
	for _, key := range k.list {
		if args = append(args, key.Name); v.query.Stranded {
			args = append(args, strconv.AppendUint(nil, uint64(key.Slot), 10))
		}
	}
	cmd := request.NewCommand(args...)
	cmd.Database = k.database
	r := &request.Request{Commands: []request.Command{cmd}, Owner: owner(func(r *request.Request) { v.sent(k, r) })}
	pipeline.AimAtCoordinator(r, v.node.Slots())
	v.moving++
	v.node.Submit(r)
}

// sent handles the coordinator's answer.
func (v *carrier) sent(k keys, r *request.Request) {
	v.moving--
	k.part.Cursor.busy = false
	if r.Failure != nil {
		v.retry(k.part, r.Failure)
		return
	}
	switch n, _, err := resp.IntAt(r.Replies[0]); {
	case err == nil:
		v.moved += n
		v.unblock(k.part)
	case len(k.list) > 1:
		k.part.Cursor.singly = true
	default:
		refusal, _, _ := resp.Parse(r.Replies[0]) // the coordinator has built it
		v.refused(k, aboutKey(k.database, k.list[0].Name, "cannot move: "+string(refusal.Text)))
	}
}

// retry handles a request without a result. No timeout ends a move.
func (v *carrier) retry(p *part, err error) {
	p.Cursor.after = v.mover.now + retryAfter
	if !errors.As(err, new(*request.Failure)) {
		v.block(p, err.Error())
	}
}

func (v *carrier) block(p *part, problem string) {
	v.problem, v.blocked, p.Cursor.after = problem, p, v.mover.now+obstacleAfter
}

func (v *carrier) unblock(p *part) {
	if v.blocked == p {
		v.problem, v.blocked = "", nil
	}
}
