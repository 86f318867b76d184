package secure

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorddb/quord/internal/front/socket"
)

const (
	// handshakeRecord is the first byte of a TLS connection.
	handshakeRecord = 0x16
	// defaultTimeout is the default of Config.Timeout.
	defaultTimeout = 10 * time.Second
	// lingerFor and lingerBytes bound the input that is discarded after a refusal. Unread input would reset the connection, and
	// the client might not see the reason.
	lingerFor   = 500 * time.Millisecond
	lingerBytes = 1 << 20
	// logEvery is the minimum time between two messages about failed handshakes.
	logEvery = time.Minute
)

// refusal is the reply to a plain client if TLS is required.
const refusal = "-DENIED this node requires TLS (--require-tls). Connect to the same port with TLS, " +
	"as in `redis-cli --tls --cacert FILE`; `quord ca` on a node prints that file"

// ErrPlain is returned for a plain client that was refused.
var ErrPlain = errors.New("TLS is required")

// Config configures a Gate.
type Config struct {
	// Certificate returns the certificate for a handshake. It may wait until its context ends.
	Certificate func(context.Context) (*tls.Certificate, error)
	// Required refuses plain clients, except those that IsLocal accepts. RequiredLocally refuses these too, and implies Required.
	Required, RequiredLocally bool
	Clients                   Clients
	// Timeout is the time for a handshake; default 10 s.
	Timeout time.Duration
	Log     *slog.Logger
}

// Gate decides how the connections of a node begin. Any goroutine may use it.
type Gate struct {
	cfg Config
	tls *tls.Config

	handshakes, failures, refused atomic.Uint64
	plain                         atomic.Int64
	plainAt, loggedAt             atomic.Pointer[time.Time]
}

// NewGate returns a Gate.
func NewGate(cfg Config) *Gate {
	if cfg.Timeout == 0 {
		cfg.Timeout = defaultTimeout
	}
	cfg.Required = cfg.Required || cfg.RequiredLocally || cfg.Clients.required()
	return &Gate{cfg: cfg, tls: &tls.Config{
		MinVersion:                  tls.VersionTLS12,
		GetCertificate:              func(h *tls.ClientHelloInfo) (*tls.Certificate, error) { return cfg.Certificate(h.Context()) },
		DynamicRecordSizingDisabled: true, // a client can use no part of a reply, so small records only cost system calls
	}}
}

// Begins waits for the first byte of a connection, and reports whether it begins a handshake. The byte stays unread. Begins obeys
// the read deadline. A connection without a socket is plain.
func Begins(conn net.Conn) (handshake bool, err error) {
	s, ok := conn.(syscall.Conn)
	if !ok {
		return false, nil
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return false, err
	}
	var first [1]byte
	err = raw.Read(func(fd uintptr) bool {
		var failure error = syscall.EINTR
		for errors.Is(failure, syscall.EINTR) {
			_, _, failure = syscall.Recvfrom(int(fd), first[:], syscall.MSG_PEEK)
		}
		return !errors.Is(failure, syscall.EAGAIN) // the next read reports another error, or the end
	})
	return first[0] == handshakeRecord, err
}

// Handshake makes a connection a TLS connection. It gives up after Config.Timeout, or when ctx ends. It sets no deadline.
func (g *Gate) Handshake(ctx context.Context, conn net.Conn) (*Conn, error) {
	return g.handshake(ctx, conn, g.cfg.Clients.required())
}

// HandshakeWithAny is like Handshake, but accepts a client without a certificate, such as a health check. The caller asks LacksCertificate
// before it serves anything else.
func (g *Gate) HandshakeWithAny(ctx context.Context, conn net.Conn) (*Conn, error) {
	return g.handshake(ctx, conn, false)
}

func (g *Gate) handshake(ctx context.Context, conn net.Conn, insists bool) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, g.cfg.Timeout)
	defer cancel()
	under := &transport{Conn: conn, raw: socket.Raw(conn)}
	server := tls.Server(under, g.cfg.Clients.configure(g.tls, insists))
	if err := server.HandshakeContext(ctx); err != nil {
		g.failures.Add(1)
		now := time.Now()
		if last := g.loggedAt.Load(); (last == nil || now.Sub(*last) >= logEvery) && g.loggedAt.CompareAndSwap(last, &now) {
			g.cfg.Log.Warn("a TLS handshake has failed", "client", conn.RemoteAddr().String(), "error", err.Error(), "failed_so_far", g.failures.Load())
		}
		return nil, err
	}
	g.handshakes.Add(1)
	under.established = true
	encrypted := &Conn{Conn: server, under: under}
	g.cfg.Clients.identify(encrypted, server.ConnectionState())
	return encrypted, nil
}

// Refuses reports whether a client at an address must use TLS.
func (g *Gate) Refuses(from net.Addr) bool { return g.cfg.Required && !g.exempts(from) }

// exempts reports whether a client needs neither TLS nor a certificate. That holds for all without TCP, such as those of a Unix socket.
func (g *Gate) exempts(from net.Addr) bool {
	_, isTCP := from.(*net.TCPAddr)
	return !isTCP || IsLocal(from) && !g.cfg.RequiredLocally
}

// IsLocal reports whether a client connects from 127.0.0.1 or ::1. Other addresses on loopback do not count, because a proxy such as
// that of Istio brings the clients of other machines from there.
func IsLocal(from net.Addr) bool {
	tcp, ok := from.(*net.TCPAddr)
	return ok && (tcp.IP.Equal(net.IPv4(127, 0, 0, 1)) || tcp.IP.Equal(net.IPv6loopback))
}

// AdmitPlain counts a plain client of the Redis protocol until leave is called. Or it sends the client an error, and returns
// ErrPlain; the caller then closes the connection.
func (g *Gate) AdmitPlain(conn net.Conn) (leave func(), err error) {
	if g.exempts(conn.RemoteAddr()) {
		return func() {}, nil
	}
	if g.cfg.Required {
		g.refused.Add(1)
		// Errors mean that the client is gone.
		_ = conn.SetDeadline(time.Now().Add(lingerFor))
		text := refusal
		if g.cfg.Clients.required() {
			text += ". It also requires a client certificate (--tls-client-ca)"
		}
		if from, _ := conn.RemoteAddr().(*net.TCPAddr); from.IP.IsLoopback() && !g.cfg.RequiredLocally {
			text += ". Only 127.0.0.1 and ::1 are exempt: behind a proxy that encrypts for its clients, start the node without these settings"
		}
		_, _ = io.WriteString(conn, text+"\r\n")
		_, _ = io.CopyN(io.Discard, conn, lingerBytes)
		return nil, ErrPlain
	}
	g.plain.Add(1)
	return func() {
		now := time.Now()
		g.plainAt.Store(&now)
		g.plain.Add(-1)
	}, nil
}

// Metrics are the counts of a Gate.
type Metrics struct {
	// Handshakes counts the successful handshakes, Failures the other ones, and Refused the refused plain clients.
	Handshakes, Failures, Refused uint64
	// Plain is the number of plain clients that are not exempt. PlainLeft is when the latest one left, or zero.
	Plain     int64
	PlainLeft time.Time
}

// Metrics returns the present counts.
func (g *Gate) Metrics() Metrics {
	m := Metrics{Handshakes: g.handshakes.Load(), Failures: g.failures.Load(), Refused: g.refused.Load(), Plain: g.plain.Load()}
	if at := g.plainAt.Load(); at != nil {
		m.PlainLeft = *at
	}
	return m
}
