//go:build linux && !portable

package loop

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"net"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/nettest"

	"github.com/quorddb/quord/internal/base/short"
)

// pair returns the ends of a TCP connection. The loop has adopted the first.
func pair(l *Loop) (near, far net.Conn, err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer listener.Close()
	if far, err = net.Dial("tcp", listener.Addr().String()); err != nil {
		return nil, nil, err
	}
	if near, err = listener.Accept(); err != nil {
		return nil, nil, errors.Join(err, far.Close())
	}
	if near = l.Adopt(near); Of(near) != l {
		return nil, nil, errors.New("the loop has not adopted the connection")
	}
	return near, far, nil
}

func newTestPair(t *testing.T, l *Loop) (near, far net.Conn) {
	t.Helper()
	near, far, err := pair(l)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); far.Close() })
	return near, far
}

// Sessions, TLS and the transport rely on the deadlines, errors and concurrency of a net.Conn.
func TestConnIsANetConn(t *testing.T) {
	l := newTestLoop(t)
	nettest.TestConn(t, func() (near, far net.Conn, stop func(), err error) {
		near, far, err = pair(l)
		return near, far, func() { near.Close(); far.Close() }, err
	})
}

// A client that sends its last command and closes at once must not leave its session waiting. The kernel reports both in one event.
func TestTheEndAfterAShortReadIsSeen(t *testing.T) {
	l := newTestLoop(t)
	for range 50 {
		near, far := newTestPair(t, l)
		if _, err := far.Write([]byte("QUIT")); err != nil || far.Close() != nil {
			t.Fatal(err)
		}
		_, done := start(l, Client, func(task *Task) {
			ReadAs(near, task)
			if got, err := io.ReadAll(near); string(got) != "QUIT" || err != nil {
				t.Errorf("read %q, %v", got, err)
			}
		})
		await(t, done, "the end of the input")
	}
}

// A task that parks in a read obeys a deadline and a Close from another goroutine, as for CLIENT KILL and a stopping node.
func TestAParkedReadEnds(t *testing.T) {
	l := newTestLoop(t)
	for want, end := range map[error]func(net.Conn) error{
		os.ErrDeadlineExceeded: func(c net.Conn) error { return c.SetReadDeadline(time.Now().Add(time.Millisecond)) },
		net.ErrClosed:          net.Conn.Close,
	} {
		near, _ := newTestPair(t, l)
		_, done := start(l, Client, func(task *Task) {
			ReadAs(near, task)
			if _, err := near.Read(make([]byte, 1)); !errors.Is(err, want) {
				t.Errorf("the read ends with %v, want %v", err, want)
			}
		})
		_, later := start(l, Worker, func(*Task) {})
		await(t, later, "a task after the reader")
		if err := end(near); err != nil {
			t.Fatal(err)
		}
		await(t, done, want.Error())
	}
}

// One session that waits for a disk, a lock or its client must not stop the node.
func TestNothingBlocksTheLoop(t *testing.T) {
	l := newTestLoop(t)
	release := make(chan struct{})
	var stop atomic.Bool
	full, _ := newTestPair(t, l)
	blockers := map[string]func(*Task){
		"a wait": func(*Task) { <-release },
		"a long computation": func(*Task) {
			for !stop.Load() {
			}
		},
		"a client that does not read": func(*Task) { _, _ = full.Write(make([]byte, 64<<20)) },
	}
	defer func() { stop.Store(true); close(release) }()
	for name, block := range blockers {
		near, far := newTestPair(t, l)
		start(l, Client, block)
		_, done := start(l, Client, func(task *Task) {
			ReadAs(near, task)
			_, _ = near.Read(make([]byte, 1))
		})
		if _, err := far.Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
		await(t, done, "the loop goes on beside "+name)
	}
}

// The worker has to tick, however many clients are busy.
func TestClientsDoNotStarveTheWorker(t *testing.T) {
	l := newTestLoop(t)
	var steps atomic.Int64
	clients := make([]*Task, 20*maxSteps)
	var parked, ended sync.WaitGroup
	for i := range clients {
		parked.Add(1)
		ended.Add(1)
		clients[i], _ = start(l, Client, func(task *Task) {
			parked.Done()
			task.Park()
			steps.Add(1)
			ended.Done()
		})
	}
	parked.Wait()
	_, done := start(l, Worker, func(task *Task) {
		l.mu.Lock() // so that no other driver begins with them
		for _, c := range clients {
			if c.slow.Store(0); c.wakes() {
				l.awake[Client].push(c)
			}
		}
		l.mu.Unlock()
		task.Yield()
		if n := steps.Load(); n == int64(len(clients)) {
			t.Errorf("the worker has waited for all %d clients", n)
		}
	})
	await(t, done, "the worker")
	ended.Wait()
}

