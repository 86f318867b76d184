package httpd

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/front/authority"
	"github.com/quorddb/quord/internal/front/secure"
)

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

func TestProbesStayOpenAndMetricsWantALogin(t *testing.T) {
	ca, err := authority.New("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cert, err := authority.Issue(ca, nil, time.Now())
	l, err2 := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	s := Open(farListener{l}, Config{
		Gate:  secure.NewGate(secure.Config{Certificate: func(context.Context) (*tls.Certificate, error) { return cert, nil }, Required: true, Log: slog.Default()}),
		Login: func(_ context.Context, user, password string, _ net.Addr) bool { return user == "u" && password == "p" },
	})
	defer s.Close(t.Context())
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer client.CloseIdleConnections()
	for _, c := range []struct {
		scheme, path string
		want         int
	}{
		{"http://", "/servingz", 200},
		{"https://", "/readyz", 200},
		{"https://", "/metrics", 401},
		{"https://u:wrong@", "/metrics", 401},
		{"http://u:p@", "/metrics", 403},
		{"https://u:p@", "/metrics", 200},
	} {
		r, err := client.Get(c.scheme + l.Addr().String() + c.path)
		if err != nil {
			t.Fatal(err)
		}
		if r.Body.Close(); r.StatusCode != c.want {
			t.Errorf("%s%s: %s, want %d", c.scheme, c.path, r.Status, c.want)
		}
	}
}
