package e2e

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math/big"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

const testToken = "quord1-00112233445566778899aabbccddeeff"

// strangerTimeout is the documented time after which a node closes a connection that proves nothing.
const strangerTimeout = 3 * time.Second

// Any process that reaches the peer address could otherwise read and change all data. Only a node with a valid token
// joins.
func TestOnlyTokensAdmit(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 2, Tablets: 4, Token: testToken})
	ctx := within(t, 2*time.Minute, "joining with another token")
	quord := func(args ...string) string {
		t.Helper()
		stdout, stderr, code, err := c.Quord(ctx, c.Nodes[1], args...)
		must(t, err)
		if code != 0 {
			t.Fatalf("quord %s: exit code %d: %s", strings.Join(args, " "), code, stderr)
		}
		return strings.TrimSpace(string(stdout))
	}
	token := quord("token", "new", "--ttl", "1h", "--uses", "1")
	quord("token", "revoke", testToken)
	late, err := c.Add()
	must(t, err)
	late.Env = []string{"QUORD_TOKEN=" + token}
	must(t, late.Start())
	must(t, c.WaitJoined(ctx, late))
	if got := quord("token", "list", "--json"); got != `{"tokens":[]}` {
		t.Errorf("one token is revoked and the other used up, but the list is %s", got)
	}

	member := c.Nodes[0]
	for name, said := range map[string]func(net.Conn) (io.ReadWriter, error){
		"silence":          func(nc net.Conn) (io.ReadWriter, error) { return nc, nil },
		"redis":            func(nc net.Conn) (io.ReadWriter, error) { return nc, write(nc, "PING\r\n") },
		"tls":              func(nc net.Conn) (io.ReadWriter, error) { return dialTLS(nc, "") },
		"tls and a key":    func(nc net.Conn) (io.ReadWriter, error) { return dialTLS(nc, "ed25519") },
		"another kind":     func(nc net.Conn) (io.ReadWriter, error) { return dialTLS(nc, "ecdsa") },
		"a false greeting": func(nc net.Conn) (io.ReadWriter, error) { return greet(nc) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nc, err := net.Dial("tcp", member.PeerAddr)
			must(t, err)
			defer nc.Close()
			began := time.Now()
			must(t, nc.SetDeadline(began.Add(strangerTimeout+5*time.Second)))
			conn, err := said(nc)
			if err != nil {
				return // the node has refused the TLS handshake
			}
			got, err := io.ReadAll(conn)
			if len(got) > 0 || os.IsTimeout(err) {
				t.Errorf("the node sent %q (%v) within %v, want a closed connection", got, err, time.Since(began))
			}
		})
	}
}

func write(w io.Writer, text string) error {
	_, err := io.WriteString(w, text)
	return err
}

// dialTLS speaks TLS like a node, with a certificate of a new key.
func dialTLS(nc net.Conn, kind string) (*tls.Conn, error) {
	cfg := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"quord-peer/1"}}
	var public, private any
	switch kind {
	case "ed25519":
		public, private, _ = ed25519.GenerateKey(rand.Reader)
	case "ecdsa":
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			return nil, err
		}
		public, private = key.Public(), key
	}
	if private != nil {
		template := x509.Certificate{SerialNumber: big.NewInt(1)}
		der, err := x509.CreateCertificate(rand.Reader, &template, &template, public, private)
		if err != nil {
			return nil, err
		}
		cfg.Certificates = []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}
	}
	c := tls.Client(nc, cfg)
	return c, c.Handshake()
}

// greet sends a complete greeting without a proof (package peer).
func greet(nc net.Conn) (*tls.Conn, error) {
	c, err := dialTLS(nc, "ed25519")
	if err != nil {
		return nil, err
	}
	greeting := append([]byte{0, 82}, make([]byte, 82)...)
	return c, write(c, string(greeting))
}
