package authority

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// Clients keeps the operator's authorities for the certificates of clients up to date. Any goroutine may use it.
type Clients struct {
	file string
	now  func() time.Time
	log  *slog.Logger
	pool atomic.Pointer[x509.CertPool]

	reading sync.Mutex // held while the file is read, which may take long
	readAt  time.Time
	text    string // of pool
	problem string // the latest error that was logged
}

// NewClients returns the authorities in a PEM file, or an error if it has none. now is the wall clock.
func NewClients(file string, now func() time.Time, log *slog.Logger) (*Clients, error) {
	c := &Clients{file: file, now: now, log: log}
	return c, c.read()
}

// Pool returns the authorities for a handshake. It reads the file again if that is due, and keeps the earlier ones if that fails.
func (c *Clients) Pool() *x509.CertPool {
	if !c.reading.TryLock() {
		return c.pool.Load()
	}
	defer c.reading.Unlock()
	if c.now().Sub(c.readAt).Abs() < readEvery {
		return c.pool.Load()
	}
	if err := c.read(); err == nil {
		c.problem = ""
	} else if err.Error() != c.problem {
		c.problem = err.Error()
		c.log.Warn("the earlier authorities of clients stay in use", "error", c.problem)
	}
	return c.pool.Load()
}

func (c *Clients) read() error {
	c.readAt = c.now()
	text, err := readFile("--tls-client-ca", c.file)
	if err != nil || c.text != "" && string(text) == c.text {
		return err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return fmt.Errorf("--tls-client-ca %s: want the certificates of authorities, in the PEM format", c.file)
	}
	c.text = string(text)
	c.pool.Store(pool)
	c.log.Info("read the authorities of clients", "file", c.file)
	return nil
}
