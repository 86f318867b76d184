package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/eval"
)

// A restore changes no setting, because the new cluster may have other machines or another purpose. It names those that differ.

// parameters are the settings of CONFIG SET that a backup notes: all but the password.
var parameters = []string{
	"maxmemory", "maxmemory-policy", "maxmemory-samples", "lfu-log-factor", "lfu-decay-time", "notify-keyspace-events", "timeout",
	"slowlog-log-slower-than", "slowlog-max-len", "latency-monitor-threshold", "latency-tracking", "latency-tracking-info-percentiles",
	"script-time-limit", "cluster-events", "clients", "together", "redis-version", eval.MemoryLimit,
}

// Setting is a setting whose value differs from that at the backup.
type Setting struct {
	Name string `json:"name"`
	Then string `json:"backup"`
	Now  string `json:"cluster"`
	// Parameter tells that CONFIG SET changes it. Otherwise `quord set` does.
	Parameter bool `json:"config_set"`
}

// askSettings returns the settings of the cluster that the user may read.
func askSettings(ctx context.Context, c *target.Quord) (map[string]string, error) {
	var s struct{ Settings map[string]string } // of an admin.Status
	if err := c.Ask(ctx, &s, "QUORD.STATUS"); err != nil {
		return nil, err
	}
	all, command := map[string]string{}, []any{"CONFIG", "GET"}
	for _, name := range parameters {
		command = append(command, name)
	}
	if err := c.Ask(ctx, &all, command...); err != nil && !errors.Is(err, client.ErrRefused) {
		return nil, err
	}
	for name, value := range s.Settings {
		all[strings.ReplaceAll(name, "_", "-")] = value
	}
	return all, nil
}

// differing returns the settings that both have, with different values.
func differing(then, now map[string]string) (all []Setting) {
	for _, name := range slices.Sorted(maps.Keys(then)) {
		if value, known := now[name]; known && value != then[name] {
			all = append(all, Setting{name, then[name], value, slices.Contains(parameters, name)})
		}
	}
	return all
}