// Clients that block one after the other must not keep the worker from its turn either.
func TestSlowClientsDoNotStarveTheWorker(t *testing.T) {
	l := newTestLoop(t)
	release := make(chan struct{})
	defer close(release)
	const clients = 200
	var begun atomic.Int64
	_, done := start(l, Worker, func(task *Task) {
		for range clients {
			start(l, Client, func(*Task) { begun.Add(1); <-release })
		}
		task.Yield()
		if n := begun.Load(); n == clients {
			t.Errorf("the worker has waited for all %d clients", n)
		}
	})
	await(t, done, "the worker")
}

// A follower should have an entry before its leader syncs it.
func TestFlushRunsTheWritersFirst(t *testing.T) {
	l := newTestLoop(t)
	for range 100 { // on a busy machine, the worker may lose the loop in the meantime
		var mu sync.Mutex
		var order []string
		note := func(s string) { mu.Lock(); order = append(order, s); mu.Unlock() }
		var written <-chan struct{}
		_, done := start(l, Worker, func(task *Task) {
			_, written = start(l, Writer, func(*Task) { note("write") })
			task.Flush()
			note("sync")
		})
		await(t, done, "the worker")
		await(t, written, "the writer")
		if slices.Equal(order, []string{"write", "sync"}) {
			return
		}
	}
	t.Error("the writer never ran before the worker went on")
}

// An idle loop waits in Go's poller, and has to notice sockets and tasks there.
func TestAnIdleLoopWakesUp(t *testing.T) {
	l := newTestLoop(t)
	near, far := newTestPair(t, l)
	start(l, Client, func(task *Task) {
		ReadAs(near, task)
		_, _ = io.Copy(struct{ io.Writer }{near}, struct{ io.Reader }{near})
	})
	awaitIdle := func() {
		for tick, idle := time.Tick(time.Millisecond), false; !idle; <-tick {
			l.mu.Lock()
			idle = l.idle
			l.mu.Unlock()
		}
	}
	_ = far.SetDeadline(time.Now().Add(eventTimeout))
	for i := range byte(20) {
		awaitIdle()
		got := make([]byte, 1)
		if _, err := far.Write([]byte{i}); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(far, got); err != nil || !bytes.Equal(got, []byte{i}) {
			t.Fatalf("the echo of %d is %v, %v", i, got, err)
		}
		awaitIdle()
		_, done := start(l, Worker, func(*Task) {})
		await(t, done, "a task of an idle loop")
	}
}

// A program that embeds nodes must get its threads and files back. Until the last connection is closed, the loop has to serve it.
func TestALoopEndsAfterItsLastUser(t *testing.T) {
	l, err := New()
	if err != nil {
		t.Fatal(err)
	}
	near, far := newTestPair(t, l)
	l.Close()
	go func() { _, _ = far.Write([]byte{1}) }()
	_ = near.SetDeadline(time.Now().Add(eventTimeout))
	if _, err := near.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	near.Close()
	for tick, end := time.Tick(time.Millisecond), time.Now().Add(eventTimeout); l.poller.raw.Control(func(uintptr) {}) == nil; <-tick {
		if time.Now().After(end) {
			t.Fatal("the loop has not closed its files")
		}
	}
	_, done := start(l, Client, func(*Task) {})
	await(t, done, "a task after the end")
}

// With many processors, reads must not all run on the worker's.
func TestClientsGetTheirOwnLoops(t *testing.T) {
	for processors, want := range map[int]int{1: 0, 2: 0, 4: 3, 9: 8} {
		s, err := NewSet(processors)
		if err != nil {
			t.Fatal(err)
		}
		used := map[*Loop]bool{}
		for range 20 {
			used[s.Next()] = true
		}
		if delete(used, s.Main()); len(used) != want {
			t.Errorf("with %d processors, clients use %d further loops, want %d", processors, len(used), want)
		}
		s.Close()
	}
}

// Connections that come and go between the lasting ones must not put all of these on the same loops.
func TestANewClientGetsTheEmptiestLoop(t *testing.T) {
	s, err := NewSet(5)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	lasting := map[*Loop]int{}
	for range 8 {
		l := s.Next()
		newTestPair(t, l)
		lasting[l]++
		short, _ := newTestPair(t, s.Next())
		short.Close()
	}
	if counts := slices.Collect(maps.Values(lasting)); !slices.Equal(counts, []int{2, 2, 2, 2}) {
		t.Errorf("the loops have %v lasting clients, want 2 each", counts)
	}
}

// Heartbeats have to be read and written, however many clients are busy, and however long each one takes.
func TestClientsDoNotStarveThePeers(t *testing.T) {
	short.Skip(t, short.RealTime)
	l := newTestLoop(t)
	(&Set{all: []*Loop{l}}).Unwatch() // the bounds of a round have to suffice
	near, far := newTestPair(t, l)
	const clients = maxSteps
	var begun atomic.Int64
	var read <-chan struct{}
	_, started := start(l, Worker, func(*Task) {
		for range clients {
			start(l, Client, func(*Task) {
				if begun.Add(1) > clients {
					return
				}
				for since := time.Now(); time.Since(since) < maxTime/4; {
				}
			})
		}
		_, _ = far.Write([]byte{1})
		_, read = start(l, Reader, func(task *Task) {
			ReadAs(near, task)
			_, _ = near.Read(make([]byte, 1))
			_, written := start(l, Writer, func(*Task) {
				if n := begun.Swap(clients); n >= clients {
					t.Errorf("a peer has waited for all %d clients", n)
				}
			})
			task.Leave()
			<-written
		})
	})
	await(t, started, "the start")
	await(t, read, "the peer")
}

