package client

import (
	"crypto/x509"
	"fmt"
	"os"
	"sync"

	"github.com/quorddb/quord/internal/front/authority"
)

// authorities is a file with the authorities that a client trusts. Each connection reads it again, because a command may outlast a
// rotation. Any goroutine may use it.
type authorities struct {
	file string

	mu     sync.Mutex
	bundle authority.Bundle // guarded by mu
	err    error            // guarded by mu: of the latest read
}

// read returns the authorities in the file, or the earlier ones while it is unreadable or damaged. It returns nil if there are none.
func (a *authorities) read() *x509.CertPool {
	a.mu.Lock()
	defer a.mu.Unlock()
	text, err := os.ReadFile(a.file)
	if a.err = err; err == nil {
		if _, err := a.bundle.Adopt(text); err != nil {
			a.err = fmt.Errorf("%s: %w", a.file, err)
		}
	}
	return a.bundle.Pool
}

// problem returns the error of the latest read, or nil. a may be nil.
func (a *authorities) problem() error {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err == nil {
		return nil
	}
	return fmt.Errorf("cacert: %w", a.err)
}
