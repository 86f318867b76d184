package redisconf

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/redis/tuning"
)

// aliases has second names of the settings that matter here.
var aliases = map[string]string{
	"slaveof": "replicaof", "min-slaves-to-write": "min-replicas-to-write",
	"commandlog-execution-slower-than": "slowlog-log-slower-than", "commandlog-slow-execution-max-len": "slowlog-max-len",
}

const wantTLS = "the ordinary port serves TLS too. QUORD_TLS_CERT and QUORD_TLS_KEY name your certificate, and QUORD_REQUIRE_TLS=true " +
	"refuses plain text from other machines. QUORD_TLS_CLIENT_CA requires client certificates"

// searchModule matches the search module of Redis or Valkey, with those arguments that only tune it. Others, such as DEFAULT_DIALECT, change
// the meaning of queries.
const searchModule = `(\S*/)?(lib)?(redi|valkey[_-]?)?search\.(so|dylib)` +
	`( (max(search|aggregate)results|timeout|workers|--(reader|writer)-threads) \d+)*`

// refusals are the settings that stop the start, unless their value matches the regular expression harmless. So do all others that
// begin with tls-.
var refusals = map[string]struct{ harmless, advice string }{
	"rename-command": {"", "Quord cannot rename commands. Take the command from the users instead, as in " +
		"`user default on >PASSWORD ~* &* +@all -flushall`"},
	"tls-port":              {"0", wantTLS},
	"acl-pubsub-default":    {"resetchannels", "give the rule &* to each user that needs all channels"},
	"unixsocketgroup":       {"^$", "put the socket into a directory that has this group and the setgid bit"},
	"socket-mark-id":        {"0", "Quord does not mark its sockets: let the firewall match the port"},
	"rdma-port":             {"0", "Quord has no RDMA: use port or unixsocket"},
	"min-replicas-to-write": {"0", "this node has no replicas. A cluster of `quord serve` acknowledges a write when a majority has it"},
	"replicaof":             {"no one", "nodes replicate in a cluster of `quord serve --join`, and `quord import --from` copies the keys of Redis"},
	"cluster-enabled":       {"no", "use `quord serve`, where clients for Redis Cluster connect to --cluster-addr"},
	"sentinel":              {"", "use `quord serve --sentinel-addr`, with which each node answers as a Sentinel"},
	"databases":             {"[1-9]|1[0-6]", "Quord has 16 databases: want 1 to 16"},
	"loadmodule": {
		`(\S*/)?(lib)?(re|redis|valkey[_-]?)?(json|bloom)\.(so|dylib)|` + searchModule,
		"Quord loads no modules. The commands of JSON, Bloom filters and search are built in, without the arguments of their modules",
	},
}

// refusal returns the advice for a setting that stops the start, or "".
func refusal(name, value string) string {
	r, listed := refusals[name]
	switch {
	case !listed && strings.HasPrefix(name, "tls-"):
		return wantTLS
	case r.harmless != "" && regexp.MustCompile("(?i)^("+r.harmless+")$").MatchString(value):
		return ""
	}
	return r.advice
}

// names has the names of all settings, but for those of TLS.
var names = slices.Concat([]string{"dir", "include", "user"},
	slices.Sorted(maps.Keys(applied)), parameters, slices.Sorted(maps.Keys(refusals)), tuning.Names)

// Knows reports whether a redis.conf may have a setting.
func Knows(name string) bool {
	return slices.Contains(names, name) || aliases[name] != "" || strings.HasPrefix(name, "tls-")
}

// lists are the settings that take several values.
var lists = strings.Fields(`bind user save client-output-buffer-limit oom-score-adj-values latency-tracking-info-percentiles rdma-bind
	shutdown-on-sigint shutdown-on-sigterm cluster-slot-stats-enabled rename-command replicaof loadmodule`)

// checkForm returns an error for an unknown name, or a wrong number of values. It also checks the settings without a meaning, because
// one without its value swallows the next option, which may be the password.
func checkForm(d directive) error {
	text := strings.Join(d.values, " ")
	switch {
	case !Knows(d.name):
		return unknown(d)
	case d.name == "save" && strings.Trim(text, `0123456789 "'`) != "":
		return d.errorf(`want numbers or ""`)
	case d.name == "save", d.name == "sentinel":
	case len(d.values) == 0, strings.HasPrefix(text, "--") && (d.name != "requirepass" || len(d.values) > 1):
		return d.errorf("the value is missing")
	case len(d.values) > 1 && !slices.Contains(lists, d.name):
		return d.errorf("want one value, not %d. A value with spaces needs quotes, and a comment needs a line of its own", len(d.values))
	}
	return nil
}

// unknown returns the error for a name that Redis lacks.
func unknown(d directive) error {
	name := shownName.FindString(d.name)
	switch near := config.Nearest(name, names); {
	case Knows(name):
		return d.errorf("want a plain space between the name and the value")
	case name == "" || len(d.values) == 0 && d.where != commandLine: // a lone word may be the password of the line before
		return fmt.Errorf("%s: want the name of a setting, a space, and its value", d.where)
	case config.IsSetting(name):
		return d.errorf("this is a setting of `quord serve`, not of Redis. Except for addresses, these apply here as variables: QUORD_%s",
			strings.ToUpper(strings.ReplaceAll(name, "-", "_")))
	case near != "":
		return d.errorf("unknown setting: did you mean %s?", near)
	}
	return d.errorf("unknown setting: remove it, if the server can do without")
}
