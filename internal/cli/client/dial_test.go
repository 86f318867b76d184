package client

import (
	"context"
	"net"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// slowResolver asks a name server on loopback, which answers each question with 127.0.0.1 after a delay.
func slowResolver(t *testing.T, delay time.Duration) *net.Resolver {
	t.Helper()
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	go func() {
		for buffer := make([]byte, 512); ; {
			n, from, err := server.ReadFrom(buffer)
			var m dnsmessage.Message
			if err != nil || m.Unpack(buffer[:n]) != nil {
				return
			}
			m.Response, m.RecursionAvailable = true, true
			if q := m.Questions[0]; q.Type == dnsmessage.TypeA {
				m.Answers = []dnsmessage.Resource{{
					Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}},
				}}
			}
			if answer, err := m.Pack(); err == nil {
				time.AfterFunc(delay, func() { _, _ = server.WriteTo(answer, from) })
			}
		}
	}()
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", server.LocalAddr().String())
	}}
}

// While the first name server is silent, each lookup takes as long as a connection may. Otherwise no verb would reach its node, and a
// standby or an archive would stand still.
func TestTheLookupDoesNotCountAgainstTheConnection(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	const limit = 700 * time.Millisecond
	nc, err := dialWithin(t.Context(), slowResolver(t, limit+100*time.Millisecond), "tcp", "node.test.:"+port, limit)
	if err != nil {
		t.Fatal(err)
	}
	_ = nc.Close()
}
