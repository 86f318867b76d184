package loop

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// Kind is the place of a task in a round.
type Kind uint8

// The kinds, in their order.
const (
	// prompt is a Client whose latest input needed no other task, as a read does. Its steps come first, and also between those of others.
	prompt Kind = iota
	// Client serves one client.
	Client
	// Reader reads from a peer.
	Reader
	// Worker takes the input of all clients and peers.
	Worker
	// Writer writes to a peer or to the disk.
	Writer
	kinds
)

const (
	// Patience is the interval at which the driver is checked. It is replaced if two checks find it in the same step of a task.
	Patience = 2 * time.Millisecond
	// maxSteps and maxTime bound the steps of one kind in a round, so that no number of clients starves the peers or the worker.
	maxSteps = 256
	maxTime  = 5 * time.Millisecond
	// checkEvery is the number of steps after which a round checks the time, and looks for prompt clients if one has come within promptFor
	// rounds. The replies to the writes of a whole sync would delay them for long.
	checkEvery = 4
	promptFor  = 256
	// longStep is the mean time of a client's step from which an idle processor takes part in the round: for TLS, pipelines, or reads from
	// the tables. For shorter steps, waking it costs more than it gives.
	longStep = 12 * time.Microsecond
	// longWrite is the same for clients that need the worker. Their requests would have to come back from the other processor's cache.
	longWrite = 40 * time.Microsecond
	// hotFor is how long a busy loop keeps its thread while it waits. A longer wait is left to Go's poller, which is cheaper for an idle node.
	hotFor = time.Millisecond
	// After a wait of coldAfter, a loop counts as busy only after warmUp further ones. The few events around a tick are no load.
	coldAfter = 20 * time.Millisecond
	warmUp    = 4
	// yieldEvery is how long the driver runs until it calls Go's scheduler. After 10 ms, the scheduler's monitor thread would take its
	// processor away, often during a wait, and then wake up every 20 us for a while.
	yieldEvery = 8 * time.Millisecond
)

// Loop is one thread's tasks and sockets.
type Loop struct {
	poller *poller
	stacks stacks
	// step increases before and after each step of a task, so it is odd during one. The goroutine that makes it even is the driver.
	step    atomic.Uint64
	current atomic.Pointer[Task] // of the latest step
	// spare is the number of drivers that may still wait on their thread, and so keep a processor. Slow steps count too, and the loops of
	// a Set share it. While no processor is idle, new goroutines wait for Go's monitor thread, which then runs every 20 us.
	spare *atomic.Int32
	// These belong to the driver.
	hot  bool // the latest wait was short
	cold int  // number of waits until it can be hot
	next Kind // of the round
	// scheduled is when Go's scheduler last resumed the driver.
	scheduled time.Time
	// promptLeft is the number of rounds for which prompt clients are expected.
	promptLeft int

	mu        sync.Mutex
	awake     [kinds]queue // guarded by mu
	conns     []*Conn      // guarded by mu: by file descriptor
	users     int          // guarded by mu: open connections, unfinished tasks, and one until Close
	asleep    bool         // guarded by mu: the driver waits, and has not been interrupted
	watch     *time.Timer  // guarded by mu: calls check
	watched   uint64       // guarded by mu: step at the latest check
	idle      bool         // guarded by mu: the driver waits in Go's poller or has ended, so it needs no checks
	unwatched bool         // guarded by mu: see Set.Unwatch
}

// New starts a loop. It returns nil on a system without loops.
func New() (*Loop, error) {
	spare := new(atomic.Int32)
	spare.Store(int32(runtime.GOMAXPROCS(0) - 1))
	return newLoop(spare)
}

func newLoop(spare *atomic.Int32) (*Loop, error) {
	p, err := newPoller()
	if p == nil {
		return nil, err
	}
	l := &Loop{poller: p, spare: spare, users: 1}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.watch = time.AfterFunc(Patience, l.check)
	go l.drive()
	return l, nil
}

// Close ends the loop as soon as all its tasks have ended and all its connections are closed. It does not wait. It is called once.
func (l *Loop) Close() {
	if l != nil {
		l.dropUser()
	}
}

// addUser keeps the loop running until dropUser. It returns false if there is no loop any more.
func (l *Loop) addUser() bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users == 0 {
		return false
	}
	l.users++
	return true
}

func (l *Loop) dropUser() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users--; l.users == 0 {
		l.interrupt()
	}
}

// drive runs rounds until the loop ends, or another goroutine has taken over. A new driver goes on with the next kind, so that slow tasks
// of one kind starve no other.
func (l *Loop) drive() {
	for l.scheduled = time.Now(); l.poll(); l.yield() {
		for l.next < kinds {
			if l.next++; !l.serve(l.next-1, l.due(l.next-1)) {
				return
			}
		}
		l.next, l.promptLeft = 0, max(l.promptLeft-1, 0)
	}
	l.setIdle(true)
	l.stacks.close()
	l.poller.close()
}

// yield calls Go's scheduler, if that is due.
func (l *Loop) yield() {
	if time.Since(l.scheduled) >= yieldEvery {
		runtime.Gosched()
		l.scheduled = time.Now()
	}
}

