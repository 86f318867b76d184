package client

import (
	"crypto/tls"
	"sync/atomic"
)

// ownCertificate returns the function for tls.Config.GetClientCertificate. It reads the files for each connection, because a command may
// run for longer than a certificate is valid. While they cannot be read, the latest certificate is used.
func ownCertificate(certFile, keyFile string) (func(*tls.CertificateRequestInfo) (*tls.Certificate, error), error) {
	first, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		return nil, err
	}
	var latest atomic.Pointer[tls.Certificate]
	latest.Store(&first)
	return func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if renewed, err := tls.LoadX509KeyPair(certFile, keyFile); err == nil {
			latest.Store(&renewed)
		}
		own := latest.Load()
		if request.SupportsCertificate(own) != nil { // the server may also take clients without one
			own = new(tls.Certificate)
		}
		return own, nil
	}, nil
}
