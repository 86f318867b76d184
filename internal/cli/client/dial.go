package client

import (
	"context"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// lookupTimeout bounds the lookup of a host name. A resolver waits 5 s for a silent name server before it asks the next one.
const lookupTimeout = 30 * time.Second

// dialWithin opens a connection. The time limit begins when the host's name has been looked up. A nil resolver is the system's.
func dialWithin(ctx context.Context, resolver *net.Resolver, network, addr string, limit time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(lookupTimeout, func() { cancel(os.ErrDeadlineExceeded) })
	defer timer.Stop()
	var once sync.Once
	d := net.Dialer{Resolver: resolver, Control: func(string, string, syscall.RawConn) error { // runs before each attempt to connect
		once.Do(func() { timer.Reset(limit) })
		return nil
	}}
	nc, err := d.DialContext(ctx, network, addr)
	if failure, ok := err.(*net.OpError); ok && context.Cause(ctx) == os.ErrDeadlineExceeded {
		if lookup, ok := failure.Err.(*net.DNSError); ok {
			failure.Err = &net.DNSError{Name: lookup.Name, Err: "no name server answers", IsTimeout: true}
		} else {
			failure.Err = os.ErrDeadlineExceeded
		}
	}
	return nc, err
}
