package loop

import (
	"iter"
	"sync"
)

// maxSpareStacks bounds the coroutines that a loop keeps for its resting tasks. A new one costs a few microseconds.
const maxSpareStacks = 2 * maxSteps

// stack is a coroutine that runs the function of one task after the other.
type stack struct {
	task *Task
	next func() (pause, bool)
	stop func()
}

func newStack() *stack {
	s := &stack{}
	s.next, s.stop = iter.Pull(func(yield func(pause) bool) {
		defer keepTrace()
		for why := rests; ; why = rests {
			s.task.yield = yield
			if s.task.repeated() {
				why = ends
			}
			if !yield(why) {
				return
			}
		}
	})
	return s
}

// stacks holds the coroutines that no task uses.
type stacks struct {
	mu    sync.Mutex
	spare []*stack // guarded by mu: the latest is last, and probably still in the processor's cache
}

// lend gives a task a coroutine.
func (p *stacks) lend(t *Task) {
	var s *stack
	p.mu.Lock()
	if n := len(p.spare) - 1; n >= 0 {
		s, p.spare[n], p.spare = p.spare[n], nil, p.spare[:n]
	}
	p.mu.Unlock()
	if s == nil {
		s = newStack()
	}
	s.task, t.stack, t.next = t, s, s.next
}

// takeBack takes the coroutine of a task whose function has returned.
func (p *stacks) takeBack(t *Task) {
	s := t.stack
	s.task, t.stack, t.next, t.yield = nil, nil, nil, nil
	p.mu.Lock()
	keep := len(p.spare) < maxSpareStacks
	if keep {
		p.spare = append(p.spare, s)
	}
	p.mu.Unlock()
	if !keep {
		s.stop()
	}
}

// close ends the coroutines, after the last task.
func (p *stacks) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.spare {
		s.stop()
	}
	p.spare = nil
}
