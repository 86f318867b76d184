package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// counterparts says what to use in place of the settings of Redis.
var counterparts = []struct{ names, advice string }{
	{"port", "the port is part of addr, such as --addr 127.0.0.1:7000"},
	{"bind host", "the host is part of addr, such as --addr 10.0.0.1:6379"},
	{"requirepass", "use --password, or better QUORD_PASSWORD or `password:` in the YAML file"},
	{"protected-mode", "--insecure accepts clients from other machines without a password"},
	{"user aclfile", "`quord users load FILE` stores users, and ACL SETUSER changes them"},
	{"rename-command", "take the command from the users instead, as in ACL SETUSER default -flushall"},
	{"min-replicas-to-write min-slaves-to-write", "a cluster acknowledges a write when a majority of its replicas has it"},
	{"unixsocket unixsocketperm", "use --unixsocket and --unixsocketperm"},
	{"tls-port", "--addr serves TLS too, and --require-tls refuses plain text"},
	{"tls-cert-file tls-key-file", "use --tls-cert and --tls-key"},
	{"tls-ca-cert-file tls-auth-clients", "use --tls-client-ca, perhaps with --tls-client-optional"},
	{"tls-auth-clients-user", "use --tls-client-user"},
	{"tls-replication tls-cluster", "connections between nodes always use TLS"},
	{"dir", "use --dir, with a directory of its own"},
	{"maxclients", "use --max-clients"},
	{"proto-max-bulk-len", "use --max-value"},
	{"loglevel", "use --log-level"},
	{"availability-zone", "use --zone"},
	{"cluster-announce-ip cluster-announce-hostname replica-announce-ip", "use --advertise"},
	{"cluster-port", "nodes connect to --peer-addr"},
	{"cluster-enabled", "cluster-aware clients connect to --cluster-addr"},
	{"replicaof slaveof masterauth primaryauth", "a node joins a cluster with --join; `quord import --from` copies the keys of Redis"},
	{"maxmemory", "use --maxmemory, which limits the data of the whole cluster; --memory sizes the caches of a node"},
	{"maxmemory-policy", "use --maxmemory-policy"},
	{
		"maxmemory-samples lfu-log-factor lfu-decay-time notify-keyspace-events timeout slowlog-log-slower-than slowlog-max-len latency-monitor-threshold",
		"set it once with CONFIG SET, which holds for the whole cluster and survives restarts",
	},
	{"lua-time-limit busy-reply-threshold", "a script ends by itself, without effects, after the work that CONFIG SET script-time-limit allows"},
	{"save appendonly appendfsync appendfilename appenddirname dbfilename", "not needed, because every acknowledged write is on disk"},
	{"daemonize pidfile supervised logfile", "a node runs in the foreground, and logs to standard error"},
	{"databases", "there are always 16"},
}

// InsteadOf returns what to use in place of a setting of Redis, or "" if it has no advice.
func InsteadOf(name string) string {
	name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
	for _, c := range counterparts {
		if slices.Contains(strings.Fields(c.names), name) {
			return c.advice
		}
	}
	return ""
}

// protection matches the settings of Redis without which a server is less safe.
var protection = regexp.MustCompile(`(?i)^(requirepass|user|aclfile|rename-command|bind|protected-mode|unixsocketperm|tls-.*|min-.*-to-write)$`)

// directive matches a line of redis.conf: a name, then spaces and a value.
var directive = regexp.MustCompile(`^\s*([A-Za-z][\w-]*)[ \t]+[^\s:=#]|^\s*(bind)[ \t]+:`)

// explainRedisConf returns advice for each line if text is a redis.conf, and "" otherwise. The protections come first. It shows
// no value, because several of them are passwords.
func explainRedisConf(text string) string {
	var protections, advice, others []string
	ofRedis, number := false, 0
	for line := range strings.Lines(text) {
		number++
		m := directive.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		name := m[1] + m[2]
		ours := InsteadOf(name)
		if ours == "" && protection.MatchString(name) {
			ours = "Quord has no such setting: doc/security.md describes its protections"
		}
		if ours == "" {
			others = append(others, fmt.Sprint(number))
			continue
		}
		ofRedis = ofRedis || find(name) == nil // `dir /data` alone is rather YAML without its colon
		text := fmt.Sprintf("\n  line %d, %s: %s", number, name, ours)
		if protection.MatchString(name) {
			protections = append(protections, text)
		} else {
			advice = append(advice, text)
		}
	}
	if !ofRedis {
		return ""
	}
	if len(others) > 0 {
		advice = append(advice, "\n  Quord has no setting for the other lines: "+strings.Join(others, ", "))
	}
	return "this is a redis.conf: want YAML lines such as `addr: 127.0.0.1:6379`, by the names of the flags. " +
		"`quord redis-server FILE` runs a single node with this file" +
		section("These lines protect the server, so replace them first:", protections) + section("Other settings:", advice)
}

// section returns lines under a heading, or "" if there are none.
func section(heading string, lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return "\n" + heading + strings.Join(lines, "")
}
