package authority

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
)

var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func poolOf(a *registry.Authority) *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(Describe(a).Certificate))
	return pool
}

// Forty days pass while clients connect. Their clocks are half a day behind or ahead.
func TestCertificateIsRenewedDailyWithoutAFailedHandshake(t *testing.T) {
	var hours atomic.Int64
	now := func() time.Time { return start.Add(time.Duration(hours.Load()) * time.Hour) }
	ca := must(New("c", start))
	k := must(NewKeeper(Config{Names: []string{"node", "192.0.2.1"}, Now: now, Log: slog.New(slog.DiscardHandler)}))
	k.Adopt(ca)
	server := &tls.Config{GetCertificate: func(h *tls.ClientHelloInfo) (*tls.Certificate, error) { return k.Certificate(h.Context()) }, SessionTicketsDisabled: true}
	serials := map[string]bool{}
	for ; hours.Load() < 40*24; hours.Add(12) {
		var clients sync.WaitGroup
		for name, skew := range map[string]time.Duration{"node": -day / 2, "192.0.2.1": day / 2} {
			near, far := net.Pipe()
			clients.Go(func() { _ = tls.Server(far, server).Handshake(); far.Close() }) // the client reports an error
			clients.Go(func() {
				defer near.Close()
				config := &tls.Config{ServerName: name, RootCAs: poolOf(ca), Time: func() time.Time { return now().Add(skew) }}
				if err := tls.Client(near, config).Handshake(); err != nil {
					t.Errorf("at %v: %v", now(), err)
				}
			})
		}
		clients.Wait()
		serials[must(k.Certificate(t.Context())).Leaf.SerialNumber.String()] = true
	}
	if len(serials) != 40 {
		t.Errorf("%d certificates in 40 days", len(serials))
	}
	hours.Store(0) // the clock was wrong, and is corrected
	if end := k.Expiry(); !end.Equal(start.Add(30 * day)) {
		t.Errorf("the certificate ends at %v", end)
	}
}

func TestNewAuthoritySignsAtOnce(t *testing.T) {
	var log bytes.Buffer
	k := must(NewKeeper(Config{Now: func() time.Time { return start }, Log: slog.New(slog.NewTextHandler(&log, nil))}))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := k.Certificate(ended); !errors.Is(err, ErrNoAuthority) {
		t.Errorf("without an authority: %v", err)
	}
	for range 2 {
		ca := must(New("c", start))
		k.Adopt(ca)
		if _, err := must(k.Certificate(t.Context())).Leaf.Verify(x509.VerifyOptions{Roots: poolOf(ca), CurrentTime: start}); err != nil {
			t.Error(err)
		}
		if d := Describe(ca); !strings.Contains(log.String(), d.Fingerprint) || d.ExpiresMillis != start.AddDate(10, 0, 0).UnixMilli() {
			t.Errorf("%+v, and the log says %s", d, &log)
		}
	}
}

func TestBadFilesLeaveTheOldCertificateInUse(t *testing.T) {
	now, dir, ca := start, t.TempDir(), must(New("c", start))
	var log bytes.Buffer
	cfg := Config{CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key"), Now: func() time.Time { return now }, Log: slog.New(slog.NewTextHandler(&log, nil))}
	issue := func(name string, at time.Time) (cert, key []byte) {
		c := must(Issue(ca, []string{name}, at))
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Certificate[0]}),
			pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(c.PrivateKey))})
	}
	write := func(cert, key []byte) {
		must(0, errors.Join(os.WriteFile(cfg.CertFile, cert, 0o600), os.WriteFile(cfg.KeyFile, key, 0o600)))
		now = now.Add(readEvery)
	}
	if _, err := NewKeeper(cfg); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without files: %v", err)
	}
	write(nil, nil)
	if _, err := NewKeeper(cfg); !strings.Contains(fmt.Sprint(err), "in the PEM format") {
		t.Errorf("with empty files: %v", err)
	}
	first, firstKey := issue("first", start)
	second, secondKey := issue("second", start)
	expired, expiredKey := issue("expired", start.Add(-31*day))
	write(first, firstKey)
	k := must(NewKeeper(cfg))
	k.Adopt(ca)
	for _, step := range []struct {
		cert, key    []byte
		want, logged string
	}{
		{second, firstKey, "first", "does not match"},
		{secondKey, second, "first", "may have been switched"},
		{second[:100], secondKey, "first", "failed to find any PEM data"},
		{make([]byte, maxFile+1), secondKey, "first", "at most 1 MiB"},
		{expired, expiredKey, "first", "has expired"},
		{append(bytes.Clone(second), first[:100]...), secondKey, "first", "is damaged"},
		{second, secondKey, "second", "read the certificate"},
	} {
		log.Reset()
		write(step.cert, step.key)
		got := must(k.Certificate(t.Context())).Leaf.DNSNames[0]
		if got != step.want || !strings.Contains(log.String(), step.logged) || bytes.Contains(log.Bytes(), secondKey[80:90]) {
			t.Errorf("got the certificate %s, want %s and the message %q: %s", got, step.want, step.logged, &log)
		}
	}
}
