package authority

import (
	"crypto/x509"
	"errors"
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
	bundle  Bundle
	problem string // the latest error that was logged
}

// NewClients returns the authorities in a PEM file, or an error if it has none. now is the wall clock.
func NewClients(file string, now func() time.Time, log *slog.Logger) (*Clients, error) {
	c := &Clients{file: file, now: now, log: log}
	err := c.read()
	if c.bundle.Pool == nil {
		return nil, err
	}
	c.report(err)
	return c, nil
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
	c.report(c.read())
	return c.pool.Load()
}

// report logs an error of read, unless it was the latest one.
func (c *Clients) report(err error) {
	switch {
	case err == nil:
		c.problem = ""
	case err.Error() == c.problem:
	case errors.Is(err, c.bundle.damage):
		c.problem = err.Error()
		c.log.Warn("only the intact authorities of clients are in use", "error", c.problem)
	default:
		c.problem = err.Error()
		c.log.Warn("the earlier authorities of clients stay in use", "error", c.problem)
	}
}

func (c *Clients) read() error {
	c.readAt = c.now()
	text, err := readFile("--tls-client-ca", c.file)
	if err != nil {
		return err
	}
	changed, err := c.bundle.Adopt(text)
	if changed {
		c.pool.Store(c.bundle.Pool)
		c.log.Info("read the authorities of clients", "file", c.file)
	}
	if err != nil {
		return fmt.Errorf("--tls-client-ca %s: %w", c.file, err)
	}
	return nil
}
