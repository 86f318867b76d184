package waits

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// waitQueue holds the conditions on one key, the client that waits for the longest time first.
type waitQueue struct {
	key   waitKey
	list  []*wait
	ended int // number of ended ones in list, less than half
	// texts and rivals count the others by wait.text and claim.rivals.
	texts, rivals map[string]int
	// promises holds the promises to clients, in the order in which they end, by claim.rivals.
	promises map[string][]promise
	lookAt   time.Duration // when the first promise ends; 0 if the queue is not in Waits.told
}

// add adds a condition.
func (queue *waitQueue) add(q *wait) {
	at, _ := slices.BinarySearchFunc(queue.list, q.since, func(o *wait, since time.Duration) int {
		return cmp.Or(cmp.Compare(o.since, since), -1) // behind those of the same time
	})
	queue.list = slices.Insert(queue.list, at, q)
	if queue.texts == nil {
		queue.texts, queue.rivals = map[string]int{}, map[string]int{}
	}
	queue.texts[q.claim.text]++
	queue.rivals[q.claim.rivals]++
}

// remove removes a condition that has ended. Thousands may end at once, so the list is shortened only if half of it has ended. wake may
// still use the old one.
func (queue *waitQueue) remove(q *wait) {
	decrease(queue.texts, q.claim.text)
	decrease(queue.rivals, q.claim.rivals)
	queue.ended++
	if 2*queue.ended < len(queue.list) {
		return
	}
	others := make([]*wait, 0, len(queue.list)-queue.ended)
	for _, o := range queue.list {
		if !o.ended {
			others = append(others, o)
		}
	}
	queue.list, queue.ended = others, 0
}

func decrease(counts map[string]int, text string) {
	if counts[text]--; counts[text] == 0 {
		delete(counts, text)
	}
}

// wait is one condition.
type wait struct {
	tablet   uint32
	commands []request.Command // one internal command
	since    time.Duration     // when the client began to wait
	until    time.Duration
	claim    claim
	ticket   string // see command.Ticket
	waiter   tablet.Waiter
	from     ident.NodeID // the node that waits
	index    int          // in Waits.ends
	ended    bool
}

// waitHeap sorts conditions by the time at which they end.
type waitHeap []*wait

// Len implements heap.Interface.
func (h waitHeap) Len() int { return len(h) }

// Less implements heap.Interface.
func (h waitHeap) Less(i, j int) bool { return h[i].until < h[j].until }

// Swap implements heap.Interface.
func (h waitHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

// Push implements heap.Interface.
func (h *waitHeap) Push(x any) {
	w := x.(*wait)
	w.index = len(*h)
	*h = append(*h, w)
}

// Pop implements heap.Interface.
func (h *waitHeap) Pop() any {
	last := len(*h) - 1
	w := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return w
}
