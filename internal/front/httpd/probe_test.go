package httpd

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func openTest(t *testing.T, cfg Config) *Server {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := Open(l, cfg)
	t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = s.Close(ctx) // also closes connections that the test has left open
	})
	return s
}

// Slow HTTP clients must not block probes, or an orchestrator would restart a healthy node.
func TestProbesAreAnsweredBesideSlowConnections(t *testing.T) {
	s := openTest(t, Config{})
	for i := range maxConnections + 10 {
		c, err := net.Dial("tcp", s.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if i%2 == 0 {
			// This fails if the connection has been replaced by a later one, as intended.
			_, _ = c.Write([]byte("GET /metrics HTTP/1.1\r\nHost: "))
		}
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 4 * time.Second}
	for _, path := range []string{"/healthz", "/readyz", "/metrics"} {
		answer, err := client.Get("http://" + s.Addr().String() + path)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		_ = answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", path, answer.Status)
		}
	}
}

// A probe of a node that is busy for some seconds must succeed, so that clients stay connected.
func TestProbeOfABusyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stopped := make(chan struct{})
		busy := make(chan struct{})
		close(busy)
		notReady := errors.New("2 tablets have not caught up")
		p := &probe{ask: func() error {
			select {
			case <-busy:
				return notReady
			case <-stopped:
				return errors.New("the node has stopped")
			}
		}}
		if err := p.answer(); !errors.Is(err, notReady) {
			t.Errorf("a node that answers: %v", err)
		}
		busy = nil
		begun := time.Now()
		if err := p.answer(); !errors.Is(err, notReady) || time.Since(begun) != probeTimeout {
			t.Errorf("a busy node answers %v after %v", err, time.Since(begun))
		}
		time.Sleep(maxAnswerAge)
		if err := p.answer(); err == nil || !strings.Contains(err.Error(), "too busy to answer for 31s") {
			t.Errorf("a node that is busy for too long: %v", err)
		}
		close(stopped)
	})
}

// Many idle connections must not exhaust the node's file descriptors.
func TestConnectionsAreBounded(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b := newLimitListener(l, 2)
	defer b.Close()
	accept := func() net.Conn {
		t.Helper()
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		accepted, err := b.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { accepted.Close() })
		return accepted
	}
	first, second := accept(), accept()
	b.changed(first, http.StateActive)
	accept()
	if _, err := second.Write([]byte("x")); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the connection that has been idle for longest: %v", err)
	}
	if _, err := first.Write([]byte("x")); err != nil {
		t.Errorf("the connection whose request began last: %v", err)
	}
	if b.open.Len() != 2 || b.evicted != 1 {
		t.Errorf("%d are open, %d were evicted", b.open.Len(), b.evicted)
	}
}
