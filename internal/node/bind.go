package node

import (
	"errors"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// boundAddress is a TCP address that belongs to this process. Until listen is called, the system refuses connections to it. So clients
// use another node while this one starts, instead of waiting for it.
type boundAddress struct {
	addr   net.Addr
	socket int // -1 after listen or close
}

// maxBacklog is the number of connections that wait to be accepted. The system has a lower limit of its own.
const maxBacklog = 1 << 16

// bind binds an address as net.Listen does: without a host, or with an unspecified one, it belongs to IPv4 and IPv6.
func bind(address string) (*boundAddress, error) { return bindOn("tcp", address) }

// bindOn is like bind for the network "tcp", "tcp4" or "tcp6".
func bindOn(network, address string) (*boundAddress, error) {
	wanted, err := net.ResolveTCPAddr(network, address)
	if err != nil {
		return nil, err
	}
	fail := func(call string, err error) error {
		return &net.OpError{Op: "listen", Net: "tcp", Addr: wanted, Err: os.NewSyscallError(call, err)}
	}
	wildcard := len(wanted.IP) == 0 || wanted.IP.IsUnspecified()
	family := unix.AF_INET6
	if network == "tcp4" || !wildcard && wanted.IP.To4() != nil {
		family = unix.AF_INET
	}
	socket, err := newSocket(family)
	if network == "tcp" && wildcard && errors.Is(err, unix.EAFNOSUPPORT) {
		family = unix.AF_INET
		socket, err = newSocket(family)
	}
	if err != nil {
		return nil, fail("socket", err)
	}
	b := &boundAddress{socket: socket}
	if wildcard && family == unix.AF_INET6 {
		only := 0
		if network == "tcp6" {
			only = 1
		}
		if err := unix.SetsockoptInt(socket, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, only); err != nil {
			b.close()
			return nil, fail("setsockopt", err)
		}
	}
	to := socketAddress(wanted, family)
	// With SO_REUSEADDR, another process could take the address until this one listens. But it is needed after a restart, while the
	// system remembers connections of the earlier process.
	err = unix.Bind(socket, to)
	if errors.Is(err, unix.EADDRINUSE) && reuse(socket) == nil {
		err = unix.Bind(socket, to)
	}
	if err != nil {
		b.close()
		return nil, fail("bind", err)
	}
	bound := *wanted
	switch name, err := unix.Getsockname(socket); name := name.(type) {
	case *unix.SockaddrInet4:
		bound.IP, bound.Port = name.Addr[:], name.Port
	case *unix.SockaddrInet6:
		bound.IP, bound.Port = name.Addr[:], name.Port
	default:
		b.close()
		return nil, fail("getsockname", err)
	}
	b.addr = &bound
	return b, nil
}

// socketAddress returns an address in the form that a socket of the family needs. An unspecified one is zero.
func socketAddress(a *net.TCPAddr, family int) unix.Sockaddr {
	if family == unix.AF_INET {
		v4 := &unix.SockaddrInet4{Port: a.Port}
		copy(v4.Addr[:], a.IP.To4())
		return v4
	}
	v6 := &unix.SockaddrInet6{Port: a.Port}
	if !a.IP.IsUnspecified() {
		copy(v6.Addr[:], a.IP.To16())
	}
	if zone, err := net.InterfaceByName(a.Zone); err == nil {
		v6.ZoneId = uint32(zone.Index)
	}
	return v6
}

// reuse permits that an address is bound again although connections to it have ended only recently.
func reuse(socket int) error {
	return unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
}

// listen begins to accept connections.
func (b *boundAddress) listen() (net.Listener, error) {
	socket := os.NewFile(uintptr(b.socket), "")
	b.socket = -1
	defer socket.Close()           // the listener has a copy
	err := reuse(int(socket.Fd())) // for the connections, which inherit it
	if err == nil {
		err = unix.Listen(int(socket.Fd()), maxBacklog)
	}
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: b.addr, Err: os.NewSyscallError("listen", err)}
	}
	return net.FileListener(socket)
}

func (b *boundAddress) close() {
	if b.socket >= 0 {
		unix.Close(b.socket) //nolint:errcheck // it has no connections
		b.socket = -1
	}
}
