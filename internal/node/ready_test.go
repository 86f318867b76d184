package node

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/front/httpd"
)

// logHook is a log that calls a function with each message.
type logHook func(message string)

func (logHook) Enabled(context.Context, slog.Level) bool { return true }
func (h logHook) WithAttrs([]slog.Attr) slog.Handler     { return h }
func (h logHook) WithGroup(string) slog.Handler          { return h }

func (h logHook) Handle(_ context.Context, r slog.Record) error {
	h(r.Message)
	return nil
}

// A script that connects as soon as a probe succeeds must not be refused.
func TestProbesFailUntilTheClientPortListens(t *testing.T) {
	m, probes := newMachine(t), freeAddr(t)
	await := func(text string) {
		for _, path := range []string{"/readyz", "/servingz", "/leadingz"} {
			eventually(t, path+" says "+text, func() error {
				r, err := http.Get("http://" + probes + path)
				if err != nil {
					return err
				}
				defer r.Body.Close()
				if body, _ := io.ReadAll(r.Body); !bytes.Contains(append(body, r.Status...), []byte(text)) {
					return fmt.Errorf("it says %s: %s", r.Status, body)
				}
				return nil
			})
		}
	}
	defer http.DefaultClient.CloseIdleConnections()
	held := false
	log := logHook(func(message string) {
		if strings.HasPrefix(message, "--rescue gives all rights") { // Open logs this just before it listens
			held = true
			await(errNotListening.Error())
		}
	})
	var err error
	m.node, err = Open(t.Context(), m.config("--http-addr", probes, "--rescue"), httpd.Build{}, slog.New(log))
	if err != nil || !held {
		t.Fatalf("the start was held up: %t, %v", held, err)
	}
	await("200 OK")
}

// An operator who has lost the password must learn why the node still asks for it.
func TestTheWarningOfRescueFitsTheAddress(t *testing.T) {
	for ip, rescues := range map[string]bool{"127.0.0.1": true, "::1": true, "0.0.0.0": true, "": true, "192.0.2.1": false} {
		l := listeners{clients: []*boundAddress{{addr: &net.TCPAddr{IP: net.ParseIP(ip)}}}}
		if warning := l.rescueWarning(); strings.Contains(warning, "gives all rights") != rescues {
			t.Errorf("at %q: %s", ip, warning)
		}
	}
}

// A load balancer that checks only /leadingz would have no node left once the leader is half full.
func TestABusyLeaderStillLeads(t *testing.T) {
	t.Parallel()
	m, probes := newMachine(t), freeAddr(t)
	m.start("--init", "--max-clients", "20", "--http-addr", probes)
	await := func(path string, want int) {
		eventually(t, fmt.Sprint(path, " answers ", want), func() error {
			r, err := http.Get("http://" + probes + path)
			if err != nil {
				return err
			}
			if r.Body.Close(); r.StatusCode != want {
				return fmt.Errorf("it answers %s", r.Status)
			}
			return nil
		})
	}
	await("/leadingz?room", http.StatusOK)
	for range 11 {
		m.client().must("+PONG", "PING")
	}
	await("/leadingz?room", http.StatusServiceUnavailable)
	await("/leadingz", http.StatusOK)
}
