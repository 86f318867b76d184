package client

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"os"
	"sync"

	"github.com/quorddb/quord/internal/front/authority"
)

// ownCertificate is the files with a client's certificate and key. Each connection reads them again, because a command may run for longer
// than a certificate is valid. Any goroutine may use it.
type ownCertificate struct {
	certFile, keyFile string

	mu     sync.Mutex
	latest *tls.Certificate // guarded by mu
	intact bool             // guarded by mu: the file of latest had no damaged block
	err    error            // guarded by mu: of the latest read
}

// read returns the certificate in the files, or the earlier one while they are unreadable. It returns nil if there is none. A file with a
// damaged block never replaces an intact one.
func (o *ownCertificate) read() *tls.Certificate {
	o.mu.Lock()
	defer o.mu.Unlock()
	certificate, err := os.ReadFile(o.certFile)
	key, err2 := os.ReadFile(o.keyFile)
	pair, err3 := authority.KeyPair(certificate, key)
	if o.err = cmp.Or(err, err2, err3); o.err != nil {
		return o.latest
	}
	if o.err = authority.Damage(certificate); o.err == nil || !o.intact {
		o.latest, o.intact = &pair, o.err == nil
	}
	return o.latest
}

// show is the function for tls.Config.GetClientCertificate.
func (o *ownCertificate) show(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
	own := o.read()
	if request.SupportsCertificate(own) != nil { // the server may also take clients without one
		own = new(tls.Certificate)
	}
	return own, nil
}

// problem returns the error of the latest read, or nil. o may be nil.
func (o *ownCertificate) problem() error {
	if o == nil {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil {
		return nil
	}
	return fmt.Errorf("client certificate: %s: %w", o.certFile, o.err)
}
