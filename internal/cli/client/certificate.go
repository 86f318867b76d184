package client

import (
	"cmp"
	"crypto/tls"
	"os"
	"sync/atomic"

	"github.com/quorddb/quord/internal/front/authority"
)

// ownCertificate returns the function for tls.Config.GetClientCertificate. It reads the files for each connection, because a command may
// run for longer than a certificate is valid. While they cannot be read, the latest certificate is used.
func ownCertificate(certFile, keyFile string) (func(*tls.CertificateRequestInfo) (*tls.Certificate, error), error) {
	first, err := readKeyPair(certFile, keyFile)
	if err != nil {
		return nil, err
	}
	var latest atomic.Pointer[tls.Certificate]
	latest.Store(&first)
	return func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if renewed, err := readKeyPair(certFile, keyFile); err == nil {
			latest.Store(&renewed)
		}
		own := latest.Load()
		if request.SupportsCertificate(own) != nil { // the server may also take clients without one
			own = new(tls.Certificate)
		}
		return own, nil
	}, nil
}

func readKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	certificate, err := os.ReadFile(certFile)
	key, err2 := os.ReadFile(keyFile)
	if err := cmp.Or(err, err2); err != nil {
		return tls.Certificate{}, err
	}
	return authority.KeyPair(certificate, key)
}
