//go:build linux && !portable

package loop

import (
	"errors"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// poller tells which sockets are ready. Only the driver polls and waits.
//
// Go's poller must not watch the sockets, or each packet would wake one of its threads. It watches bell, a second epoll instance that
// reports the first one only during park.
type poller struct {
	epoll, wakeup int
	bell          *os.File
	bellFD        int
	raw           syscall.RawConn // of bell

	ready  [maxSteps]unix.EpollEvent
	events []event
}

func newPoller() (*poller, error) {
	p := new(poller)
	var errs [3]error
	p.epoll, errs[0] = unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	p.bellFD, errs[1] = unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	p.wakeup, errs[2] = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	err := errors.Join(errors.Join(errs[:]...),
		unix.EpollCtl(p.epoll, unix.EPOLL_CTL_ADD, p.wakeup, &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET, Fd: int32(p.wakeup)}),
		unix.EpollCtl(p.bellFD, unix.EPOLL_CTL_ADD, p.epoll, &unix.EpollEvent{}),
		unix.SetNonblock(p.bellFD, true))
	p.bell = os.NewFile(uintptr(p.bellFD), "epoll")
	if err == nil {
		err = p.bell.SetReadDeadline(time.Time{}) // fails if Go's poller has refused the file
	}
	if err == nil {
		p.raw, err = p.bell.SyscallConn()
	}
	if err != nil {
		p.close()
		return nil, os.NewSyscallError("epoll", err)
	}
	return p, nil
}

func (p *poller) close() {
	// These files hold no data, so errors mean nothing.
	_, _, _ = p.bell.Close(), unix.Close(p.epoll), unix.Close(p.wakeup)
}

// add watches a socket. The kernel reports changes, and at first the present state.
func (p *poller) add(fd int) error {
	const changes = unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLPRI | unix.EPOLLET
	return unix.EpollCtl(p.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: changes, Fd: int32(fd)})
}

func (p *poller) closeSocket(fd int) error {
	_ = unix.EpollCtl(p.epoll, unix.EPOLL_CTL_DEL, fd, nil) // fails if add has failed
	return unix.Close(fd)
}

// interrupt ends the current or the next wait or park.
func (p *poller) interrupt() {
	one := uint64(1)
	_, _, _ = unix.RawSyscall(unix.SYS_WRITE, uintptr(p.wakeup), uintptr(unsafe.Pointer(&one)), 8) // fails only after 2⁶⁴ calls
}

// poll returns the events so far. They are valid until the next call.
func (p *poller) poll() []event {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(p.epoll), uintptr(unsafe.Pointer(&p.ready[0])), uintptr(len(p.ready)), 0, 0, 0)
	return p.decode(n, errno)
}

// wait is like poll, but blocks the thread until there is an event. early is false if the limit has ended the wait.
func (p *poller) wait(limit time.Duration) (events []event, early bool) {
	n, _, errno := unix.Syscall6(unix.SYS_EPOLL_PWAIT, uintptr(p.epoll), uintptr(unsafe.Pointer(&p.ready[0])), uintptr(len(p.ready)),
		uintptr(limit.Milliseconds()), 0, 0)
	return p.decode(n, errno), n != 0
}

// park is like wait without a limit, and frees the thread.
func (p *poller) park() (events []event) {
	p.ring(unix.EPOLLIN)
	defer p.ring(0)
	_ = p.raw.Read(func(uintptr) bool { // fails only after close
		events = p.poll()
		return len(events) > 0
	})
	return events
}

// ring sets the events that the bell reports.
func (p *poller) ring(events uint32) {
	e := unix.EpollEvent{Events: events}
	_, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_CTL, uintptr(p.bellFD), unix.EPOLL_CTL_MOD, uintptr(p.epoll), uintptr(unsafe.Pointer(&e)), 0, 0)
	if errno != 0 {
		panic(os.NewSyscallError("epoll_ctl", errno))
	}
}

func (p *poller) decode(n uintptr, errno syscall.Errno) []event {
	if errno == unix.EINTR {
		return nil
	}
	if errno != 0 {
		panic(os.NewSyscallError("epoll_wait", errno))
	}
	const uneven = unix.EPOLLRDHUP | unix.EPOLLHUP | unix.EPOLLERR | unix.EPOLLPRI
	p.events = p.events[:0]
	for _, e := range p.ready[:n] {
		p.events = append(p.events, event{
			fd: int(e.Fd), readable: e.Events&(unix.EPOLLIN|uneven) != 0, writable: e.Events&(unix.EPOLLOUT|uneven) != 0, uneven: e.Events&uneven != 0,
		})
	}
	return p.events
}

// duplicate returns another descriptor of a socket.
func duplicate(socket syscall.Conn) (fd int, err error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, err
	}
	closed := raw.Control(func(old uintptr) { fd, err = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0) })
	return fd, errors.Join(closed, err)
}
