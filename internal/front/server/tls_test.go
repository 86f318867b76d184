package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/front/authority"
	"github.com/quorddb/quord/internal/front/secure"
	"github.com/quorddb/quord/internal/redis/resp"
)

// tlsServer is a server with a Gate.
type tlsServer struct {
	*testServer
	trust *tls.Config
}

// farListener makes its clients seem to be on another machine.
type farListener struct{ net.Listener }

type farConn struct{ *net.TCPConn }

func (l farListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return farConn{c.(*net.TCPConn)}, nil
}

func (farConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1234} }

// newTLSServer returns a server with a certificate from the time issued. Its clients do not appear to come from loopback.
func newTLSServer(t *testing.T, cfg Config, gate secure.Config, issued time.Time) *tlsServer {
	t.Helper()
	ca, err := authority.New("test", issued)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := authority.Issue(ca, []string{"node"}, issued)
	l, err2 := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	gate.Certificate = func(context.Context) (*tls.Certificate, error) { return cert, nil }
	gate.Log = slog.New(slog.DiscardHandler)
	cfg.Gate = secure.NewGate(gate)
	s := &tlsServer{trust: &tls.Config{ServerName: "node", RootCAs: x509.NewCertPool()}}
	s.trust.RootCAs.AppendCertsFromPEM([]byte(authority.Describe(ca).Certificate))
	s.testServer = serve(t, cfg, newFakeNode(t, 1), farListener{l}, func() (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) })
	return s
}

// tap records the bytes that a client receives from its socket.
type tap struct {
	net.Conn
	received bytes.Buffer
}

func (c *tap) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.received.Write(p[:n])
	return n, err
}

func (s *tlsServer) dialTLS() (*client, *tap) {
	wire := &tap{Conn: s.dial().conn}
	return newClient(s.t, tls.Client(wire, s.trust)), wire
}

