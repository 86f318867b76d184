package client

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A standby can connect again after its certificate has been renewed, and keeps its chain while the file has a damaged block.
func TestARenewedCertificateIsUsed(t *testing.T) {
	file, key := filepath.Join(t.TempDir(), "own.pem"), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	renew := func(intermediate string) []byte {
		cert, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), key.Public(), key)
		private, err2 := x509.MarshalPKCS8PrivateKey(key)
		text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
		if err := errors.Join(err, err2, os.WriteFile(file, append(text, intermediate...), 0o600)); err != nil {
			t.Fatal(err)
		}
		return cert
	}
	const damaged = "-----BEGIN CERTIFICATE-----\n?\n-----END CERTIFICATE-----\n"
	renew(damaged)
	l, _, err := ParseAddress("rediss://localhost?cert=" + file)
	if err != nil {
		t.Fatal(err)
	}
	var want []byte
	for i, step := range []struct {
		intermediate string
		used         bool
	}{{damaged, true}, {"", true}, {damaged, false}, {"", true}} {
		if renewed := renew(step.intermediate); step.used {
			want = renewed
		}
		got, err := l.TLS.GetClientCertificate(&tls.CertificateRequestInfo{Version: tls.VersionTLS13, SignatureSchemes: []tls.SignatureScheme{tls.Ed25519}})
		if err != nil || len(got.Certificate) != 1 || !bytes.Equal(got.Certificate[0], want) {
			t.Errorf("step %d: the client shows the wrong certificate: %v", i, err)
		}
		refusal := New(l, 0).Explain(t.Context(), &net.OpError{Op: "remote error", Err: errors.New("bad certificate")})
		for _, said := range []string{fmt.Sprint(l.FileProblems()), refusal.Error()} {
			if strings.Contains(said, "is damaged") != (step.intermediate == damaged) {
				t.Errorf("step %d: the client says %s", i, said)
			}
		}
	}
}
