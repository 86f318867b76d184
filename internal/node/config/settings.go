package config

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/quorddb/quord/internal/base/duration"
	"github.com/quorddb/quord/internal/base/slot"
)

// Limits of settings. The node refuses to start with other values.
const (
	// The ring needs at least r + 1 tokens, its principals. maxTokens also bounds the tokens of a node with a high
	// weight.
	minTokens, maxTokens     = 17, 1024
	minReplicas, maxReplicas = 1, 7
	maxJoin                  = 256
	maxZone                  = 64
	maxWeight                = 100
	minMaxValue, maxMaxValue = KiB, 48 * MiB // a command with one value must fit into a frame between nodes, 64 MiB
	minSearchMemory          = MiB
	maxMaxClients            = 1_000_000
	maxBackupKeep            = 1_000_000
	minReplaceAfter          = time.Second
	maxReplaceAfter          = 30 * 24 * time.Hour
	minRequestTimeout        = 10 * time.Millisecond
	maxRequestTimeout        = 10 * time.Minute
)

// MinMemory is the minimum of --memory.
const MinMemory = 64 * MiB

// setting is one setting of a node.
type setting struct {
	key    string
	kind   string // placeholder for the value in the help text; "bool" settings need no value
	def    string // default as text; empty if the default is derived
	unset  string // describes how the default is derived
	usage  string
	secret bool // never shown in errors
	set    func(*Serve, string) error
}

// Check returns an error that names the allowed values if the setting with the given name cannot have this value.
func Check(name, value string) error {
	for _, s := range settings {
		if s.key == name {
			return s.set(new(Serve), value)
		}
	}
	return fmt.Errorf("there is no setting %s", name)
}

