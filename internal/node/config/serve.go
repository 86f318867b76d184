package config

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cluster/jointoken"
)

// defaultPort is the port of --addr if only a host is given.
const defaultPort = 6379

// Default offsets from the port of --addr to the other ports.
const (
	peerPortOffset    = 10000
	httpPortOffset    = 1000
	clusterPortOffset = 2000
)

// Serve holds the settings of one node. Load returns it complete and valid, with the addresses that are derived from
// --addr and with the memory size. Sizes are in bytes.
type Serve struct {
	// Dir is the data directory. Only one process may use it at a time.
	Dir string
	// Addr is the address for Redis clients, host:port. Port 0 selects a free port.
	Addr string
	// UnixSocket is the path of a further socket for Redis clients; "" means none. UnixSocketPerm are its permissions; 0 leaves
	// them to the umask.
	UnixSocket     string
	UnixSocketPerm fs.FileMode
	// ClusterAddr is the address for cluster-aware Redis clients, host:port; "" disables it.
	ClusterAddr string
	// SentinelAddr is the address at which the node answers as a Redis Sentinel, host:port; "" disables it. FailoverAddr is
	// the address for Redis clients that Sentinels name for this node. It is set if and only if SentinelAddr is.
	SentinelAddr, FailoverAddr string
	// SentinelNames are the names under which the Sentinel knows the master.
	SentinelNames []string
	// PeerAddr is the address for other nodes, host:port.
	PeerAddr string
	// HTTPAddr is the address of /metrics, /healthz, /readyz and /expendable, host:port; "" disables them.
	HTTPAddr string
	// Advertise is the host that this node announces to others instead of the hosts above; "" announces those.
	Advertise string
	// Init creates a new cluster if Dir is empty. Together with Join, it does so only if all listed
	// nodes, including this one, are up and none of them belongs to a cluster. Then one of them creates the cluster and
	// the others join. A node that is not listed only joins.
	Init bool
	// Join lists peer addresses of members, host:port. It may contain this node's own address.
	Join []string
	// Zone is the failure domain of the node. Replicas of a tablet are placed in different zones if possible. "" is a
	// zone like any other.
	Zone string
	// Weight scales this node's share of the data; 1 is the default.
	Weight float64
	// Tokens is the number of tokens on the ring for a node of weight 1.
	Tokens int
	// Replicas is the replication factor. It is a setting of the cluster and is used only when the cluster is created.
	Replicas int
	// Tablets is the number of tablets, a power of two. It is a setting of the cluster and is used only when the
	// cluster is created.
	Tablets int
	// ReplaceAfter is the time after which the replicas of an unreachable node are copied to other nodes. It is a
	// setting of the cluster and is used only when the cluster is created.
	ReplaceAfter time.Duration
	// Parameters holds maxmemory and maxmemory-policy as CONFIG SET stores them, if they are given. They are used only when the
	// cluster is created.
	Parameters map[string]string
	// RequestTimeout is the maximum time that a request waits until it can be served.
	RequestTimeout time.Duration
	// MaxValue is the maximum size of a value, and of any argument.
	MaxValue Size
	// MaxClients is the maximum number of client connections.
	MaxClients int
	// Memory determines the sizes of caches and buffers, and the limit of the heap. Package node divides it (memory.go). An eighth each
	// bounds the messages of other nodes that wait for the worker, the incoming commands of clients, and the replies.
	Memory Size
	// SearchMemory bounds the indexes of search. They take it besides Memory, and only as they grow.
	SearchMemory Size
	// Machine is the memory that this process may use, by the size of the machine and the limits of its control groups;
	// 0 means unknown. Load determines it.
	Machine Size
	// Token is the join token, from TokenFile or QUORD_TOKEN; zero if there is none. A node with an empty Dir joins
	// with it, or gives it to the cluster that it creates.
	Token jointoken.Token
	// TokenFile is the file that holds the join token. It may be missing once the node is a member.
	TokenFile string
	// Password is the password of the default user; "" means that none is required.
	Password string
	// Insecure allows clients at non-loopback addresses without a password.
	Insecure bool
	// StayDown makes `quord serve` exit with 2 instead of 1 if the node has left or was removed.
	StayDown bool
	// Rescue gives all rights to clients at 127.0.0.1 and ::1, for a lost password.
	Rescue bool
	// RequireTLS refuses Redis clients without TLS unless they connect from 127.0.0.1 or ::1. RequireLocalTLS refuses those too.
	RequireTLS, RequireLocalTLS bool
	// TLSCert and TLSKey name the operator's certificate and its key. If they are "", the node makes a certificate, also for TLSNames.
	TLSCert, TLSKey string
	TLSNames        []string
	// TLSClientCA names the authorities of clients; "" means that none is asked for a certificate. Unless TLSClientOptional is set, it
	// implies RequireTLS. TLSClientUser is the part of a certificate that names a user: "CN", "URI", or "" for none.
	TLSClientCA, TLSClientUser string
	TLSClientOptional          bool
	// MetricsAuth lets only users who may run INFO read /metrics.
	MetricsAuth bool
	// Audit is the file of the audit log; "-" means standard output, "" none. It has the writes of the users in AuditWrites.
	Audit       string
	AuditWrites []string
	// BackupTo is where SAVE and BGSAVE make a backup; "" means that they save nothing. Afterwards BackupKeep backups are left there,
	// or all if it is 0. They are encrypted for BackupRecipients, if there are any.
	BackupTo         string
	BackupKeep       int
	BackupRecipients []string
	// LogFormat is "text" or "json"; "" means text on a terminal and json otherwise.
	LogFormat string
	// LogLevel is the lowest level that is logged.
	LogLevel slog.Level
	// Config is the file from which settings were read; "" if there was none.
	Config string
}

