package loop

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// eventTimeout is how long a test waits for something that has to happen.
const eventTimeout = 20 * time.Second

// newTestLoop returns nil on a system without loops. The tests in this file run there too.
func newTestLoop(t *testing.T) *Loop {
	t.Helper()
	l, err := New()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

// start runs fn as a task. The channel is closed when it has returned.
func start(l *Loop, kind Kind, fn func(*Task)) (*Task, <-chan struct{}) {
	task, done := l.NewTask(kind), make(chan struct{})
	task.Start(func() {
		defer close(done)
		fn(task)
	})
	return task, done
}

func await(t *testing.T, done <-chan struct{}, what string) {
	t.Helper()
	select {
	case <-done:
	case <-time.After(eventTimeout):
		t.Fatalf("%s: not within %v", what, eventTimeout)
	}
}

// A wake-up that is lost leaves a client without its reply.
func TestNoWakeUpIsLost(t *testing.T) {
	for name, loops := range map[string][2]*Loop{
		"one loop": func() [2]*Loop { l := newTestLoop(t); return [2]*Loop{l, l} }(), "two loops": {newTestLoop(t), newTestLoop(t)},
		"a loop and a goroutine": {newTestLoop(t), nil},
	} {
		const rounds = 5000
		var turn atomic.Int64
		tasks := [2]*Task{loops[0].NewTask(Client), loops[1].NewTask(Worker)}
		var players sync.WaitGroup
		for me, task := range tasks {
			players.Go(func() {
				task.Run(func() {
					for i := int64(me); i < 2*rounds; i += 2 {
						for turn.Load() != i {
							task.Park()
						}
						switch i % 97 {
						case 1:
							task.Leave()
						case 2:
							task.Slow()
						case 3:
							task.Yield()
						case 50:
							task.SlowOnce()
						}
						turn.Add(1)
						tasks[1-me].Wake()
					}
				})
			})
		}
		done := make(chan struct{})
		go func() { players.Wait(); close(done) }()
		await(t, done, name)
	}
}

// A reply may be ready before its session parks, on a loop and without one.
func TestAnEarlyWakeUpCounts(t *testing.T) {
	for _, l := range []*Loop{newTestLoop(t), nil} {
		_, done := start(l, Client, func(task *Task) {
			task.Wake()
			task.Park()
		})
		await(t, done, "a task that was woken before it parked")
	}
}
