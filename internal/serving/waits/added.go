package waits

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/types/stream"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// The next command after an XADD may remove the entry before a waiting XREAD has read it. So the leader takes the entry from the XADD
// itself, and sends it as the answer. The client's node reads the stream all the same, and uses the answer if the entry has gone.

// maxAdded is the size of the longest XADD whose entry is sent in this way.
const maxAdded = 1 << 20

// maxTold bounds the bytes of such answers in one turn. Further readers are only woken.
const maxTold = 4 << 20

var xadd = command.Lookup([]byte("xadd"))

// addition is an XADD to a stream for which readers wait.
type addition struct {
	key   waitKey
	at    int // among the commands of its write
	args  [][]byte
	entry *stream.Added // after the write
}

// additionWaiter is the tablet.Waiter of a write with additions.
type additionWaiter struct {
	tablet.Waiter
	waits *Waits
	list  []addition
}

// maxAdditions bounds those of one write. A reader needs only the first one to its stream that succeeds.
const maxAdditions, maxAdditionsToOne = 256, 4

// NoteAdditions returns the waiter for a write, which may add entries for which readers wait.
func (w *Waits) NoteAdditions(t uint32, commands []request.Command, waiter tablet.Waiter) tablet.Waiter {
	var list []addition
	counts := map[waitKey]int{}
	for i := 0; i < len(commands) && len(w.keys) > 0 && len(list) < maxAdditions; i++ {
		c := &commands[i]
		if c.Spec != xadd {
			continue
		}
		k := waitKey{t, c.Database, string(c.Args[1])}
		if queue := w.keys[k]; queue == nil || queue.rivals[""] == 0 || counts[k] == maxAdditionsToOne {
			continue
		}
		size := 0
		for _, arg := range c.Args {
			size += len(arg) + 1
		}
		if counts[k]++; size <= maxAdded {
			own, _ := request.Clone(commands[i : i+1]) // their sender may reuse them when it gives up
			list = append(list, addition{key: k, at: i, args: own[0].Args})
		}
	}
	if list == nil {
		return waiter
	}
	return &additionWaiter{waiter, w, list}
}

// CountLookups implements tablet.LookupCounter.
func (w *additionWaiter) CountLookups(found, missed uint64) {
	if counter, ok := w.Waiter.(tablet.LookupCounter); ok {
		counter.CountLookups(found, missed)
	}
}

// Ended implements tablet.Waiter.
func (w *additionWaiter) Ended(o request.Outcome, replies [][]byte) {
	for _, a := range w.list {
		if o == request.Done && a.at < len(replies) {
			a.entry = stream.AddedBy(a.args, replies[a.at])
		}
		if a.entry != nil {
			w.waits.added = append(w.waits.added, a)
		}
	}
	w.Waiter.Ended(o, replies)
}

// tellAdded answers the readers that wait for an added entry. changed are the changes of this turn; the retry of an old write has none.
// It returns what is left of room, which bounds the bytes of the answers.
func (w *Waits) tellAdded(a addition, changed []Change, room int) int {
	queue := w.keys[a.key]
	if queue == nil || queue.rivals[""] == 0 || !slices.Contains(changed, Change{waitKey: a.key}) {
		return room
	}
	answer := a.entry.Answer()
	for _, q := range queue.list {
		if len(answer) <= room && !q.ended && q.claim.rivals == "" && a.entry.Ends(q.commands[0].Args) {
			room -= len(answer)
			w.remove(q)
			q.waiter.Ended(request.Done, [][]byte{answer})
		}
	}
	return room
}
