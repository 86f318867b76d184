package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// A search asks each tablet at another moment, so it could miss a key that moves meanwhile, or find it twice. It therefore holds the moves
// before it asks, and releases them afterwards. Both times it learns the coordinator's term and the number of moves that it has taken. If
// these agree, no key has moved. So a hold need not be reliable: it may expire, or get lost with the leadership.

const (
	// maxHold is how long a search holds the moves at most, and maxHolds bounds the searches that do so.
	maxHold  = 5 * time.Second
	maxHolds = 1 << 14
	// turnLength is how long searches or moves may follow each other without a gap while the other side waits.
	turnLength = 100 * time.Millisecond
	// stillWaits is how long a side counts as waiting after a refusal. Its nodes try again sooner.
	stillWaits = 200 * time.Millisecond
)

// side is the searches or the moves.
type side uint8

const (
	searches side = iota
	moves
)

// turns lets searches and moves take turns. Other requests are not concerned.
type turns struct {
	holds  map[string]time.Duration // when they expire, by the tickets of their searches
	moving int                      // requests that move keys, in the queue or in the batch
	taken  uint64                   // all such requests so far

	owner      side
	until      time.Duration // the end of the owner's turn
	waitsUntil [2]time.Duration
}

// admit reports whether a search or a move may begin.
func (t *turns) admit(s side, now time.Duration) bool {
	if s == moves || len(t.holds) >= maxHolds {
		maps.DeleteFunc(t.holds, func(_ string, until time.Duration) bool { return now >= until })
	}
	otherIsBusy := [...]bool{searches: t.moving > 0, moves: len(t.holds) > 0}[s]
	if otherIsBusy || s == t.owner && now >= t.until && now < t.waitsUntil[1-s] {
		t.waitsUntil[s] = now + stillWaits
		return false
	}
	if s != t.owner {
		t.owner, t.until, t.waitsUntil[s] = s, now+turnLength, 0
	}
	return true
}

func movesKeys(commands []request.Command) bool {
	return slices.ContainsFunc(commands, func(c request.Command) bool { return command.MovesKeys(c.Spec) })
}

// HoldMoves handles _holdmoves ticket BEGIN|END while g leads tablet 0. If it returns request.Accepted, the read goes on to the replica,
// which confirms that it leads.
func (c *Coordinator) HoldMoves(g *tablet.Group, r *tablet.Request) request.Outcome {
	t, args := &c.turns, r.Commands[0].Args
	switch {
	case string(args[2]) != "BEGIN":
		delete(t.holds, string(args[1]))
	case !t.admit(searches, c.node.Now):
		return request.KeysMoving
	case len(t.holds) >= maxHolds:
		return request.QueueFull
	default:
		t.holds[string(args[1])] = c.node.Now + maxHold
	}
	r.Waiter = replacedReply{r.Waiter, resp.AppendBulk(nil, fmt.Sprint(g.Term(), t.taken))}
	return request.Accepted
}

// replacedReply is the waiter of a read that only confirms the leader.
type replacedReply struct {
	tablet.Waiter
	reply []byte
}

// Ended implements tablet.Waiter.
func (w replacedReply) Ended(o request.Outcome, replies [][]byte) {
	if o == request.Done {
		replies = [][]byte{w.reply}
	}
	w.Waiter.Ended(o, replies)
}
