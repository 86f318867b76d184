package authority

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
)

const (
	// readEvery is the minimum time between two readings of the operator's files.
	readEvery = time.Second
	// maxFile bounds each of these files, in bytes.
	maxFile = 1 << 20
	// awaitAuthority is how long a handshake waits for the authority of a new cluster.
	awaitAuthority = 3 * time.Second
	// warnBefore is how long before the end of the authority each renewal logs a warning.
	warnBefore = 90 * day
)

// ErrNoAuthority is returned when the node knows no authority of its cluster.
var ErrNoAuthority = errors.New("the cluster has no certificate authority yet: it gets one when it uses format 2 (`quord set format 2`) " +
	"and a majority of its nodes is up")

// Config configures a Keeper.
type Config struct {
	// CertFile and KeyFile are the operator's PEM files. If they are "", the authority signs a certificate for Names.
	CertFile, KeyFile string
	Names             []string
	// Now is the wall clock.
	Now func() time.Time
	Log *slog.Logger
}

// Keeper keeps a node's certificate up to date. Any goroutine may use it.
type Keeper struct {
	cfg     Config
	adopted chan struct{} // closed by the first Adopt

	reading sync.Mutex // held while the files are read, which may take long
	files   [2][]byte  // guarded by reading: their latest contents, even if these are no pair
	problem string     // guarded by reading: the latest error that was logged

	mu        sync.Mutex
	authority *registry.Authority // guarded by mu
	current   *tls.Certificate    // guarded by mu; nil if one has to be issued
	damaged   bool                // guarded by mu: the file of current has a damaged block
	since     time.Time           // guarded by mu: when current was issued, or when the files were last read
}

// NewKeeper returns a Keeper. It returns an error if the operator's files are no pair of certificate and key.
func NewKeeper(cfg Config) (*Keeper, error) {
	k := &Keeper{cfg: cfg, adopted: make(chan struct{})}
	if cfg.CertFile == "" {
		return k, nil
	}
	return k, k.read()
}

// Adopt takes the authority of the registry; nil has no effect. The next handshake uses it.
func (k *Keeper) Adopt(a *registry.Authority) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if a == nil || a.Is(k.authority) {
		return
	}
	if k.authority == nil {
		close(k.adopted)
	}
	k.authority = a
	if k.cfg.CertFile == "" {
		k.current = nil
		k.cfg.Log.Info("the cluster's authority signs the certificate for TLS", "fingerprint", fingerprint(a.Certificate), "names", k.cfg.Names)
	}
}

// AwaitAuthority waits a short time for the first Adopt. It returns ErrNoAuthority if that does not come.
func (k *Keeper) AwaitAuthority(ctx context.Context) error {
	select {
	case <-k.adopted:
		return nil
	case <-ctx.Done():
	case <-time.After(awaitAuthority):
	}
	return ErrNoAuthority
}

// Certificate returns the certificate for a handshake.
func (k *Keeper) Certificate(ctx context.Context) (*tls.Certificate, error) {
	if k.cfg.CertFile == "" {
		if err := k.AwaitAuthority(ctx); err != nil {
			return nil, err
		}
	}
	return k.latest()
}

// Expiry returns the end of the certificate that a handshake would get now, or zero if there is none.
func (k *Keeper) Expiry() time.Time {
	cert, err := k.latest()
	if err != nil {
		return time.Time{}
	}
	return cert.Leaf.NotAfter
}

func (k *Keeper) latest() (*tls.Certificate, error) {
	if k.cfg.CertFile != "" {
		k.readAgain()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case k.cfg.CertFile != "" || k.current != nil && !k.due(renewAfter):
		return k.current, nil
	case k.authority == nil:
		return nil, ErrNoAuthority
	}
	now := k.cfg.Now().Round(0) // clients judge by the wall clock, which may jump
	cert, err := Issue(k.authority, k.cfg.Names, now)
	if err != nil {
		return nil, err
	}
	if end := time.UnixMilli(Describe(k.authority).ExpiresMillis); end.Sub(now) < warnBefore {
		k.cfg.Log.Warn("the cluster's certificate authority ends soon: run `quord ca rotate`", "end", end)
	}
	k.current, k.since = cert, now
	return cert, nil
}

// due reports whether an interval has passed, or the clock has gone back. k.mu is held.
func (k *Keeper) due(interval time.Duration) bool {
	age := k.cfg.Now().Sub(k.since)
	return age < 0 || age >= interval
}

// readAgain reads the files if that is due, and if no other handshake is doing so.
func (k *Keeper) readAgain() {
	k.mu.Lock()
	due := k.due(readEvery)
	k.mu.Unlock()
	if !due || !k.reading.TryLock() {
		return
	}
	defer k.reading.Unlock()
	if err := k.read(); err == nil {
		k.problem = ""
	} else if err.Error() != k.problem {
		k.problem = err.Error()
		k.cfg.Log.Warn("the earlier certificate stays in use", "error", k.problem)
	}
}

// read adopts the contents of the files if they have changed. It compares the contents, because a replaced file may keep its
// size and its time.
func (k *Keeper) read() error {
	k.mu.Lock()
	k.since = k.cfg.Now()
	k.mu.Unlock()
	certificate, err := readFile("--tls-cert", k.cfg.CertFile)
	key, err2 := readFile("--tls-key", k.cfg.KeyFile)
	if err := errors.Join(err, err2); err != nil {
		return err
	}
	if k.files[0] != nil && bytes.Equal(certificate, k.files[0]) && bytes.Equal(key, k.files[1]) {
		return nil
	}
	k.files = [2][]byte{certificate, key}
	pair, err := KeyPair(certificate, key)
	if err != nil {
		return fmt.Errorf("--tls-cert %s and --tls-key %s: want a certificate and its key without a passphrase, in the PEM format: %w", k.cfg.CertFile, k.cfg.KeyFile, err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	damage := Damage(certificate)
	if damage != nil {
		damage = fmt.Errorf("--tls-cert %s: %w", k.cfg.CertFile, damage)
		if k.current != nil && !k.damaged {
			return damage
		}
		k.cfg.Log.Warn("clients with TLS may refuse this node", "error", damage.Error())
	}
	if now := k.cfg.Now(); now.After(pair.Leaf.NotAfter) {
		expired := fmt.Errorf("--tls-cert %s has expired on %s", k.cfg.CertFile, pair.Leaf.NotAfter.Format(time.RFC3339))
		if k.current != nil {
			return expired
		}
		k.cfg.Log.Warn("clients with TLS will refuse this node", "error", expired.Error()) // the cluster needs the node all the same
	}
	k.current, k.damaged = &pair, damage != nil
	k.cfg.Log.Info("read the certificate for TLS", "file", k.cfg.CertFile, "fingerprint", fingerprint(pair.Certificate[0]), "end", pair.Leaf.NotAfter)
	return nil
}

func readFile(flag, name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", flag, err)
	case len(b) > maxFile:
		return nil, fmt.Errorf("%s %s: want a PEM file of at most 1 MiB", flag, name)
	}
	return b, nil
}
