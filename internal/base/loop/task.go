package loop

import (
	"fmt"
	"iter"
	"runtime"
	"runtime/debug"
	"sync/atomic"
)

// Task is a function that runs on a loop. Any goroutine may call Wake and Slow. Only the function itself calls the methods that pause it.
type Task struct {
	loop  *Loop
	kind  Kind
	state atomic.Uint32
	slow  atomic.Int32  // number of further steps that run beside the loop
	token chan struct{} // replaces state without a loop
	// selfReliant is set if its socket has woken the task last. It is guarded by Loop.mu.
	selfReliant bool

	next  func() (pause, bool)
	yield func(pause) bool
	step  uint64 // Loop.step during the current step; 0 beside the loop

	repeated func() bool // see Repeat
	stack    *stack      // runs repeated; nil between its calls
}

// The states of a task.
const (
	running uint32 = iota // or about to be resumed
	woken                 // like running, and the next Park returns at once
	parked
)

// pause is the reason why a step ends.
type pause uint8

const (
	parks pause = iota
	yields
	flushes
	rests // the function of Repeat has returned false
	ends  // it has returned true
)

// slowSteps is the number of steps that a task takes beside the loop after a slow one.
const slowSteps = 16

// NewTask returns a task. The caller must call Start, Repeat or Run, once.
func (l *Loop) NewTask(kind Kind) *Task {
	if !l.addUser() {
		return &Task{token: make(chan struct{}, 1)}
	}
	return &Task{loop: l, kind: kind}
}

// Start starts the task's function, like a go statement.
func (t *Task) Start(fn func()) {
	if t.loop == nil {
		go fn()
		return
	}
	// A task ends by returning, so nothing has to stop the coroutine.
	t.next, _ = iter.Pull(func(yield func(pause) bool) {
		defer keepTrace()
		t.yield = yield
		fn()
	})
	t.loop.push(t, t.kind)
}

// keepTrace adds the stack to a panic, which package iter would repeat in the driver without it. It is deferred.
func keepTrace() {
	if cause := recover(); cause != nil {
		panic(fmt.Sprintf("%v\n\n%s", cause, debug.Stack()))
	}
}

// Repeat is like Start with a function that parks after each call of fn, until fn returns true. But the task rests between the calls: it
// has no stack then. So thousands of tasks that mostly wait take little memory, and little time of the garbage collector.
func (t *Task) Repeat(fn func() (ended bool)) {
	if t.loop == nil {
		go func() {
			for !fn() {
				t.Park()
			}
		}()
		return
	}
	t.repeated = fn
	t.loop.push(t, t.kind)
}

// Run is like Start, but returns when the function has returned. No task may call it.
func (t *Task) Run(fn func()) {
	if t.loop == nil {
		fn()
		return
	}
	done := make(chan struct{})
	t.Start(func() {
		defer close(done)
		fn()
	})
	<-done
}

// resume runs the task until its next pause.
func (t *Task) resume(step uint64) {
	t.step = step
	if t.next == nil {
		t.loop.stacks.lend(t)
	}
	why, alive := t.next()
	if why == rests || why == ends {
		t.loop.stacks.takeBack(t)
	}
	switch {
	case !alive, why == ends:
		t.loop.dropUser()
	case why == flushes:
		t.loop.push(t, Writer)
	case why == yields:
		t.loop.push(t, t.kind)
	case !t.state.CompareAndSwap(running, parked):
		t.state.Store(running)
		t.loop.push(t, t.kind)
	}
}

// Park returns after a call of Wake, at once if there was one since the last Park. That call may have been meant for an earlier wait, so the
// caller checks its condition in a loop.
func (t *Task) Park() {
	if t.loop == nil {
		<-t.token
	} else if !t.state.CompareAndSwap(woken, running) {
		t.yield(parks)
	}
}

// Wake ends the current or the next Park. It never blocks.
func (t *Task) Wake() {
	if t.wakes() {
		t.loop.push(t, t.kind)
	}
}

// WakeSoon is like Wake, but the task continues in this round, with the writers.
func (t *Task) WakeSoon() {
	if t.wakes() {
		t.loop.push(t, Writer)
	}
}

// wakes is like Wake, but returns true instead of giving the task to its loop.
func (t *Task) wakes() bool {
	if t.loop == nil {
		select {
		case t.token <- struct{}{}:
		default:
		}
		return false
	}
	for {
		switch s := t.state.Load(); {
		case s == woken, s == running && t.state.CompareAndSwap(running, woken):
			return false
		case s == parked && t.state.CompareAndSwap(parked, running):
			return true
		}
	}
}

// Yield continues in the next round, after the sockets were polled.
func (t *Task) Yield() {
	if t.loop == nil {
		runtime.Gosched()
	} else {
		t.yield(yields)
	}
}

// Gather lets the goroutines run that are about to add work for this task. On a loop, the order of the kinds has done so.
func (t *Task) Gather() {
	if t.loop == nil {
		runtime.Gosched()
	}
}

// Flush lets the writers that are awake write now. It is for a Worker.
func (t *Task) Flush() {
	if t.loop == nil || t.step != t.loop.step.Load() {
		return // they do not wait for this task
	}
	t.loop.mu.Lock()
	waiting := t.loop.awake[Writer].len() > 0
	t.loop.mu.Unlock()
	if waiting {
		t.yield(flushes)
	}
}

// Leave lets the loop go on without this task, which is about to block. The task returns to the loop when it parks or yields.
func (t *Task) Leave() {
	if t.loop != nil {
		t.loop.replace(t.step)
	}
}

// Slow makes the next steps of the task run beside the loop, because they will probably take long.
func (t *Task) Slow() { t.slow.Store(slowSteps) }

// SlowOnce is like Slow, for the next step alone.
func (t *Task) SlowOnce() { t.slow.CompareAndSwap(0, 1) }
