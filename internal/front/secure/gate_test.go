package secure

import (
	"crypto/x509"
	"net"
	"testing"
)

// The proxy of Istio connects from 127.0.0.6. Its clients must not get around a required TLS or certificate.
func TestOnlyTwoAddressesAreExempt(t *testing.T) {
	for _, locally := range []bool{false, true} {
		g := NewGate(Config{RequiredLocally: locally, Clients: Clients{Authorities: x509.NewCertPool}})
		for ip, local := range map[string]bool{"127.0.0.1": true, "::1": true, "::ffff:127.0.0.1": true, "127.0.0.6": false, "::6": false, "192.0.2.1": false} {
			from, want := &net.TCPAddr{IP: net.ParseIP(ip)}, locally || !local
			if g.Refuses(from) != want || g.LacksCertificate(from, nil) != want {
				t.Errorf("%s with RequiredLocally %v: refused %v, want %v", ip, locally, g.Refuses(from), want)
			}
		}
		if g.Refuses(&net.UnixAddr{}) {
			t.Error("a client of the Unix socket is refused")
		}
	}
	if !NewGate(Config{RequiredLocally: true}).Refuses(&net.TCPAddr{IP: net.IPv6loopback}) {
		t.Error("RequiredLocally alone requires nothing")
	}
}
