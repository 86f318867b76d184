package httpd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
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
	checkPages(t, secure.Clients{}, map[string]int{
		"http://host/servingz": 200, "https://host/readyz": 200, "https://host/metrics": 401, "https://u:wrong@host/metrics": 401,
		"http://u:p@host/metrics": 403, "https://u:p@host/metrics": 200,
	})
}

// A password does not replace a required certificate, and health checks need none.
func TestOnlyProbesNeedNoClientCertificate(t *testing.T) {
	checkPages(t, secure.Clients{Authorities: x509.NewCertPool}, map[string]int{
		"http://host/servingz": 200, "https://host/readyz": 200, "http://u:p@host/metrics": 403, "https://u:p@host/metrics": 403,
	})
}

// checkPages compares the status codes of some URLs for a client without a certificate on another machine.
func checkPages(t *testing.T, clients secure.Clients, want map[string]int) {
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
		Gate:  secure.NewGate(secure.Config{Certificate: func(context.Context) (*tls.Certificate, error) { return cert, nil }, Required: true, Clients: clients, Log: slog.Default()}),
		Login: func(_ context.Context, user, password string, _ Client) bool { return user == "u" && password == "p" },
	})
	defer s.Close(t.Context())
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer client.CloseIdleConnections()
	for url, code := range want {
		r, err := client.Get(strings.Replace(url, "host", l.Addr().String(), 1))
		if err != nil {
			t.Fatal(err)
		}
		if r.Body.Close(); r.StatusCode != code {
			t.Errorf("%s: %s, want %d", url, r.Status, code)
		}
	}
}
