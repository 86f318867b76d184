package client

import "crypto/tls"

// ownCertificate returns the function for tls.Config.GetClientCertificate. It reads the files for each connection, because a command may
// run for longer than a certificate is valid. While they cannot be read, the first certificate is used.
func ownCertificate(certFile, keyFile string) (func(*tls.CertificateRequestInfo) (*tls.Certificate, error), error) {
	first, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		return nil, err
	}
	return func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		own, err := tls.LoadX509KeyPair(certFile, keyFile)
		if err != nil {
			own = first
		}
		if request.SupportsCertificate(&own) != nil { // the server may also take clients without one
			own = tls.Certificate{}
		}
		return &own, nil
	}, nil
}
