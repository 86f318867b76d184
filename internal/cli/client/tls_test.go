package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/front/authority"
)

// A verb that runs for long would keep its first authorities at a further node, or could not tell a refused certificate from a dead node.
func TestRefusedCertificatesAreNamed(t *testing.T) {
	ca, err := authority.New("new", time.Now())
	old, err2 := authority.New("old", time.Now())
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	cert, err := authority.Issue(ca, []string{"localhost"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	node, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
		Certificates: []tls.Certificate{*cert}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	go func() {
		for conn, err := node.Accept(); err == nil; conn, err = node.Accept() {
			_, _ = io.Copy(io.Discard, conn) // the handshake fails
			conn.Close()
		}
	}()
	file, l := filepath.Join(t.TempDir(), "ca.pem"), Login{Addr: "localhost:1", Protocol: 3}
	for i, step := range []struct{ text, want string }{
		{authority.Describe(old).Certificate, "is not accepted"},
		{authority.Describe(ca).Certificate[:100], "the block in line 1 is damaged"},
		{authority.Describe(ca).Certificate, "certificate required"},
		{"", "certificate required"},
	} {
		if err = os.WriteFile(file, []byte(step.text), 0o600); err == nil && i == 0 {
			err = l.UseTLS(file)
			l = l.At(node.Addr().String())
		}
		if err == nil {
			_, err = New(l, 0).Do(t.Context(), "PING")
		}
		if !errors.Is(err, ErrCertificate) || !strings.Contains(err.Error(), step.want) {
			t.Errorf("step %d: %v, want %q", i, err, step.want)
		}
	}
}