// complete sets the addresses that are derived from Addr, and the ports of hosts that were given without one.
func (s *Serve) complete(given func(key string) bool) error {
	var errs []error
	s.Addr = withPortOf(":"+strconv.Itoa(defaultPort), s.Addr)
	derive := func(key string, into *string, offset int) {
		if given(key) && !lacksPort(*into) {
			return
		}
		addr, err := shiftPort(s.Addr, offset)
		if err != nil {
			errs = append(errs, &Error{
				Key: key, Source: "derived from addr " + s.Addr,
				Want: fmt.Sprintf("the port of addr plus %d is above 65535: set %s, or take a port up to %d for addr", offset, key, 65535-offset),
			})
			return
		}
		if given(key) {
			addr = withPortOf(addr, *into)
		}
		*into = addr
	}
	derive("peer-addr", &s.PeerAddr, peerPortOffset)
	derive("http-addr", &s.HTTPAddr, httpPortOffset)
	derive("cluster-addr", &s.ClusterAddr, clusterPortOffset)
	if err := s.completeSentinel(); err != nil {
		errs = append(errs, err)
	}
	alike := s.PeerAddr // the other nodes most likely use the same ports
	if alike == "" || hasPortZero(alike) || lacksPort(alike) {
		alike = ":" + strconv.Itoa(defaultPort+peerPortOffset)
	}
	for i, addr := range s.Join {
		s.Join[i] = withPortOf(alike, addr)
	}
	return errors.Join(errs...)
}

func lacksPort(addr string) bool { return strings.HasSuffix(addr, ":") }

// withPortOf returns addr, with the port of model if it has none.
func withPortOf(model, addr string) string {
	if !lacksPort(addr) {
		return addr
	}
	return addr + model[strings.LastIndexByte(model, ':')+1:]
}

// shiftPort adds offset to the port of addr. Port 0 (any free port) does not change.
func shiftPort(addr string, offset int) (string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return "", err
	}
	n, err := strconv.Atoi(port)
	if err != nil {
		return "", err
	}
	if n != 0 {
		n += offset
	}
	if n > 65535 {
		return "", fmt.Errorf("port %d is above 65535", n)
	}
	return net.JoinHostPort(host, strconv.Itoa(n)), nil
}