// awaitThat polls until a condition holds.
func awaitThat(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for tick, end := time.Tick(time.Millisecond), time.After(time.Minute); !holds(); {
		select {
		case <-tick:
		case <-end:
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

// Replies, messages and invalidations take three ways to the socket: the session, a courier, and a goroutine for a full socket.
func TestNothingLeavesATLSConnectionAsPlainText(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		s := newTLSServer(t, Config{}, secure.Config{}, time.Now())
		s.trust.MinVersion, s.trust.MaxVersion = version, version
		c, wire := s.dialTLS()
		writer := s.dial()
		expect := func(text string) {
			t.Helper()
			v, err := c.in.Read()
			if bytes.Contains(wire.received.Bytes(), []byte("confidential")) {
				t.Fatal("plain text has left a TLS connection")
			}
			found := err == nil && strings.Contains(string(v.Text), text)
			for _, e := range v.Elems {
				found = found || string(e.Text) == text || len(e.Elems) > 0 && string(e.Elems[0].Text) == text
			}
			if !found {
				t.Fatalf("got %.100s, %v; want %.100s", v, err, text)
			}
			wire.received.Reset()
		}
		c.do("HELLO", "3")
		c.do("SUBSCRIBE", "news")
		writer.do("PUBLISH", "news", "confidential")
		expect("confidential")
		c.do("CLIENT", "TRACKING", "ON", "BCAST")
		s.changed(1, "confidential key")
		expect("confidential key")
		long := strings.Repeat("confidential", 1<<20) // more than a socket takes
		writer.do("PUBLISH", "news", long)
		expect(long)
		c.send(resp.AppendCommand(nil, "ECHO", long))
		expect(long)
	}
}

func TestBlockedTLSClientThatIsGoneTakesNoJob(t *testing.T) {
	s := newTLSServer(t, Config{}, secure.Config{}, time.Now())
	worker, _ := s.dialTLS()
	worker.send([]byte("BLPOP jobs 0\r\n"))
	awaitThat(t, "the client waits", func() bool { return s.blocked.Load() == 1 })
	session := s.all()[0]
	worker.conn.Close()
	for tick, end := time.Tick(time.Millisecond), time.Now().Add(20*time.Second); !session.abandoned() && s.blocked.Load() > 0; <-tick {
		if time.Now().After(end) {
			t.Fatal("the session has not noticed that its client is gone")
		}
	}
	producer := s.dial()
	producer.want("(integer) 1", "RPUSH", "jobs", "one")
	awaitThat(t, "the session ends", func() bool { return s.blocked.Load() == 0 })
	producer.want("(integer) 1", "LLEN", "jobs")
}

// The client reads nothing until it has written everything, so the session reads ahead while it waits to write.
func TestLongPipelineWithTLS(t *testing.T) {
	c, _ := newTLSServer(t, Config{}, secure.Config{}, time.Now()).dialTLS()
	text := strings.Repeat("x", 1000)
	c.send(bytes.Repeat(resp.AppendCommand(nil, "ECHO", text), 20_000))
	for i := range 20_000 {
		if v, err := c.in.Read(); err != nil || string(v.Text) != text {
			t.Fatalf("reply %d: %.50s, %v", i, v, err)
		}
	}
}

func TestPlainClientsAreCountedOrRefused(t *testing.T) {
	s := newTLSServer(t, Config{}, secure.Config{}, time.Now())
	c, _ := s.dialTLS()
	plain := s.dial()
	c.want(`"PONG"`, "PING")
	plain.want(`"PONG"`, "PING")
	if m := s.cfg.Gate.Metrics(); m.Plain != 1 || m.Handshakes != 1 || !m.PlainLeft.IsZero() {
		t.Errorf("%+v", m)
	}
	plain.conn.Close()
	awaitThat(t, "the plain client has left", func() bool { m := s.cfg.Gate.Metrics(); return m.Plain == 0 && !m.PlainLeft.IsZero() })

	s = newTLSServer(t, Config{}, secure.Config{Required: true}, time.Now())
	plain = s.dial()
	if reply := plain.do("SET", "k", "v"); !strings.Contains(reply, "DENIED this node requires TLS") {
		t.Errorf("a plain client got %s", reply)
	}
	plain.closed()
	c, _ = s.dialTLS()
	c.want("(nil)", "GET", "k")
	if s.cfg.Gate.Refuses(&net.TCPAddr{IP: net.IPv6loopback}) {
		t.Error("a client on loopback is refused")
	}
}

func TestClientsRefuseWrongCertificates(t *testing.T) {
	s := newTLSServer(t, Config{}, secure.Config{}, time.Now())
	expired := newTLSServer(t, Config{}, secure.Config{}, time.Now().AddDate(0, 0, -31))
	if err := tls.Client(s.dial().conn, expired.trust).Handshake(); !errors.As(err, new(x509.UnknownAuthorityError)) {
		t.Errorf("with a wrong authority: %v", err)
	}
	var invalid x509.CertificateInvalidError
	if err := tls.Client(expired.dial().conn, expired.trust).Handshake(); !errors.As(err, &invalid) || invalid.Reason != x509.Expired {
		t.Errorf("with an expired certificate: %v", err)
	}
	s.trust.MinVersion, s.trust.MaxVersion = tls.VersionTLS10, tls.VersionTLS11
	if err := tls.Client(s.dial().conn, s.trust).Handshake(); err == nil {
		t.Error("TLS 1.1 was accepted")
	}
}

func TestUnfinishedHandshakeEnds(t *testing.T) {
	s := newTLSServer(t, Config{}, secure.Config{Timeout: time.Millisecond}, time.Now())
	c := s.dial()
	c.send([]byte{0x16})
	c.closed()

	// It gives way to a new client, also on a server without a password.
	s = newTLSServer(t, Config{MaxClients: 1}, secure.Config{Timeout: time.Hour}, time.Now())
	c = s.dial()
	c.send([]byte{0x16})
	awaitThat(t, "the handshake has begun", func() bool { return s.Metrics().Unauthenticated == 1 })
	next, _ := s.dialTLS()
	next.want(`"PONG"`, "PING")
	c.closed()
	if n := s.Metrics().Unauthenticated; n != 0 {
		t.Errorf("%d clients count as unauthenticated after the handshake", n)
	}
	next.want(`"OK"`, "QUIT")
	if _, err := next.conn.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("after QUIT: %v", err)
	}
}
