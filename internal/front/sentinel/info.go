package sentinel

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/front/process"
	"github.com/quorddb/quord/internal/front/traffic"
	"github.com/quorddb/quord/internal/redis/resp"
)

// counters count for all connections of a Server.
type counters struct{ accepted, rejected, evicted, commands, errors, in, out atomic.Uint64 }

// sections are those of Redis Sentinel. Each returns pairs of a field and its value. They lack the fields about Redis's own build,
// buffers and timers.
var sections = []struct {
	name   string
	fields func(*client, view) []any
}{{"Server", serverFields}, {"Clients", clientFields}, {"Stats", statsFields}, {"CPU", cpuFields}, {"Sentinel", sentinelFields}}

// info implements INFO [section ...].
func (c *client) info(names []string) {
	v, ok := c.view("")
	if !ok {
		return
	}
	var parts []string
	for _, section := range sections {
		selects := func(name string) bool {
			return slices.Contains([]string{strings.ToLower(section.name), "all", "default", "everything"}, strings.ToLower(name))
		}
		if len(names) > 0 && !slices.ContainsFunc(names, selects) {
			continue
		}
		text := []byte("# " + section.name + "\r\n")
		for pair := range slices.Chunk(section.fields(c, v), 2) {
			text = fmt.Appendf(text, "%s:%v\r\n", pair...)
		}
		parts = append(parts, string(text))
	}
	c.reply(resp.AppendVerbatim(nil, strings.Join(parts, "\r\n")))
}

func serverFields(c *client, v view) []any {
	_, port := split(c.socket.LocalAddr().String())
	up := time.Since(c.server.started)
	return []any{
		"redis_version", c.server.cfg.RedisVersion(), "redis_git_sha1", "00000000", "redis_git_dirty", 0, "redis_mode", "sentinel",
		"os", runtime.GOOS + " " + runtime.GOARCH, "arch_bits", 64, "process_id", os.Getpid(), "run_id", runID(v.self), "tcp_port", port,
		"server_time_usec", time.Now().UnixMicro(), "uptime_in_seconds", int64(up.Seconds()), "uptime_in_days", int64(up.Hours() / 24),
		"hz", 0, "executable", "quord", "config_file", "",
	}
}

func clientFields(c *client, _ view) []any {
	return []any{"connected_clients", c.server.Clients(), "maxclients", c.server.cfg.MaxClients, "blocked_clients", 0}
}

func statsFields(c *client, _ view) []any {
	n := &c.server.counted
	sum := traffic.Counts{Commands: n.commands.Load(), In: n.in.Load(), Out: n.out.Load()}
	commands, in, out := c.server.rates.Update(time.Now(), sum)
	channels, patterns := c.server.subscribed()
	return []any{
		"total_connections_received", n.accepted.Load(), "total_commands_processed", sum.Commands, "instantaneous_ops_per_sec", int64(commands),
		"total_net_input_bytes", sum.In, "total_net_output_bytes", sum.Out,
		"instantaneous_input_kbps", fmt.Sprintf("%.2f", in/1024), "instantaneous_output_kbps", fmt.Sprintf("%.2f", out/1024),
		"rejected_connections", n.rejected.Load(), "evicted_clients", n.evicted.Load(), "total_error_replies", n.errors.Load(),
		"pubsub_channels", channels, "pubsub_patterns", patterns,
		// A Sentinel has no keys and no replicas.
		"expired_keys", 0, "evicted_keys", 0, "keyspace_hits", 0, "keyspace_misses", 0, "sync_full", 0, "sync_partial_ok", 0, "sync_partial_err", 0,
	}
}

// cpuFields describes the whole node, whose process the Sentinel shares.
func cpuFields(*client, view) []any {
	user, system := process.CPUTime()
	return []any{"used_cpu_sys", fmt.Sprintf("%.6f", system.Seconds()), "used_cpu_user", fmt.Sprintf("%.6f", user.Seconds())}
}

func sentinelFields(c *client, v view) []any {
	fields := []any{
		"sentinel_masters", len(c.server.cfg.Names), "sentinel_tilt", 0, "sentinel_tilt_since_seconds", -1, "sentinel_running_scripts", 0,
		"sentinel_scripts_queue_length", 0, "sentinel_simulate_failure_flags", 0,
	}
	for i, name := range c.server.cfg.Names {
		fields = append(fields, fmt.Sprint("master", i),
			fmt.Sprintf("name=%s,status=ok,address=%s,slaves=%d,sentinels=%d", name, v.Master.Addr, len(v.Nodes)-1, len(v.Nodes)))
	}
	return fields
}

// subscribed returns the numbers of different channels and patterns that have a subscriber.
func (s *Server) subscribed() (channels, patterns int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.channels), len(s.patterns)
}
