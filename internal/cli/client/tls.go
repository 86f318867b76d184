package client

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
)

// UseTLS makes the login use TLS, if it does not yet. cacert names a file with the authorities to trust; "" means the system's.
func (l *Login) UseTLS(cacert string) (err error) {
	if l.TLS == nil {
		host, _, _ := net.SplitHostPort(l.Addr)
		l.TLS = &tls.Config{ServerName: cmp.Or(host, "localhost"), MinVersion: tls.VersionTLS12}
	}
	if cacert != "" {
		err = l.trust(cacert)
	}
	return err
}

// trust makes the login, which has TLS, trust the authorities in a file.
func (l *Login) trust(file string) error {
	l.authorities = &authorities{file: file}
	if l.TLS.RootCAs = l.authorities.read(); l.TLS.RootCAs == nil {
		return l.authorities.problem()
	}
	return nil
}

// presentTLS returns the configuration for a new connection.
func (l *Login) presentTLS() *tls.Config {
	if l.authorities == nil {
		return l.TLS
	}
	config := l.TLS.Clone()
	config.RootCAs = l.authorities.read()
	return config
}

// At returns the same login at another server of the deployment, such as the master that a Sentinel names. The certificate of that
// server must be for its own host. Or it is for the first server's name: a certificate for a name rarely lists the IP addresses
// that the servers announce.
func (l Login) At(addr string) Login {
	host, _, _ := net.SplitHostPort(addr)
	first := cmp.Or(l.firstTLS, l.TLS)
	if first == nil || addr == l.Addr {
		l.Addr = addr
		return l
	}
	l.Addr, l.TLS, l.firstTLS = addr, first.Clone(), first
	switch {
	case net.ParseIP(host) == nil || net.ParseIP(first.ServerName) != nil:
		l.TLS.ServerName = host
	case !first.InsecureSkipVerify:
		l.TLS.InsecureSkipVerify = true // only to replace the check of a single name
		l.TLS.VerifyConnection = func(s tls.ConnectionState) error {
			return verify(s.PeerCertificates, (&Login{TLS: first, authorities: l.authorities}).presentTLS(), host)
		}
	}
	return l
}

// verify accepts a chain of certificates that config trusts, for its ServerName or for another host.
func verify(chain []*x509.Certificate, config *tls.Config, host string) error {
	options := x509.VerifyOptions{Roots: config.RootCAs, DNSName: host, Intermediates: x509.NewCertPool()}
	if chain[0].VerifyHostname(config.ServerName) == nil {
		options.DNSName = config.ServerName
	}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}

// nodeCertificateAdvice returns the remedy for an error in the verification of a node's certificate, or "".
func nodeCertificateAdvice(err error) string {
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return "; --tls-name adds a name to a node's certificate"
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "; give --cacert with the output of `quord ca` on a node, or with the authority of its --tls-cert"
	}
	return ""
}

var errRequiresTLS = errors.New("requires TLS")

// LacksAuthority reports whether an error means that the client needs the certificate of the node's authority.
func LacksAuthority(err error) bool {
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	return unknown || errors.Is(err, errRequiresTLS)
}

// refusedCertificate is an error that matches ErrCertificate.
type refusedCertificate struct{ error }

func (e refusedCertificate) Unwrap() error        { return e.error }
func (e refusedCertificate) Is(target error) bool { return target == ErrCertificate }

// ErrCertificate matches the errors with which one side of a connection refuses the certificate of the other.
var ErrCertificate = errors.New("a certificate is refused")

// UseCertificate makes the login use TLS with a client certificate. keyFile may be "" if certFile has the key too.
func (l *Login) UseCertificate(certFile, keyFile string) error {
	own := &ownCertificate{certFile: certFile, keyFile: cmp.Or(keyFile, certFile)}
	if own.read() == nil {
		return own.err
	}
	if err := l.UseTLS(""); err != nil {
		return err
	}
	l.own, l.TLS.GetClientCertificate = own, own.show
	return nil
}

// FileProblems returns the errors of the latest reads of the login's files for TLS, such as a damaged block.
func (l *Login) FileProblems() []error {
	return slices.DeleteFunc([]error{l.authorities.problem(), l.own.problem()}, func(err error) bool { return err == nil })
}
