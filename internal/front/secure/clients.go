package secure

import (
	"crypto/tls"
	"crypto/x509"
	"net"
)

// Clients configures the certificates of clients. The zero value asks for none.
type Clients struct {
	// Authorities returns the accepted issuers of certificates. Any other certificate ends the handshake.
	Authorities func() *x509.CertPool
	// Optional also accepts clients without a certificate. Otherwise Config.Required counts as set.
	Optional bool
	// User is the part of a certificate that names a user: CommonName, URI, or "" for none.
	User string
}

// The values of Clients.User. They are those of tls-auth-clients-user in Valkey.
const (
	CommonName = "CN"
	URI        = "URI"
)

func (c Clients) required() bool { return c.Authorities != nil && !c.Optional }

// configure returns the configuration for one handshake. insists refuses a client without a certificate.
func (c Clients) configure(base *tls.Config, insists bool) *tls.Config {
	if c.Authorities == nil {
		return base
	}
	config := base.Clone()
	config.ClientCAs, config.ClientAuth = c.Authorities(), tls.VerifyClientCertIfGiven
	config.SessionTicketsDisabled = true // each connection shows its certificate to the present authorities
	if insists {
		config.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return config
}

// identify records whether the client has proved a certificate, and the names of users in it.
func (c Clients) identify(conn *Conn, state tls.ConnectionState) {
	if conn.certified = len(state.VerifiedChains) > 0; !conn.certified {
		return
	}
	conn.named.Wanted = c.User != ""
	switch leaf := state.VerifiedChains[0][0]; {
	case c.User == CommonName && leaf.Subject.CommonName != "":
		conn.named.Users = []string{leaf.Subject.CommonName}
	case c.User == URI:
		for _, uri := range leaf.URIs {
			conn.named.Users = append(conn.named.Users, uri.String())
		}
	}
}

// Named holds the names of users in the verified certificate of a client.
type Named struct {
	// Wanted is set if the client has a certificate, and the node takes users from certificates.
	Wanted bool
	// Users are the names that Clients.User selects.
	Users []string
}

// Named returns the users in the client's certificate. c is nil for a plain client.
func (c *Conn) Named() Named {
	if c == nil {
		return Named{}
	}
	return c.named
}

// LacksCertificate reports whether a client must have a certificate, and has none. conn is nil for a plain client.
func (g *Gate) LacksCertificate(from net.Addr, conn *Conn) bool {
	return g.cfg.Clients.required() && !g.exempts(from) && (conn == nil || !conn.certified)
}
