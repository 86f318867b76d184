package client

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A standby can connect again after its certificate has been renewed.
func TestARenewedCertificateIsUsed(t *testing.T) {
	file, key := filepath.Join(t.TempDir(), "own.pem"), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	renew := func() []byte {
		cert, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), key.Public(), key)
		private, err2 := x509.MarshalPKCS8PrivateKey(key)
		text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
		if err := errors.Join(err, err2, os.WriteFile(file, text, 0o600)); err != nil {
			t.Fatal(err)
		}
		return cert
	}
	renew()
	l, _, err := ParseAddress("rediss://localhost?cert=" + file)
	if err != nil {
		t.Fatal(err)
	}
	want := renew()
	got, err := l.TLS.GetClientCertificate(&tls.CertificateRequestInfo{Version: tls.VersionTLS13, SignatureSchemes: []tls.SignatureScheme{tls.Ed25519}})
	if err != nil || len(got.Certificate) != 1 || !bytes.Equal(got.Certificate[0], want) {
		t.Errorf("the client does not show the new certificate: %v", err)
	}
}
