package server

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/front/secure"
)

// selfSigned returns a client's certificate that is its own authority.
func selfSigned(t *testing.T, name string, uris ...string) tls.Certificate {
	public, key, _ := ed25519.GenerateKey(rand.Reader) // rand.Reader never fails
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	for _, host := range uris {
		template.URIs = append(template.URIs, &url.URL{Scheme: "spiffe", Host: host})
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

// A certificate logs its client in only if the node takes users from it, and if it names an enabled one. Others need a password.
func TestACertificateNamesTheUser(t *testing.T) {
	const none = "(error) NOAUTH Authentication required."
	for _, c := range []struct {
		part        string
		certificate tls.Certificate
		want        string
	}{
		{secure.CommonName, selfSigned(t, "app", "b"), `"app"`},
		{secure.CommonName, selfSigned(t, "disabled"), none},
		{secure.CommonName, selfSigned(t, "app\x00other"), none},
		{secure.CommonName, selfSigned(t, "", "b"), none},
		{secure.URI, selfSigned(t, "app", "a", "b"), `"spiffe://b"`},
		{secure.URI, selfSigned(t, "app"), none},
		{"", selfSigned(t, "app", "b"), none},
	} {
		pool := x509.NewCertPool()
		pool.AddCert(c.certificate.Leaf)
		clients := secure.Clients{Authorities: func() *x509.CertPool { return pool }, Optional: true, User: c.part}
		s := newTLSServer(t, Config{Password: "secret"}, secure.Config{Clients: clients}, time.Now())
		operator, _ := s.dialTLS()
		operator.want(none, "ACL", "WHOAMI")
		operator.want(`"OK"`, "AUTH", "secret")
		for name, state := range map[string]string{"app": "on", "spiffe://b": "on", "disabled": "off"} {
			operator.want(`"OK"`, "ACL", "SETUSER", name, state, "+@all")
		}
		s.trust = s.trust.Clone()
		s.trust.Certificates = []tls.Certificate{c.certificate}
		client, _ := s.dialTLS()
		client.want(c.want, "ACL", "WHOAMI")
	}
}

// A client on another machine cannot avoid a required certificate by plain text, nor by a handshake without one.
func TestACertificateIsRequired(t *testing.T) {
	s := newTLSServer(t, Config{}, secure.Config{Clients: secure.Clients{Authorities: x509.NewCertPool}}, time.Now())
	s.dial().wantPrefix("(error) DENIED this node requires TLS", "PING")
	conn := tls.Client(s.dial().conn, s.trust)
	_, _ = conn.Write([]byte("PING\r\n")) // the read reports the refusal
	if n, err := conn.Read(make([]byte, 16)); n > 0 || err == nil || s.cfg.Gate.Metrics().Handshakes > 0 {
		t.Errorf("a client without a certificate has read %d bytes: %v", n, err)
	}
}

// Deleting a user revokes its certificate, also if the default user needs no password.
func TestARevokedCertificateGetsNothingWithoutAPassword(t *testing.T) {
	certificate, pool := selfSigned(t, "app"), x509.NewCertPool()
	pool.AddCert(certificate.Leaf)
	clients := secure.Clients{Authorities: func() *x509.CertPool { return pool }, Optional: true, User: secure.CommonName}
	s := newTLSServer(t, Config{}, secure.Config{Clients: clients}, time.Now())
	operator, _ := s.dialTLS()
	operator.set("app", "on +@all")
	operator.set("other", "on >secret +@all")
	operator.set("open", "on nopass +@all")
	s.trust = s.trust.Clone()
	s.trust.Certificates = []tls.Certificate{certificate}
	before, _ := s.dialTLS()
	before.want(`"app"`, "ACL", "WHOAMI")
	named := secure.Named{Wanted: true, Users: []string{"app"}}
	if !s.MayReadMetrics(t.Context(), "default", "", nil, named) {
		t.Error("a valid certificate cannot read the metrics")
	}

	operator.want("(integer) 1", "ACL", "DELUSER", "app")
	before.closed()
	c, _ := s.dialTLS()
	for _, attempt := range [][]string{{"PING"}, {"RESET"}, {"AUTH", "any"}, {"AUTH", "default", "any"}, {"HELLO", "2", "AUTH", "open", "any"}} {
		c.do(attempt...)
		c.want("(error) "+errUnnamed, "GET", "k")
	}
	c.want(`"OK"`, "AUTH", "other", "secret")
	c.want(`"other"`, "ACL", "WHOAMI")
	if s.MayReadMetrics(t.Context(), "default", "", nil, named) || !s.MayReadMetrics(t.Context(), "other", "secret", nil, named) {
		t.Error("the metrics do not depend on a password")
	}
}