// Thousands of tasks that wait for their sockets have no stacks, and each goes on when its input comes.
func TestRestingTasksShareStacks(t *testing.T) {
	const tasks = 4 * maxSpareStacks
	l, before := newTestLoop(t), runtime.NumGoroutine()
	var resting, ended sync.WaitGroup
	var fars []net.Conn
	for range tasks {
		near, far := newTestPair(t, l)
		fars = append(fars, far)
		task, first := l.NewTask(Client), true
		resting.Add(1)
		ended.Add(1)
		task.Repeat(func() bool {
			if first {
				first = false
				defer resting.Done()
			}
			if Quiet(near, task) {
				return false
			}
			defer ended.Done()
			task.Yield() // so that many need a stack at the same time
			if n, err := near.Read(make([]byte, 2)); n != 1 {
				t.Errorf("a task has read %d bytes: %v", n, err)
			}
			return true
		})
	}
	resting.Wait()
	if added := runtime.NumGoroutine() - before; added > tasks/10 {
		t.Errorf("%d resting tasks have %d goroutines", tasks, added)
	}
	for _, far := range fars {
		if _, err := far.Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
	}
	ended.Wait()
	if added := runtime.NumGoroutine() - before; added > maxSpareStacks+tasks/10 {
		t.Errorf("%d goroutines are left", added)
	}
}

// A thread that waits in the kernel keeps Go's monitor thread busy, which is most of an idle node's processor time.
func TestAFewEventsDoNotMakeALoopHot(t *testing.T) {
	var l Loop
	l.waited(time.Second)
	for i := 1; i <= warmUp; i++ {
		if l.waited(0); l.hot != (i == warmUp) {
			t.Errorf("after %d short waits, hot is %v", i, l.hot)
		}
	}
}

// A read must not wait while all the writers of a sync get their replies.
func TestAPromptClientDoesNotWaitForTheRound(t *testing.T) {
	l := newTestLoop(t)
	(&Set{all: []*Loop{l}}).Unwatch()
	near, far := newTestPair(t, l)
	const writers, firstReads = 10 * checkEvery, 3
	var steps atomic.Int64
	answered := make(chan int64, firstReads+1)
	start(l, Client, func(task *Task) {
		ReadAs(near, task)
		for b := make([]byte, 1); ; {
			if _, err := near.Read(b); err != nil {
				return
			}
			answered <- steps.Load()
		}
	})
	// idle returns when the reader waits for its socket: a worker's step follows those of all clients.
	idle := func() {
		_, done := start(l, Worker, func(task *Task) { task.Yield() })
		await(t, done, "a round")
	}
	for range firstReads {
		idle()
		_, _ = far.Write([]byte{1})
		<-answered
	}
	idle()
	start(l, Worker, func(*Task) {
		for range writers {
			start(l, Client, func(*Task) {
				if steps.Add(1) == 1 {
					_, _ = far.Write([]byte{1}) // loopback delivers it during the call
				}
			})
		}
	})
	if n := <-answered; n == writers {
		t.Errorf("a read has waited for all %d writers", n)
	}
}

// With TLS, or data beyond memory, the steps of clients are too much for one processor. Here the driver stays in its fifth step.
func TestAnIdleProcessorTakesLongSteps(t *testing.T) {
	short.Skip(t, short.RealTime)
	takeLongSteps(t, prompt, 2*longStep)
	takeLongSteps(t, Client, 2*longWrite)
}

func takeLongSteps(t *testing.T, kind Kind, step time.Duration) {
	short.Skip(t, short.RealTime)
	const clients = 4 * checkEvery
	l := newTestLoop(t)
	(&Set{all: []*Loop{l}}).Unwatch()
	var begun, ended atomic.Int32
	others := make(chan struct{})
	var all sync.WaitGroup
	all.Add(clients)
	l.NewTask(Worker).Run(func() {
		l.spare.Store(1)
		for range clients {
			l.NewTask(kind).Start(func() {
				defer all.Done()
				if n := begun.Add(1); n <= checkEvery {
					for start := time.Now(); time.Since(start) < step; {
					}
				} else if n == checkEvery+1 {
					select {
					case <-others:
					case <-time.After(10 * time.Second):
						t.Error("one processor takes all steps")
					}
				}
				if ended.Add(1) == clients-1 {
					close(others)
				}
			})
		}
	})
	all.Wait()
}
