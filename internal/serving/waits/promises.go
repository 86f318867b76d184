package waits

import (
	"bytes"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// A client that was told of an element has a promise: until it has tried to take the element, clients that began to wait later
// are not told of it, and the first attempt of a client that has not waited finds nothing. So the client that has waited longest
// gets the element, as in Redis. A promise ends with the attempt, when the client's node declines it, or after promiseLasts.
// A command that does not wait, such as LPOP, can still take the element. Then the client goes on waiting.

// promiseLasts is how long a promise holds up other clients at most, if the node of its client has failed.
const promiseLasts = time.Second

// declineWithin is the shortest timeout of a client that finds only promised elements. A client with several keys may decline one of them
// just after its reply, and a shorter timeout would then hide that element.
const declineWithin = 100 * time.Millisecond

// promise is a promise to a client.
type promise struct {
	ends time.Duration
	to   string // claim.text
}

// claim holds the keys of which a client wants an element.
type claim struct {
	keys   []waitKey
	rivals string // see eval.Rivals
	text   string // the arguments of the condition; equal conditions have the same
}

// claimOf returns the claim of a condition.
func claimOf(t uint32, condition *request.Command) claim {
	cl := claim{rivals: eval.Rivals(condition.Args), text: string(bytes.Join(condition.Args[eval.ConditionStart:], []byte{0}))}
	condition.EachKey(func(database uint8, key []byte) bool {
		if k := (waitKey{t, database, string(key)}); !slices.Contains(cl.keys, k) {
			cl.keys = append(cl.keys, k)
		}
		return true
	})
	return cl
}

// conditionOf returns the condition of a command that waits for data. ok is false for all other commands.
func conditionOf(commands []request.Command) (condition request.Command, ok bool) {
	cmd := &commands[0]
	if len(commands) > 1 || !cmd.Waits() {
		return request.Command{}, false
	}
	condition = request.NewCommand(cmd.Spec.Blocking.Condition(cmd.Args, 0, 0)...)
	condition.Database = cmd.Database
	return condition, true
}

// promised returns the number of elements that are promised to rivals.
func (w *Waits) promised(cl claim) (n int) {
	if cl.rivals == "" {
		return 0
	}
	for _, k := range cl.keys {
		if queue := w.keys[k]; queue != nil {
			n += len(queue.promises[cl.rivals])
		}
	}
	return n
}

// promise notes that a client is about to take an element.
func (w *Waits) promise(t uint32, condition *request.Command, cl claim) {
	if cl.rivals == "" || len(cl.keys) == 0 || len(w.told) >= Limit {
		return
	}
	queue := w.queue(w.source(t, condition, cl))
	if queue.promises == nil {
		queue.promises = map[string][]promise{}
	}
	end := w.node.Now + w.node.Links.Wait(promiseLasts, 2)
	queue.promises[cl.rivals] = append(queue.promises[cl.rivals], promise{end, cl.text})
	if queue.lookAt == 0 {
		w.lookLater(queue, end)
	}
}

// maxSources bounds the keys that source looks at.
const maxSources = 16

// source returns the key of which a client will take an element: the first one with an element that is not promised.
func (w *Waits) source(t uint32, condition *request.Command, cl claim) waitKey {
	for _, k := range cl.keys[:min(len(cl.keys)-1, maxSources)] {
		one := request.NewCommand(eval.ConditionOn(condition.Args, k.key)...)
		one.Database = condition.Database
		ready, o := w.check(&wait{tablet: t, commands: []request.Command{one}})
		if o == request.Done && ready > w.promised(claim{keys: []waitKey{k}, rivals: cl.rivals}) {
			return k
		}
	}
	return cl.keys[len(cl.keys)-1]
}

// endPromise ends the promise of a client that has tried to take an element, and tells others of those that it has left, or has put
// back. The last promise to equal clients ends first: an older one may be that of a client that has gone.
func (w *Waits) endPromise(cl claim) {
	for _, k := range cl.keys {
		queue := w.keys[k]
		if queue == nil {
			continue
		}
		list := queue.promises[cl.rivals]
		if i := lastPromise(list, cl.text); i >= 0 {
			queue.promises[cl.rivals] = slices.Delete(list, i, i+1)
			break
		}
	}
	for _, k := range cl.keys {
		if queue := w.keys[k]; queue != nil {
			w.wake(queue)
		}
	}
}

func lastPromise(list []promise, to string) int {
	for i := len(list) - 1; i >= 0; i-- {
		if list[i].to == to {
			return i
		}
	}
	return -1
}

// expirePromises ends the promises that have lasted too long, and returns when the next one ends.
func (queue *waitQueue) expirePromises(now time.Duration) (next time.Duration) {
	next = tablet.Never
	for rivals, list := range queue.promises {
		list = slices.DeleteFunc(list, func(p promise) bool { return p.ends <= now })
		queue.promises[rivals] = list
		if len(list) == 0 {
			delete(queue.promises, rivals)
		} else {
			next = min(next, list[0].ends)
		}
	}
	return next
}

// MustYield reports whether the elements that a command would find are for clients that have waited longer, and perhaps come just
// before it in the log. Otherwise its client may take one, and has a promise from now on.
func (w *Waits) MustYield(t uint32, commands []request.Command) bool {
	if len(w.keys) == 0 {
		return false
	}
	if len(commands) > 1 {
		return w.hasRivals(t, commands)
	}
	condition, ok := conditionOf(commands)
	if !ok {
		return false
	}
	cl := claimOf(t, &condition)
	if w.awaited(cl) {
		return true
	}
	if promised := w.promised(cl); promised > 0 {
		if ready, o := w.check(&wait{tablet: t, commands: []request.Command{condition}}); o == request.Done && ready <= promised {
			return true
		}
		w.promise(t, &condition, cl)
	}
	return false
}

// hasRivals reports whether other clients wait for, or have a promise of, what one of the commands would take.
func (w *Waits) hasRivals(t uint32, commands []request.Command) bool {
	for i := range commands {
		if condition, ok := conditionOf(commands[i : i+1]); ok {
			if cl := claimOf(t, &condition); w.awaited(cl) || w.promised(cl) > 0 {
				return true
			}
		}
	}
	return false
}

// awaited reports whether rivals wait.
func (w *Waits) awaited(cl claim) bool {
	return cl.rivals != "" && slices.ContainsFunc(cl.keys, func(k waitKey) bool {
		queue := w.keys[k]
		return queue != nil && queue.rivals[cl.rivals] > 0
	})
}

// attemptWaiter is the tablet.Waiter of an attempt to take an element.
type attemptWaiter struct {
	tablet.Waiter
	waits *Waits
	claim claim
}

// Ended implements tablet.Waiter.
func (w *attemptWaiter) Ended(o request.Outcome, replies [][]byte) {
	w.waits.tried = append(w.waits.tried, w.claim)
	w.Waiter.Ended(o, replies)
}

// NoteAttempt returns the waiter for a write. If that is an attempt to take an element, the promise ends with it.
func (w *Waits) NoteAttempt(t uint32, commands []request.Command, waiter tablet.Waiter) tablet.Waiter {
	if len(w.told) == 0 {
		return waiter
	}
	condition, ok := conditionOf(commands)
	if !ok {
		return waiter
	}
	cl := claimOf(t, &condition)
	if w.promised(cl) == 0 {
		return waiter
	}
	return &attemptWaiter{waiter, w, cl}
}
