package node

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// MaxSocketPath is the length of the longest path of a Unix socket.
const MaxSocketPath = len(unix.RawSockaddrUnix{}.Path) - 1

// unixListener is a Unix socket whose file lasts until Close.
type unixListener struct {
	net.Listener
	remove func()
}

// listenUnix creates a Unix socket. It has its permissions before a client can connect; 0 leaves them to the umask.
//
// Unlike a boundAddress it listens at once, because programs connect as soon as they see the file. They wait until the node accepts them.
func listenUnix(path string, perm fs.FileMode) (net.Listener, error) {
	if len(path) > MaxSocketPath {
		return nil, fmt.Errorf("the path has %d bytes, and the system allows %d", len(path), MaxSocketPath)
	}
	if path[0] == '@' { // Go would make an abstract socket, which has no permissions
		path = "./" + path
	}
	if err := removeStale(path); err != nil {
		return nil, err
	}
	fd, err := newSocket(unix.AF_UNIX)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	socket := os.NewFile(uintptr(fd), path)
	defer socket.Close() // the listener has a copy
	if err := unix.Bind(fd, &unix.SockaddrUnix{Name: path}); err != nil {
		return nil, os.NewSyscallError("bind", err)
	}
	l := &unixListener{remove: sync.OnceFunc(func() { _ = os.Remove(path) })} // the next start removes a file that stays
	if perm != 0 {
		err = os.Chmod(path, perm)
	}
	if err == nil {
		err = os.NewSyscallError("listen", unix.Listen(fd, maxBacklog))
	}
	if err == nil {
		l.Listener, err = net.FileListener(socket)
	}
	if err != nil {
		l.remove()
		return nil, err
	}
	return l, nil
}

func (l *unixListener) Close() error {
	l.remove()
	return l.Listener.Close()
}

// removeStale removes the socket of a process that was killed. It refuses any other file.
func removeStale(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().Type() != fs.ModeSocket:
		return errors.New("the file exists, and is no socket")
	}
	conn, err := net.DialTimeout("unix", path, time.Second)
	switch {
	case err == nil:
		return errors.Join(errors.New("another process listens there"), conn.Close())
	case errors.Is(err, unix.ECONNREFUSED):
		return os.Remove(path)
	}
	return fmt.Errorf("another process may listen there: %w", err)
}
