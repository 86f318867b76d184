// Package authority provides the certificate that a node shows to its clients.
//
// The cluster has a certificate authority of its own (ECDSA P-256, ten years), whose key is in the registry. So each node signs
// its own certificate, and renews it without any other node. An operator's certificate in files takes its place.
//
// Connections between nodes never trust the authority: they prove the keys of the nodes (package peer).
//
// The package starts no goroutine. A Keeper renews a certificate, or reads its files again, when a handshake asks for it. No
// error and no log message contains a private key.
package authority

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/registry"
)

const (
	day = 24 * time.Hour
	// A certificate is valid from yesterday, because the clock of a client may be behind.
	backdated    = day
	validFor     = 30 * day
	renewAfter   = day
	yearsOfTrust = 10
)

// New returns a new authority for a cluster.
func New(cluster string, now time.Time) (*registry.Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make the key of an authority: %w", err)
	}
	template := &x509.Certificate{
		// During a rotation clients have two authorities, and some of them look only at the first one with a name.
		Subject:   pkix.Name{Organization: []string{"Quord cluster " + cluster}, CommonName: "Quord authority " + rand.Text()[:8]},
		NotBefore: now.Add(-backdated), NotAfter: now.AddDate(yearsOfTrust, 0, 0),
		KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true, MaxPathLenZero: true,
	}
	var a registry.Authority
	a.Certificate, err = x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err == nil {
		a.Key, err = x509.MarshalPKCS8PrivateKey(key)
	}
	if err != nil {
		return nil, fmt.Errorf("make an authority: %w", err)
	}
	return &a, nil
}

// Issue returns a certificate with a new key for some host names and IP addresses.
func Issue(a *registry.Authority, names []string, now time.Time) (*tls.Certificate, error) {
	parent, err := x509.ParseCertificate(a.Certificate)
	signer, err2 := x509.ParsePKCS8PrivateKey(a.Key)
	key, err3 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err := errors.Join(err, err2, err3); err != nil {
		return nil, fmt.Errorf("issue a certificate: %w", err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Quord node"}, NotBefore: now.Add(-backdated), NotAfter: now.Add(validFor),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, BasicConstraintsValid: true,
	}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	cert := &tls.Certificate{PrivateKey: key, Certificate: make([][]byte, 1)}
	cert.Certificate[0], err = x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err == nil {
		cert.Leaf, err = x509.ParseCertificate(cert.Certificate[0])
	}
	if err != nil {
		return nil, fmt.Errorf("issue a certificate: %w", err)
	}
	return cert, nil
}

// Describe returns the public part of an authority.
func Describe(a *registry.Authority) admin.Authority {
	d := admin.Authority{
		Certificate: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Certificate})),
		Fingerprint: fingerprint(a.Certificate),
	}
	if parsed, err := x509.ParseCertificate(a.Certificate); err == nil {
		d.ExpiresMillis = parsed.NotAfter.UnixMilli()
	}
	return d
}

// fingerprint returns the SHA-256 of a certificate, as `openssl x509 -fingerprint -sha256` prints it.
func fingerprint(certificate []byte) string {
	return strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(certificate)), " ", ":")
}
