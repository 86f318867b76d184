package httpd

import (
	"context"
	"net"
	"net/http"
	"sync"

	"github.com/quorddb/quord/internal/front/secure"
)

// gateListener serves HTTPS beside HTTP.
type gateListener struct {
	net.Listener
	gate *secure.Gate
}

// Accept implements net.Listener. It does not wait for the client's first byte.
func (l gateListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &gateConn{Conn: c, gate: l.gate}, nil
}

// gateConn is a connection whose first Read or Write finds out whether it uses TLS. The deadline of the request's header also holds
// for the handshake.
type gateConn struct {
	net.Conn
	gate *secure.Gate

	begun     sync.Once
	stream    net.Conn     // Conn, or TLS on it
	encrypted *secure.Conn // stream, or nil
	err       error
}

func (c *gateConn) begin() {
	c.stream = c.Conn
	begins := false
	if begins, c.err = secure.Begins(c.Conn); begins {
		c.encrypted, c.err = c.gate.HandshakeWithAny(context.Background(), c.Conn)
		c.stream = c.encrypted
	}
	if c.err != nil {
		_ = c.Close() // net/http would answer in plain text
	}
}

// Read implements net.Conn.
func (c *gateConn) Read(p []byte) (int, error) {
	if c.begun.Do(c.begin); c.err != nil {
		return 0, c.err
	}
	return c.stream.Read(p)
}

// Write implements net.Conn.
func (c *gateConn) Write(p []byte) (int, error) {
	if c.begun.Do(c.begin); c.err != nil {
		return 0, c.err
	}
	return c.stream.Write(p)
}

// connKey is the key of a request's connection in its context.
type connKey struct{}

// withConn implements http.Server.ConnContext.
func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c.(*limitConn).Conn)
}

// Client describes the connection of a request.
type Client struct {
	Addr      net.Addr
	Encrypted bool
	// NeedsTLS is set if --require-tls refuses passwords and data on this connection.
	NeedsTLS bool
	// NeedsCertificate is the same for --tls-client-ca.
	NeedsCertificate bool
	Named            secure.Named
}

// CertificateRefusal is the answer to a client with NeedsCertificate.
const CertificateRefusal = "this node requires https with a client certificate (--tls-client-ca)"

// ClientOf returns the client of a request. It is zero if the server has no Config.Gate.
func ClientOf(r *http.Request) Client {
	c, ok := r.Context().Value(connKey{}).(*gateConn)
	if !ok {
		return Client{}
	}
	from, plain := c.RemoteAddr(), c.encrypted == nil
	return Client{
		Addr: from, Encrypted: !plain, NeedsTLS: plain && c.gate.Refuses(from), NeedsCertificate: c.gate.LacksCertificate(from, c.encrypted),
		Named: c.encrypted.Named(),
	}
}

// withLogin lets a request pass only if Config.Login accepts the user and the password of its basic authentication.
func withLogin(cfg Config, next http.Handler) http.Handler {
	if cfg.Login == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		client := ClientOf(r)
		if client.NeedsCertificate {
			answer(w, http.StatusForbidden, CertificateRefusal)
			return
		}
		if client.NeedsTLS {
			answer(w, http.StatusForbidden, "this node requires TLS for passwords (--require-tls): use https at the same port")
			return
		}
		if user, password, ok := r.BasicAuth(); !ok || !cfg.Login(r.Context(), user, password, client) {
			w.Header().Set("WWW-Authenticate", `Basic realm="Quord"`)
			answer(w, http.StatusUnauthorized, "this page needs the name and the password of a user who may run INFO (--metrics-auth)")
			return
		}
		next.ServeHTTP(w, r)
	})
}
