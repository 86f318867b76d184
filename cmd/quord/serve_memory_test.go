package main

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/node/config"
)

func TestASmallContainerIsToldWhatItNeeds(t *testing.T) {
	t.Setenv("GOGC", "100") // so the collector of this process stays as it is
	t.Setenv("GOMEMLIMIT", "off")
	stop := errors.New("no node is needed")
	open := func(context.Context, config.Serve, *slog.Logger) (runningNode, error) { return nil, stop }
	for _, cfg := range []config.Serve{{Machine: 64 << 20}, {Machine: 128 << 20}} {
		var log strings.Builder
		err := new(app).runNode(t.Context(), cfg, slog.New(slog.NewTextHandler(&log, nil)), open, nil)
		if warns := strings.Contains(log.String(), "needed=128MiB"); !errors.Is(err, stop) || warns != (cfg.Machine == 64<<20) {
			t.Errorf("with %v: %v\n%s", cfg.Machine, err, &log)
		}
	}
}