// settings contains all settings of serve, in the order of the help text.
var settings = []setting{
	{
		key: "dir", kind: "DIR", def: "./quord-data", usage: "data directory; one process at a time",
		set: func(s *Serve, v string) error {
			if v == "" || strings.ContainsRune(v, 0) {
				return errors.New("want the path of a directory")
			}
			s.Dir = v
			return nil
		},
	},
	{
		key: "addr", kind: "HOST:PORT", def: "127.0.0.1:6379", usage: "where Redis clients connect; port 0 picks a free one",
		set: func(s *Serve, v string) error { return setAddr(&s.Addr, v) },
	},
	{
		key: "cluster-addr", kind: "HOST:PORT", unset: "host of addr, port + 2000", usage: `where cluster-aware Redis clients connect; "" switches it off`,
		set: func(s *Serve, v string) error { return setOptionalAddr(&s.ClusterAddr, v) },
	},
	{
		key: "peer-addr", kind: "HOST:PORT", unset: "host of addr, port + 10000", usage: "where other nodes connect",
		set: func(s *Serve, v string) error { return setAddr(&s.PeerAddr, v) },
	},
	{
		key: "http-addr", kind: "HOST:PORT", unset: "host of addr, port + 1000", usage: `the console, /metrics, /healthz, /readyz, /servingz, /leadingz and /expendable; "" switches it off`,
		set: func(s *Serve, v string) error { return setOptionalAddr(&s.HTTPAddr, v) },
	},
	{
		key: "sentinel-addr", kind: "HOST:PORT", unset: "none", usage: "where the node answers as a Redis Sentinel; a host alone gets the port of addr + 20000",
		set: func(s *Serve, v string) error { return setOptionalAddr(&s.SentinelAddr, v) },
	},
	{key: "sentinel-name", kind: "NAME,...", def: "mymaster", usage: "names of the master for clients of the Sentinel", set: setSentinelNames},
	{
		key: "failover-addr", kind: "HOST:PORT", unset: "host of sentinel-addr, port + 1000",
		usage: "where Sentinels send Redis clients; its connections are closed while the node cannot serve",
		set:   func(s *Serve, v string) error { return setOptionalAddr(&s.FailoverAddr, v) },
	},
	{
		key: "unixsocket", kind: "FILE", unset: "none", usage: "Unix socket at which Redis clients connect too",
		set: func(s *Serve, v string) error { s.UnixSocket = v; return nil },
	},
	{key: "unixsocketperm", kind: "MODE", unset: "by the umask", usage: "permissions of unixsocket", set: setUnixSocketPerm},
	{key: "advertise", kind: "HOST", unset: "the listen hosts", usage: "host that is announced to clients and other nodes", set: setAdvertise},
	{
		key: "init", kind: "bool", def: "false", usage: "make a new cluster in an empty directory; with --join only if all listed nodes are up and none has a cluster",
		set: func(s *Serve, v string) error { return setBool(&s.Init, v) },
	},
	{key: "join", kind: "HOST:PORT,...", unset: "none", usage: "peer addresses of members; may include that of this node", set: setJoin},
	{
		key: "zone", kind: "NAME", unset: "none", usage: "failure domain of this node (rack, availability zone)",
		set: func(s *Serve, v string) error {
			if len(v) > maxZone || strings.ContainsFunc(v, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }) {
				return fmt.Errorf("want up to %d printable characters without spaces", maxZone)
			}
			s.Zone = v
			return nil
		},
	},
	{
		key: "weight", kind: "NUMBER", def: "1", usage: "share of the data in proportion to other nodes",
		set: func(s *Serve, v string) error {
			f, err := strconv.ParseFloat(v, 64)
			if err != nil || !(f > 0 && f <= maxWeight) {
				return fmt.Errorf("want a number above 0, up to %d", maxWeight)
			}
			s.Weight = f
			return nil
		},
	},
	{
		key: "tokens", kind: "N", def: "64", usage: "positions on the ring",
		set: func(s *Serve, v string) error { return setInt(&s.Tokens, v, minTokens, maxTokens) },
	},
	{
		key: "replicas", kind: "N", def: "3", usage: "nodes that store each key; for a new cluster",
		set: func(s *Serve, v string) error { return setInt(&s.Replicas, v, minReplicas, maxReplicas) },
	},
	{
		key: "tablets", kind: "N", def: "1", usage: "number of parts of the data, which are split as it grows; for a new cluster",
		set: func(s *Serve, v string) error {
			n, err := strconv.Atoi(v)
			if err != nil || !slot.ValidTablets(n) {
				return fmt.Errorf("want a power of two from 1 to %d", slot.Count)
			}
			s.Tablets = n
			return nil
		},
	},
	{
		key: "replace-after", kind: "DURATION", def: "5m", usage: "time after which the replicas of an unreachable node are copied to other nodes; for a new cluster",
		set: func(s *Serve, v string) error {
			return setDuration(&s.ReplaceAfter, v, minReplaceAfter, maxReplaceAfter)
		},
	},
	{key: "maxmemory", kind: "SIZE", unset: "no limit", usage: "limit of the keys and values of the whole cluster; for a new cluster", set: setMaxMemory},
	{key: "maxmemory-policy", kind: "POLICY", unset: "noeviction", usage: "which keys are evicted at that limit; for a new cluster", set: setPolicy},
	{
		key: "request-timeout", kind: "DURATION", def: "4s", usage: "maximum time that a request waits until it can be served",
		set: func(s *Serve, v string) error {
			return setDuration(&s.RequestTimeout, v, minRequestTimeout, maxRequestTimeout)
		},
	},
	{
		key: "max-value", kind: "SIZE", def: "32MiB", usage: "largest value (and argument) that is accepted",
		set: func(s *Serve, v string) error { return setSize(&s.MaxValue, v, minMaxValue, maxMaxValue) },
	},
	{
		key: "max-clients", kind: "N", def: "10000", usage: "connections of clients",
		set: func(s *Serve, v string) error { return setInt(&s.MaxClients, v, 1, maxMaxClients) },
	},
	{
		key: "memory", kind: "SIZE", unset: "a quarter of the machine, or of the container", usage: "memory for caches and buffers; the process takes up to 1.25 times as much, plus 64 MB",
		set: func(s *Serve, v string) error { return setSize(&s.Memory, v, MinMemory, 0) },
	},
	{
		key: "search-memory", kind: "SIZE", unset: "half of --memory, or less if the machine has no room for that",
		usage: "memory for the indexes of FT.CREATE, besides --memory; the process takes up to twice what they use",
		set:   func(s *Serve, v string) error { return setSize(&s.SearchMemory, v, minSearchMemory, 0) },
	},
	{
		key: "token-file", kind: "FILE", unset: "none",
		usage: "file with a join token (or QUORD_TOKEN), by which a new node proves that it may join; for a new cluster its first token",
		set:   func(s *Serve, v string) error { s.TokenFile = v; return nil },
	},
	{
		key: "password", kind: "TEXT", unset: "none", secret: true,
		usage: "password of the default user at addr (a flag can be seen by others on this machine: better QUORD_PASSWORD or the file)",
		set: func(s *Serve, v string) error {
			if len(v) > 512 {
				return errors.New("want up to 512 bytes")
			}
			s.Password = v
			return nil
		},
	},
	{
		key: "insecure", kind: "bool", def: "false", usage: "accept clients without a password at addresses that are not loopback",
		set: func(s *Serve, v string) error { return setBool(&s.Insecure, v) },
	},
	{
		key: "stay-down", kind: "bool", def: "false", usage: "exit with 2 instead of 1 if the node has left or was removed, so that a service manager need not restart it",
		set: func(s *Serve, v string) error { return setBool(&s.StayDown, v) },
	},
	{
		key: "rescue", kind: "bool", def: "false", usage: "give all rights to clients from 127.0.0.1 and ::1, without a password: for a lost one",
		set: func(s *Serve, v string) error { return setBool(&s.Rescue, v) },
	},
	{
		key: "require-tls", kind: "bool", def: "false", usage: "refuse Redis clients without TLS, unless they connect from 127.0.0.1 or ::1",
		set: func(s *Serve, v string) error { return setBool(&s.RequireTLS, v) },
	},
	{
		key: "require-local-tls", kind: "bool", def: "false", usage: "like require-tls, but also for 127.0.0.1 and ::1, as behind a proxy on this machine",
		set: func(s *Serve, v string) error { return setBool(&s.RequireLocalTLS, v) },
	},
	{key: "tls-name", kind: "HOST,...", unset: "none", usage: "further names for the certificate that the node makes, such as that of a load balancer", set: setTLSNames},
	{
		key: "tls-cert", kind: "FILE", unset: "the node makes a certificate", usage: "your own certificate with its chain (PEM); it is read again when it changes",
		set: func(s *Serve, v string) error { s.TLSCert = v; return nil },
	},
	{
		key: "tls-key", kind: "FILE", unset: "none", usage: "the key of tls-cert (PEM)",
		set: func(s *Serve, v string) error { s.TLSKey = v; return nil },
	},
	{
		key: "tls-client-ca", kind: "FILE", unset: "none",
		usage: "require TLS with a client certificate from these authorities (PEM); it is read again when it changes",
		set:   func(s *Serve, v string) error { s.TLSClientCA = v; return nil },
	},
	{
		key: "tls-client-optional", kind: "bool", def: "false", usage: "with tls-client-ca, still accept clients without a certificate",
		set: func(s *Serve, v string) error { return setBool(&s.TLSClientOptional, v) },
	},
	{
		key: "tls-client-user", kind: "PART", def: "off", usage: "log a client in as the user whom this part of its certificate names: CN, URI or off",
		set: setTLSClientUser,
	},
	{
		key: "metrics-auth", kind: "bool", def: "false", usage: "/metrics wants the name and the password of a user who may run INFO",
		set: func(s *Serve, v string) error { return setBool(&s.MetricsAuth, v) },
	},
	{
		key: "audit", kind: "FILE", unset: "none", usage: "signed log of logins, refusals and administrative commands; - is the standard output",
		set: func(s *Serve, v string) error { s.Audit = v; return nil },
	},
	{
		key: "audit-writes", kind: "USER,...", unset: "none", usage: "users whose writes the audit log has too",
		set: func(s *Serve, v string) error {
			s.AuditWrites = strings.Fields(strings.ReplaceAll(v, ",", " "))
			return nil
		},
	},
	{
		key: "backup-to", kind: "DEST", unset: "none", usage: "directory or s3://bucket/prefix in which SAVE and BGSAVE make a backup of the cluster",
		set: func(s *Serve, v string) error { s.BackupTo = v; return nil },
	},
	{
		key: "backup-keep", kind: "N", def: "0", usage: "backups of this cluster that are left in backup-to after a new one; 0 deletes none",
		set: func(s *Serve, v string) error { return setInt(&s.BackupKeep, v, 0, maxBackupKeep) },
	},
	{
		key: "backup-recipient", kind: "KEY,...", unset: "no encryption", usage: "public keys of age (age1...) for which the backups in backup-to are encrypted",
		set: func(s *Serve, v string) error {
			s.BackupRecipients = strings.Fields(strings.ReplaceAll(v, ",", " "))
			return nil
		},
	},
	{
		key: "log-format", kind: "FORMAT", unset: "text on a terminal, else json", usage: "text or json",
		set: func(s *Serve, v string) error {
			if v != "text" && v != "json" {
				return errors.New("want text or json")
			}
			s.LogFormat = v
			return nil
		},
	},
	{
		key: "log-level", kind: "LEVEL", def: "info", usage: "debug, info, warn or error",
		set: func(s *Serve, v string) error {
			switch v {
			case "debug":
				s.LogLevel = slog.LevelDebug
			case "info":
				s.LogLevel = slog.LevelInfo
			case "warn":
				s.LogLevel = slog.LevelWarn
			case "error":
				s.LogLevel = slog.LevelError
			default:
				return errors.New("want debug, info, warn or error")
			}
			return nil
		},
	},
}

