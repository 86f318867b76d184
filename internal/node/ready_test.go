package node

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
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
		for _, path := range []string{"/readyz", "/servingz"} {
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
