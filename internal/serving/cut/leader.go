package cut

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

// step is the kind of a request. The numbers are on the wire.
type step uint8

const (
	begin step = iota + 1 // to tablet 0: make the cut, or tell how it has ended
	probe
	hold
	confirm
	mark // like begin, for a cursor of the history. It is the cut of the backup 0, and the index tells its callers apart
)

// order is the argument of a request.
type order struct {
	step                   step
	backup, attempt, index uint64
}

const cutCommand = "_cut"

func (o order) command() request.Command {
	b := []byte{byte(o.step)}
	for _, n := range [...]uint64{o.backup, o.attempt, o.index} {
		b = binary.AppendUvarint(b, n)
	}
	return request.NewCommand([]byte(cutCommand), b)
}

func decodeOrder(b []byte) (o order, ok bool) {
	r := codec.NewReader(b)
	o = order{step(r.Byte()), r.Uvarint(), r.Uvarint(), r.Uvarint()}
	return o, r.Done() && o.step >= begin && o.step <= mark && (o.step != begin || o.backup != 0)
}

// Begin returns the read with which tablet 0 is asked for the cut of a backup, whose number is not 0. The reply is null while the cut
// is under way; the caller then asks again. In the end it is an admin.Cut as JSON, or an error.
func Begin(backup uint64) request.Command { return order{step: begin, backup: backup}.command() }

// Mark is like Begin for a cut that only yields a cursor: no replica keeps a snapshot, and a backup may be running. The caller chooses a
// random number.
func Mark(caller uint64) request.Command { return order{step: mark, index: caller}.command() }

// Serve handles a request at the leader of its tablet. If it returns request.Accepted, the waiter receives the outcome.
func (n *Node) Serve(g *tablet.Group, r *tablet.Request) request.Outcome {
	w := r.Waiter
	o, ok := decodeOrder(r.Commands[0].Args[1])
	if !ok {
		return request.Invalid
	}
	switch o.step {
	case begin:
		w.Ended(request.Done, [][]byte{n.begin(g, o.backup)})
		return request.Accepted
	case mark:
		w.Ended(request.Done, [][]byte{n.mark(g, o.index)})
		return request.Accepted
	case hold:
		outcome := g.ProposeCut(n.node.Now, o.backup, o.attempt, w)
		if outcome == request.Accepted {
			n.holds[g] = held{o.backup, o.attempt, n.node.Now + holdFor(n.node, o.attempt)}
		}
		return outcome
	case confirm:
		r.Waiter = &confirmation{w, n, g, o}
	}
	return g.Read(n.node.Now, r)
}

// begin begins the cut of a backup unless it has begun, and returns the reply of Begin.
func (n *Node) begin(g *tablet.Group, backup uint64) []byte {
	if other, until := n.shelf.running, n.shelf.runningUntil; other != backup && n.node.Now < until {
		if n.inDoubt(other) {
			return resp.AppendNull(nil)
		}
		return resp.AppendError(nil, fmt.Sprintf(
			"ERR another backup is running, and only one can; if its command has died, it ends in %v", (until-n.node.Now).Round(time.Second)))
	}
	if m := n.maker; m == nil || m.backup != backup || m.term != g.Term() {
		n.maker = &maker{node: n.node, host: n.host, leader: g, term: g.Term(), backup: backup}
		n.Announce(&wire.BackupNotice{Backup: backup, State: wire.BackupRuns})
	}
	if n.maker.running() {
		return resp.AppendNull(nil)
	}
	return n.maker.result
}

// maxMarks bounds the cuts for cursors that wait, or whose results are kept.
const maxMarks = 64

// mark begins the cut for a caller of Mark unless it has begun, and returns the reply.
func (n *Node) mark(g *tablet.Group, caller uint64) []byte {
	i := slices.IndexFunc(n.marks, func(m *maker) bool { return m.caller == caller })
	switch {
	case i >= 0 && !n.marks[i].running():
		return n.marks[i].result
	case i >= 0:
	case len(n.marks) == maxMarks && n.marks[0].running():
		return resp.AppendError(nil, "TRYAGAIN too many readers ask for a first cursor")
	default:
		n.marks = append(n.marks[max(len(n.marks)+1-maxMarks, 0):], &maker{node: n.node, host: n.host, leader: g, term: g.Term(), caller: caller})
	}
	return resp.AppendNull(nil)
}

// doubtFor is how long the other nodes have to tell that a backup has ended.
const doubtFor = time.Second

// inDoubt reports whether this node waits for word of the end of a backup, which it may have missed. It asks the others at most once
// in three times doubtFor, so that each new backup gets its refusal.
func (n *Node) inDoubt(backup uint64) bool {
	if n.doubtUntil == 0 || n.node.Now >= n.doubtUntil+2*doubtFor {
		n.doubtUntil = n.node.Now + n.node.Links.Wait(doubtFor, 1)
		n.Announce(&wire.BackupNotice{Backup: backup, State: wire.BackupInDoubt})
	}
	return n.node.Now < n.doubtUntil
}

// holdFor returns the time after which a hold ends by itself. Later attempts take more, because a slow cluster must get a backup, too.
// The round trips are for the slowest hold with its majority, and for the confirmation.
func holdFor(node *serving.Host, attempt uint64) time.Duration {
	return node.Links.Wait(250*time.Millisecond<<(min(max(attempt, 2), maxAttempts)-2), 5)
}

// holds are the holds of the replicas on this node.
type holds map[*tablet.Group]held

type held struct {
	backup, attempt uint64
	until           time.Duration
}

func (all holds) expire(now time.Duration) {
	for g, h := range all {
		if now >= h.until {
			all.release(g, h.backup, h.attempt)
		}
	}
}

// release ends a hold, unless it belongs to another attempt.
func (all holds) release(g *tablet.Group, backup, attempt uint64) {
	if h := all[g]; h.backup == backup && h.attempt == attempt {
		g.Release()
		delete(all, g)
	}
}

// confirmed is the reply of a tablet that confirms its Cut.
type confirmed struct {
	Layout  uint64          `json:"layout"`
	Tablet  admin.CutTablet `json:"tablet"`
	History history.ID      `json:"history,omitempty"`
}

// confirmation completes the answer to confirm, after a read that has confirmed the leader.
type confirmation struct {
	tablet.Waiter
	all   *Node
	group *tablet.Group
	order order
}

// Ended implements tablet.Waiter.
func (w *confirmation) Ended(o request.Outcome, _ [][]byte) {
	w.all.holds.release(w.group, w.order.backup, w.order.attempt)
	if o != request.Done {
		w.Waiter.Ended(o, nil)
		return
	}
	reply := []byte{}
	if c := w.group.LastCut(w.order.index); c != nil {
		reply = mustMarshal(confirmed{c.Layout().Number(), admin.CutTablet{
			Slots: [2]int{int(c.Slots().First), int(c.Slots().Last())}, Index: int64(c.Index), TimeMillis: c.Time,
			Keys: c.Sizes.Keys.Total(), Bytes: c.Sizes.Bytes.Total(), Nodes: followersFirst(w.group.Descriptor(), w.all.node.Self),
		}, c.History})
	}
	w.Waiter.Ended(o, [][]byte{reply})
}

func followersFirst(d *tablet.Descriptor, leader ident.NodeID) (nodes []string) {
	for _, r := range d.Replicas {
		if r.Node != leader {
			nodes = append(nodes, r.Node.String())
		}
	}
	return append(nodes, leader.String())
}

func mustMarshal(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // v has only numbers and strings
	}
	return b
}
