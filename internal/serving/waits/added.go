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
		if counts[k] == maxAdditionsToOne || !w.hasReaders(k) {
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

// hasReaders reports whether a client waits for a key in XREAD.
func (w *Waits) hasReaders(k waitKey) bool {
	waiting := w.keys[k]
	return waiting != nil && slices.ContainsFunc(waiting.lines, func(l *line) bool { return l.stake == nil })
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

// tellAdded answers the readers that wait for the added entries. changed are the changes of this turn; the retry of an old write has none.
func (w *Waits) tellAdded(added []addition, changed []Change) {
	if len(added) == 0 {
		return
	}
	isChanged := map[Change]bool{}
	for _, change := range changed {
		isChanged[change] = true
	}
	room := maxTold
	for _, a := range added {
		if !isChanged[Change{waitKey: a.key}] || !w.hasReaders(a.key) {
			continue
		}
		answer := a.entry.Answer()
		for _, l := range slices.Clone(w.keys[a.key].lines) {
			if l.stake != nil || len(l.places) == 0 || !a.entry.Ends(l.places[0].part().Args) {
				continue
			}
			for ; len(l.places) > 0 && len(answer) <= room; room -= len(answer) {
				q := l.places[0].wait
				w.remove(q)
				q.waiter.Ended(request.Done, [][]byte{answer})
			}
		}
	}
}
