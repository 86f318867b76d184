package peer

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/loop"
)

// Config configures a Transport.
type Config struct {
	// Identity is the private key of the node. Required.
	Identity ed25519.PrivateKey
	// Listener accepts connections of other nodes. The Transport closes it. Required.
	Listener net.Listener
	// Dial opens a connection to an address; nil means TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// LookupHost returns the IP addresses of a host name; nil means the system's resolver.
	LookupHost func(ctx context.Context, name string) ([]string, error)
	// Hello returns the data that this node sends about itself in a handshake. to.Hello is the data of the other node
	// if that has dialled, else zero. Hello is called for each handshake, from any goroutine. Required.
	Hello func(to Peer) Hello
	// Check accepts or refuses a node that has proved its identity. It is called from any goroutine. The text of its
	// error is sent to the other node, and so is the result of the error's method Detail() string, if it has one
	// (RefusedError). If the error is ErrStranger, the connection is closed without an answer. Nil accepts every node.
	Check func(Peer) error
	// Handler receives events and frames. Required.
	Handler Handler
	// Late is told of a pinged connection that has been silent for half of Silence, if there are distant nodes. WatchAll reports
	// whether these need pings nevertheless. Neither may block, and both may be nil.
	Late     func(ident.NodeID)
	WatchAll func() bool
	// Loop runs the readers and writers of the connections; nil means goroutines.
	Loop *loop.Loop
	// Logger receives messages about connections and refusals; nil disables them.
	Logger *slog.Logger

	Settings
}

// Settings are the limits and timeouts of a Transport. A zero field means its default.
type Settings struct {
	// MaxFrame is the maximum length of a payload in bytes, sent or received. Default 64 MiB, at most 256 MiB - 1.
	MaxFrame int
	// MaxQueue bounds the frames that wait for one node, in bytes. It must be large enough for one frame of MaxFrame.
	// Default 64 MiB and one header.
	MaxQueue int
	// MaxPeers is the maximum number of nodes with a connection or a SetPeer. Default 4096.
	MaxPeers int
	// MaxStrangers is the maximum number of incoming connections that Check has not accepted. Each further one closes
	// the oldest of the address with the most. Default 64.
	MaxStrangers int

	// DialTimeout is the time limit for opening a connection, without the lookup of a name. Default 1 s.
	DialTimeout time.Duration
	// HandshakeTimeout is the time limit for the whole handshake. Default 3 s.
	HandshakeTimeout time.Duration
	// WriteTimeout ends a connection if the other side accepts no data for this time. Default 10 s.
	WriteTimeout time.Duration
	// PingEvery is the time without outgoing data after which a keepalive frame is sent. Default 200 ms.
	PingEvery time.Duration
	// Silence ends a connection if no data arrives for this time and two round trips. It must be at least two PingEvery. Default 1 s.
	Silence time.Duration
	// BackoffMin is the maximum wait before the first attempt to reconnect. The wait doubles with each further attempt,
	// up to BackoffMax. Defaults 10 ms and 1 s.
	BackoffMin, BackoffMax time.Duration
}

func (s *Settings) setDefaults() {
	orInt := func(field *int, value int) {
		if *field == 0 {
			*field = value
		}
	}
	orDuration := func(field *time.Duration, value time.Duration) {
		if *field == 0 {
			*field = value
		}
	}
	orInt(&s.MaxFrame, 64<<20)
	orInt(&s.MaxQueue, max(64<<20, s.MaxFrame)+frameHeader)
	orInt(&s.MaxPeers, 4096)
	orInt(&s.MaxStrangers, 64)
	orDuration(&s.DialTimeout, time.Second)
	orDuration(&s.HandshakeTimeout, 3*time.Second)
	orDuration(&s.WriteTimeout, 10*time.Second)
	orDuration(&s.PingEvery, 200*time.Millisecond)
	orDuration(&s.Silence, max(time.Second, 2*s.PingEvery))
	orDuration(&s.BackoffMin, 10*time.Millisecond)
	orDuration(&s.BackoffMax, max(time.Second, s.BackoffMin))
}

// Validate returns an error that names all invalid values and the allowed ones, after applying defaults.
func (s *Settings) Validate() error {
	d := *s
	d.setDefaults()
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(d.MaxFrame > 0 && d.MaxFrame <= frameLimit, "MaxFrame is %d, want 1 to %d", d.MaxFrame, frameLimit)
	check(d.MaxQueue >= d.MaxFrame+frameHeader,
		"MaxQueue is %d, want at least MaxFrame and a header, %d", d.MaxQueue, d.MaxFrame+frameHeader)
	check(d.MaxPeers > 0, "MaxPeers is %d, want at least 1", d.MaxPeers)
	check(d.MaxStrangers > 0, "MaxStrangers is %d, want at least 1", d.MaxStrangers)
	check(d.DialTimeout > 0, "DialTimeout is %v, want more than 0", d.DialTimeout)
	check(d.HandshakeTimeout > 0, "HandshakeTimeout is %v, want more than 0", d.HandshakeTimeout)
	check(d.WriteTimeout > 0, "WriteTimeout is %v, want more than 0", d.WriteTimeout)
	check(d.PingEvery > 0, "PingEvery is %v, want more than 0", d.PingEvery)
	check(d.Silence >= 2*d.PingEvery, "Silence is %v, want at least two PingEvery, %v", d.Silence, 2*d.PingEvery)
	check(d.BackoffMin > 0 && d.BackoffMin <= d.BackoffMax,
		"BackoffMin is %v and BackoffMax %v, want 0 < BackoffMin <= BackoffMax", d.BackoffMin, d.BackoffMax)
	return errors.Join(errs...)
}

// Validate returns an error that names all missing or invalid fields.
func (c *Config) Validate() error {
	var errs []error
	if len(c.Identity) != ed25519.PrivateKeySize {
		errs = append(errs, fmt.Errorf("the Identity has %d bytes, want an Ed25519 private key of %d",
			len(c.Identity), ed25519.PrivateKeySize))
	}
	if c.Listener == nil {
		errs = append(errs, errors.New("a Listener is missing"))
	}
	if c.Hello == nil {
		errs = append(errs, errors.New("a Hello is missing"))
	}
	if c.Handler == nil {
		errs = append(errs, errors.New("a Handler is missing"))
	}
	return errors.Join(append(errs, c.Settings.Validate())...)
}

// withDefaults returns c with defaults for all optional fields.
func (c Config) withDefaults() Config {
	c.setDefaults()
	if c.Dial == nil {
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}
	if c.LookupHost == nil {
		c.LookupHost = net.DefaultResolver.LookupHost
	}
	if c.Check == nil {
		c.Check = func(Peer) error { return nil }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}