// Validate checks the settings in combination. Load calls it. Its errors are *Error values.
func (s Serve) Validate() error {
	var errs []error
	bad := func(key, value, want string) {
		errs = append(errs, &Error{Key: key, Value: value, Want: want})
	}
	s.checkTLS(bad)
	taken := map[string]string{}
	for _, a := range s.addresses() {
		if other, ok := taken[a.value]; ok && !hasPortZero(a.value) {
			bad(a.key, a.value, "an address of its own: "+other+" has this one already")
		}
		taken[a.value] = a.key
		switch {
		case s.Insecure || IsLoopback(a.value) || a.key == "peer-addr": // nodes prove that they belong to the cluster
		case s.Password == "":
			bad(a.key, a.value, "without a password only loopback addresses (127.0.0.1, [::1], localhost) are accepted: "+
				"set a password (--password, QUORD_PASSWORD or the file), or --insecure to accept all clients that reach this address")
		}
	}
	if s.BackupTo == "" && s.BackupKeep > 0 {
		bad("backup-keep", fmt.Sprint(s.BackupKeep), "the node makes no backups: give --backup-to DEST too")
	}
	if s.BackupTo == "" && len(s.BackupRecipients) > 0 {
		bad("backup-recipient", strings.Join(s.BackupRecipients, ","), "the node makes no backups: give --backup-to DEST too")
	}
	if s.Audit == "" && len(s.AuditWrites) > 0 {
		bad("audit-writes", strings.Join(s.AuditWrites, ","), "there is no audit log: give --audit FILE too")
	}
	if math.Round(float64(s.Tokens)*s.Weight) > maxTokens {
		bad("weight", strconv.FormatFloat(s.Weight, 'g', -1, 64), fmt.Sprintf(
			"at most %g where a node of weight 1 has %d tokens: one node has %d at most", float64(maxTokens)/float64(s.Tokens), s.Tokens, maxTokens))
	}
	if s.Advertise == "" {
		for _, a := range s.addresses() {
			if a.key != "http-addr" && isUnspecified(a.value) {
				bad("advertise", "", fmt.Sprintf("a host that others can reach, since %s %s listens on every interface: give --advertise HOST", a.key, a.value))
				break
			}
		}
	}
	return errors.Join(errs...)
}

type address struct{ key, value string }

// addresses returns the addresses that the node listens on.
func (s Serve) addresses() []address {
	list := []address{{"addr", s.Addr}, {"peer-addr", s.PeerAddr}}
	if s.ClusterAddr != "" {
		list = append(list, address{"cluster-addr", s.ClusterAddr})
	}
	if s.SentinelAddr != "" {
		list = append(list, address{"sentinel-addr", s.SentinelAddr}, address{"failover-addr", s.FailoverAddr})
	}
	if s.HTTPAddr != "" {
		list = append(list, address{"http-addr", s.HTTPAddr})
	}
	return list
}

// Advertised returns the address that others must use for a listener at addr: the same port at the advertised host.
// addr must have the port that was actually bound. For "" it returns "".
func (s Serve) Advertised(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	switch {
	case s.Advertise != "":
		host = s.Advertise
	case isUnspecified(addr):
		// Validate allows this only for http-addr, which is reachable at the same host as peer-addr.
		host, _, _ = net.SplitHostPort(s.PeerAddr)
	}
	return net.JoinHostPort(host, port)
}

// Loopback reports whether the node is reachable only from its own machine.
func (s Serve) Loopback() bool {
	for _, a := range s.addresses() {
		if !IsLoopback(a.value) {
			return false
		}
	}
	return true
}

// Exposed returns the names of address settings that other machines can reach without a password. The node logs a
// warning about them at each start.
func (s Serve) Exposed() (keys []string) {
	for _, a := range s.addresses() {
		if !IsLoopback(a.value) && s.Password == "" && a.key != "peer-addr" {
			keys = append(keys, a.key)
		}
	}
	return keys
}

// AsksForToken reports whether a new node has to prove with a join token that it may connect to this one, and this node
// to a cluster that it joins. Without a password, the processes that reach a loopback address may use all keys anyway.
func (s Serve) AsksForToken() bool { return !IsLoopback(s.PeerAddr) || s.Password != "" }

// IsLoopback reports whether host:port is reachable only from this machine. It does not resolve names other than
// localhost, because their addresses can change, and returns false for them.
func IsLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	if host == "localhost" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}

// isUnspecified reports whether host:port means all interfaces.
func isUnspecified(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}

func hasPortZero(addr string) bool {
	_, port, _ := net.SplitHostPort(addr)
	return port == "0"
}