func setBool(into *bool, v string) error {
	switch strings.ToLower(v) {
	case "true", "yes", "on", "1":
		*into = true
	case "false", "no", "off", "0":
		*into = false
	default:
		return errors.New("want true or false")
	}
	return nil
}

func setInt(into *int, v string, lo, hi int) error {
	n, err := strconv.Atoi(v)
	if err != nil || n < lo || n > hi {
		return fmt.Errorf("want a whole number from %d to %d", lo, hi)
	}
	*into = n
	return nil
}

func setDuration(into *time.Duration, v string, lo, hi time.Duration) error {
	d, err := duration.Parse(v)
	if err != nil || d < lo || d > hi {
		return fmt.Errorf("want a duration from %s to %s, with a unit: ms, s, m, h or d", shortDuration(lo), shortDuration(hi))
	}
	*into = d
	return nil
}

// shortDuration returns a duration as a user writes it: 30d instead of 720h0m0s.
func shortDuration(d time.Duration) string {
	const day = 24 * time.Hour
	if d > 0 && d%day == 0 {
		return fmt.Sprint(int64(d/day), "d")
	}
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}

// setSize parses a size; hi = 0 means no upper limit.
func setSize(into *Size, v string, lo, hi Size) error {
	n, err := ParseSize(v)
	switch {
	case err != nil:
		return errors.New("want " + sizeWant)
	case hi == 0 && n < lo:
		return fmt.Errorf("want a size of at least %s%s", lo, decimalHint(n))
	case hi != 0 && (n < lo || n > hi):
		return fmt.Errorf("want a size from %s to %s%s", lo, hi, decimalHint(n))
	}
	*into = n
	return nil
}

// decimalHint explains why 64M is less than 64MiB.
func decimalHint(n Size) string {
	if n == 0 || n%1000 != 0 {
		return ""
	}
	return "; units without an i are powers of 1000"
}