// serve runs the steps of one kind in a round. It returns false if another goroutine has taken over.
func (l *Loop) serve(kind Kind, steps int) bool {
	var begun time.Time
	if kind == prompt && steps > 0 {
		l.promptLeft = promptFor
	}
	for i := range steps {
		if i == 1 {
			begun = time.Now()
		} else if i > 0 && i%checkEvery == 0 {
			took := time.Since(begun)
			if took > maxTime {
				break
			}
			if kind <= Client && i == checkEvery && steps >= 2*checkEvery && took > (checkEvery-1)*kind.longStep() && l.takeSpare() {
				go l.assist(kind, steps-i)
			}
			if kind == Client && l.promptLeft > 0 {
				if l.notify(l.poller.poll()); !l.serve(prompt, min(l.due(prompt), checkEvery)) {
					return false
				}
			}
		}
		t := l.pop(kind)
		if t == nil {
			break
		}
		if !l.run(t) {
			return false
		}
	}
	return true
}

func (k Kind) longStep() time.Duration {
	if k == prompt {
		return longStep
	}
	return longWrite
}

// assist takes up to so many steps beside the driver, and then gives its processor back.
func (l *Loop) assist(kind Kind, steps int) {
	defer l.spare.Add(1)
	for range steps {
		t := l.pop(kind)
		if t == nil {
			return
		}
		t.resume(0)
	}
}

// poll wakes the tasks whose sockets are ready. It waits for one unless a task is awake. It returns false at the end of the loop.
func (l *Loop) poll() bool {
	l.mu.Lock()
	busy := false
	for i := range l.awake {
		busy = busy || l.awake[i].len() > 0
	}
	ended := l.users == 0
	l.asleep = !busy && !ended
	l.mu.Unlock()
	var events []event
	switch {
	case ended:
		return false
	case busy:
		events = l.poller.poll()
	case l.hot && l.takeSpare():
		events, l.hot = l.poller.wait(hotFor)
		l.spare.Add(1)
	default:
		l.setIdle(true)
		begun := time.Now()
		events = l.poller.park()
		l.scheduled = time.Now()
		l.waited(l.scheduled.Sub(begun))
		l.setIdle(false)
	}
	l.notify(events)
	return true
}

// notify wakes the tasks that wait for events.
func (l *Loop) notify(events []event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asleep = false
	for _, e := range events {
		if e.fd < len(l.conns) && l.conns[e.fd] != nil {
			l.conns[e.fd].notify(e)
		}
	}
}

// waited notes the length of a wait in Go's poller.
func (l *Loop) waited(d time.Duration) {
	if l.cold = max(l.cold-1, 0); d >= coldAfter {
		l.cold = warmUp
	}
	l.hot = d < hotFor && l.cold == 0
}

// takeSpare reports whether the driver may wait on its thread. If so, it has to give the processor back.
func (l *Loop) takeSpare() bool {
	n := l.spare.Load()
	return n > 0 && l.spare.CompareAndSwap(n, n-1)
}

// due returns the number of steps that a kind has in this round. A task that yields waits for the next round, and so for the sockets.
func (l *Loop) due(kind Kind) int {
	if kind == Writer {
		return maxSteps // see Task.Flush
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return min(l.awake[kind].len(), maxSteps)
}

func (l *Loop) pop(kind Kind) *Task {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.awake[kind].pop()
}

func (l *Loop) push(t *Task, kind Kind) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t.selfReliant = false
	l.awake[kind].push(t)
	l.interrupt()
}

// interrupt ends the driver's wait. mu is held.
func (l *Loop) interrupt() {
	if l.asleep {
		l.asleep = false
		l.poller.interrupt()
	}
}

// run runs one step of a task. It returns false if another goroutine has taken over the loop meanwhile.
func (l *Loop) run(t *Task) bool {
	if t.slow.Load() > 0 {
		t.slow.Add(-1)
		l.spare.Add(-1)
		go func() {
			defer l.spare.Add(1)
			t.resume(0)
		}()
		return true
	}
	l.current.Store(t)
	step := l.step.Add(1)
	t.resume(step)
	return l.step.CompareAndSwap(step, step+1)
}

// Release lets a new goroutine take over the loop if a task runs on it. Any goroutine may call it, when that task may take long.
func (l *Loop) Release() {
	if l != nil {
		l.replace(l.step.Load())
	}
}

// replace starts a new driver if the present one is still within a step, and reports whether it did.
func (l *Loop) replace(step uint64) bool {
	if step%2 == 0 || !l.step.CompareAndSwap(step, step+1) {
		return false
	}
	go l.drive()
	return true
}

// check replaces a driver that has not come back from a task since the last check.
func (l *Loop) check() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unwatched {
		return
	}
	step, t := l.step.Load(), l.current.Load()
	if step == l.watched && l.replace(step) && t != nil && t.kind != Worker {
		t.Slow()
	}
	l.watched = step
	if !l.idle {
		l.watch.Reset(Patience)
	}
}

// setIdle stops or resumes the checks.
func (l *Loop) setIdle(idle bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.idle = idle; idle {
		l.watch.Stop()
		l.current.Store(nil)
	} else {
		l.watch.Reset(Patience)
	}
}

// queue holds tasks in the order of their arrival.
type queue struct {
	tasks []*Task
	head  int
}

func (q *queue) len() int { return len(q.tasks) - q.head }

func (q *queue) push(t *Task) {
	if q.head > q.len() {
		n := copy(q.tasks, q.tasks[q.head:])
		clear(q.tasks[n:])
		q.tasks, q.head = q.tasks[:n], 0
	}
	q.tasks = append(q.tasks, t)
}

// pop returns nil if the queue is empty.
func (q *queue) pop() (t *Task) {
	if q.len() > 0 {
		t, q.tasks[q.head] = q.tasks[q.head], nil
		q.head++
	}
	return t
}

// event says what has changed at a socket.
type event struct {
	fd                 int
	readable, writable bool
	// uneven is set if a short read may leave something behind: the end of the input, an error, or the input after urgent data.
	uneven bool
}
