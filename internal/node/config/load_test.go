package config

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"github.com/quorddb/quord/internal/cluster/jointoken"
)

// machine is a set of files that Load can read, by name.
type machine map[string]string

func (m machine) read(name string) ([]byte, error) {
	if text, ok := m[name]; ok {
		return []byte(text), nil
	}
	return nil, &os.PathError{Op: "open", Path: name, Err: os.ErrNotExist}
}

func newTestLoad(t *testing.T, m machine, environ []string, args ...string) (Serve, error) {
	t.Helper()
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	Flags(fs)
	if err := fs.Parse(args); err != nil {
		t.Fatalf("parse flags: %v", err)
	}
	return load(fs, environ, m.read)
}

// Without any settings, the defaults are the documented ones.
func TestDefaults(t *testing.T) {
	got, err := newTestLoad(t, machine{"/proc/meminfo": "MemTotal: 8388608 kB\n"}, []string{"HOME=/root", "PATH"})
	if err != nil {
		t.Fatal(err)
	}
	want := Serve{
		Dir: "./quord-data", Addr: "127.0.0.1:6379", ClusterAddr: "127.0.0.1:8379", PeerAddr: "127.0.0.1:16379", HTTPAddr: "127.0.0.1:7379",
		Weight: 1, Tokens: 64, Replicas: 3, Tablets: 1, ReplaceAfter: 5 * time.Minute,
		RequestTimeout: 4 * time.Second, MaxValue: 32 * MiB, MaxClients: 10000, Memory: 2 * GiB, SearchMemory: GiB, Machine: 8 * GiB, LogLevel: slog.LevelInfo,
		SentinelNames: []string{"mymaster"},
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("defaults (-want +got):\n%s", d)
	}
}

// By default the indexes get half of --memory, but never so much that the system kills a node in a small container.
func TestTheDefaultOfSearchMemory(t *testing.T) {
	for _, c := range []struct {
		machine Size
		flags   []string
		want    Size
	}{
		{2 * GiB, nil, 256 * MiB},
		{256 * MiB, nil, 32 * MiB},
		{192 * MiB, nil, 16 * MiB},
		{128 * MiB, nil, 8 * MiB},
		{GiB, []string{"--memory=512MiB"}, 107 * MiB},
		{GiB, []string{"--memory=8000000TiB"}, 8 * MiB},
		{GiB, []string{"--search-memory=2GiB"}, 2 * GiB},
	} {
		got, err := newTestLoad(t, machine{"/proc/meminfo": "MemTotal: " + strconv.Itoa(int(c.machine/KiB)) + " kB\n"}, nil, c.flags...)
		if err != nil || got.SearchMemory != c.want {
			t.Errorf("%v with %q: %v, want %v; %v", c.machine, c.flags, got.SearchMemory, c.want, err)
		}
	}
}

// A flag takes precedence over the environment, and the environment over the file.
func TestPrecedence(t *testing.T) {
	m := machine{"q.yaml": `
addr: 127.0.0.1:1000
zone: file
tokens: 100
weight: 1.5
insecure: true
replace-after: 90s
join: [10.0.0.1:1, "10.0.0.2:2"]
password: "007"
max-value: 1048576
`}
	got, err := newTestLoad(t, m, []string{"QUORD_ADDR=127.0.0.1:2000", "QUORD_ZONE=env", "QUORD_CONFIG=q.yaml", "QUORD_HTTP_ADDR=", "QUORD_NODE=other:1"},
		"--addr=[::1]:3000", "--init=false", "--advertise=[::1]", "--tablets", "16")
	if err != nil {
		t.Fatal(err)
	}
	want := Serve{
		Dir: "./quord-data", Addr: "[::1]:3000", ClusterAddr: "[::1]:5000", PeerAddr: "[::1]:13000", HTTPAddr: "", Advertise: "::1",
		Zone: "env", Weight: 1.5, Tokens: 100, Replicas: 3, Tablets: 16, ReplaceAfter: 90 * time.Second,
		RequestTimeout: 4 * time.Second, MaxValue: MiB, MaxClients: 10000, Memory: fallbackMemory, SearchMemory: fallbackMemory / 2,
		Join: []string{"10.0.0.1:1", "10.0.0.2:2"}, Password: "007", Insecure: true, Config: "q.yaml",
		SentinelNames: []string{"mymaster"},
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("merged (-want +got):\n%s", d)
	}
	if got, err := newTestLoad(t, machine{"a": "zone: a", "b": "zone: b"}, []string{"QUORD_CONFIG=a"}, "--config", "b"); err != nil || got.Zone != "b" {
		t.Errorf("--config over QUORD_CONFIG: zone %q, %v; want b", got.Zone, err)
	}
}

// The error for a typo or an invalid value contains the setting, the value, its source and the allowed values.
func TestErrors(t *testing.T) {
	for _, c := range []struct {
		name    string
		files   machine
		environ []string
		args    []string
		want    []string
	}{
		{name: "unknown key of the file", files: machine{"f": "adr: x"}, args: []string{"--config=f"}, want: []string{`unknown setting adr (file f): allowed are dir addr cluster-addr peer-addr`}},
		{name: "config in the file", files: machine{"f": "config: x"}, args: []string{"--config=f"}, want: []string{`unknown setting config (file f)`}},
		{name: "dotted key of the file", files: machine{"f": "http.addr: x"}, args: []string{"--config=f"}, want: []string{`unknown setting http.addr (file f)`}},
		{name: "unknown variable", environ: []string{"QUORD_ADR=x"}, want: []string{`unknown setting QUORD_ADR (environment): allowed are QUORD_DIR QUORD_ADDR`, "did you mean QUORD_ADDR?"}},
		{name: "variable in lower case", environ: []string{"QUORD_addr=x"}, want: []string{`unknown setting QUORD_addr`}},
		{name: "variable with the flag's hyphen", environ: []string{"QUORD_PEER-ADDR=x"}, want: []string{`unknown setting QUORD_PEER-ADDR`}},
		{name: "no file", args: []string{"--config=nowhere"}, want: []string{`config "nowhere": file does not exist: want a YAML file`}},
		{name: "not YAML", files: machine{"f": "a: b: c"}, args: []string{"--config=f"}, want: []string{`config "f": want YAML lines`}},
		{name: "huge file", files: machine{"f": strings.Repeat("#", maxFile+1)}, args: []string{"--config=f"}, want: []string{`at most 1MiB`}},
		{name: "nested", files: machine{"f": "addr: {host: x}"}, args: []string{"--config=f"}, want: []string{`addr (file f): want one value, not a list or a map`}},
		{name: "list", files: machine{"f": "addr: [x]"}, args: []string{"--config=f"}, want: []string{`addr (file f): want one value`}},
		{name: "list of numbers", files: machine{"f": "join: [1]"}, args: []string{"--config=f"}, want: []string{`join (file f): want a list of peer addresses`}},
		{name: "nothing", files: machine{"f": "zone:"}, args: []string{"--config=f"}, want: []string{`zone (file f): want a value; "" is the empty one`}},
		{name: "number as a password", files: machine{"f": "password: 007"}, args: []string{"--config=f"}, want: []string{`password (file f): want text: put the value into quotes`}},
		{name: "source flag", args: []string{"--tokens=3"}, want: []string{`tokens "3" (flag): want a whole number from 17 to 1024`}},
		{name: "source environment", environ: []string{"QUORD_TOKENS=3"}, want: []string{`tokens "3" (environment QUORD_TOKENS): want`}},
		{name: "source file", files: machine{"f": "tokens: 3"}, args: []string{"--config=f"}, want: []string{`tokens "3" (file f): want`}},
		{name: "dir", args: []string{"--dir="}, want: []string{`dir (flag): want the path`}},
		{name: "addr", args: []string{"--addr=6379"}, want: []string{`addr "6379" (flag): want host:port, such as`}},
		{name: "port", args: []string{"--addr=localhost:65536"}, want: []string{`addr "localhost:65536" (flag): want host:port with a port from 0 to 65535`}},
		{name: "peer-addr", args: []string{"--peer-addr="}, want: []string{`peer-addr (flag): want host:port`}},
		{name: "http-addr", args: []string{"--http-addr=x:y"}, want: []string{`http-addr "x:y" (flag): want host:port, or ""`}},
		{name: "advertise with a port", args: []string{"--advertise=a:1"}, want: []string{`advertise "a:1" (flag): want a host name`}},
		{name: "advertise everything", args: []string{"--advertise=0.0.0.0"}, want: []string{`means every interface`}},
		{name: "init", args: []string{"--init=perhaps"}, want: []string{`init "perhaps" (flag): want true or false`}},
		{name: "join", args: []string{"--join=a:1,7"}, want: []string{`join "a:1,7" (flag): want peer addresses host:port separated by commas; "7" is none`}},
		{name: "zone", args: []string{"--zone=a b"}, want: []string{`zone "a b" (flag): want up to 64 printable`}},
		{name: "weight", args: []string{"--weight=NaN"}, want: []string{`weight "NaN" (flag): want a number above 0, up to 100`}},
		{name: "weight and tokens", args: []string{"--weight=20"}, want: []string{`weight "20": at most 16 where a node of weight 1 has 64 tokens`}},
		{name: "replicas", args: []string{"--replicas=8"}, want: []string{`replicas "8" (flag): want a whole number from 1 to 7`}},
		{name: "tablets", args: []string{"--tablets=1000"}, want: []string{`tablets "1000" (flag): want a power of two from 1 to 16384`}},
		{name: "duration", args: []string{"--replace-after=5"}, want: []string{`replace-after "5" (flag): want a duration from 1s to 30d,`}},
		{name: "timeout", args: []string{"--request-timeout=0s"}, want: []string{`request-timeout "0s" (flag): want a duration from 10ms to 10m,`}},
		{name: "size", args: []string{"--max-value=32X"}, want: []string{`max-value "32X" (flag): want a size such as`}},
		{name: "size out of range", args: []string{"--max-value=1GiB"}, want: []string{`max-value "1GiB" (flag): want a size from 1KiB to 48MiB`}},
		{name: "memory", args: []string{"--memory=1MB"}, want: []string{`memory "1MB" (flag): want a size of at least 64MiB`}},
		{name: "search-memory", args: []string{"--search-memory=0"}, want: []string{`search-memory "0" (flag): want a size of at least 1MiB`}},
		{name: "maxmemory", args: []string{"--maxmemory=1x"}, want: []string{`maxmemory "1x" (flag): want bytes with the units of Redis`}},
		{name: "maxmemory-policy", args: []string{"--maxmemory-policy=lru"}, want: []string{`want one of volatile-lru, volatile-lfu`}},
		{name: "max-clients", args: []string{"--max-clients=0"}, want: []string{`max-clients "0" (flag): want a whole number from 1`}},
		{name: "log-format", args: []string{"--log-format=xml"}, want: []string{`log-format "xml" (flag): want text or json`}},
		{name: "log-level", args: []string{"--log-level=loud"}, want: []string{`log-level "loud" (flag): want debug, info, warn or error`}},
		{name: "two listeners on one address", args: []string{"--peer-addr=127.0.0.1:6379"}, want: []string{`peer-addr "127.0.0.1:6379": an address of its own: addr has this one already`}},
		{name: "derived port too high", args: []string{"--addr=127.0.0.1:60000"}, want: []string{`peer-addr (derived from addr 127.0.0.1:60000): the port of addr plus 10000 is above 65535`}},
		{name: "open to the world", args: []string{"--addr=10.0.0.1:1"}, want: []string{`addr "10.0.0.1:1": without a password only loopback`, `http-addr "10.0.0.1:1001": without`}},
		{name: "join token in a file", files: machine{"t": "hunter2"}, args: []string{"--token-file=t"}, want: []string{`token-file "t": want quord1- and 32 hexadecimal digits`}},
		{name: "join token", environ: []string{"QUORD_TOKEN=quord1-xyz"}, want: []string{`QUORD_TOKEN (environment): want quord1- and 32 hexadecimal digits`}},
		{name: "every interface", args: []string{"--addr=:1", "--insecure"}, want: []string{`advertise: a host that others can reach, since addr :1 listens on every interface`}},
		{name: "all at once", args: []string{"--weight=x", "--zone=a b"}, environ: []string{"QUORD_X=1"}, want: []string{"QUORD_X", "weight", "zone"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := newTestLoad(t, c.files, c.environ, c.args...)
			if err == nil {
				t.Fatal("accepted")
			}
			var ce *Error
			if !errors.As(err, &ce) {
				t.Errorf("%v holds no *Error", err)
			}
			for _, want := range c.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("error %q lacks %q", err, want)
				}
			}
		})
	}
}

// An invalid password must not appear in an error, because errors are logged.
func TestSecretsStaySecret(t *testing.T) {
	_, err := newTestLoad(t, nil, []string{"QUORD_PASSWORD=" + strings.Repeat("hunter2", 100)})
	if err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("error %v; want one without the password", err)
	}
}

// The join token comes from the flag, or else from QUORD_TOKEN, or else from the file of settings. A missing file does
// not keep a node from starting that is a member already.
func TestJoinToken(t *testing.T) {
	one, two := "quord1-"+strings.Repeat("01", 16), "quord1-"+strings.Repeat("02", 16)
	files := machine{"one": one + "\n", "two": "\ufeff" + two + "\r\n", "f": "token-file: two"}
	for name, c := range map[string]struct {
		environ, args []string
		want          string
	}{
		"flag":        {[]string{"QUORD_TOKEN=" + two}, []string{"--token-file=one", "--config=f"}, one},
		"environment": {[]string{"QUORD_TOKEN=" + one}, []string{"--config=f"}, one},
		"file":        {nil, []string{"--config=f"}, two},
		"none":        {[]string{"QUORD_TOKEN="}, nil, jointoken.Token{}.Text()},
		"no file":     {nil, []string{"--token-file=three"}, jointoken.Token{}.Text()},
	} {
		s, err := newTestLoad(t, files, c.environ, c.args...)
		if err != nil || s.Token.Text() != c.want {
			t.Errorf("%s: %s, %v; want %s", name, s.Token.Text(), err, c.want)
		}
		if strings.Contains(fmt.Sprintf("%+v", s), c.want) {
			t.Errorf("%s: the settings show the token", name)
		}
	}
}

// A node starts in a Kubernetes cluster that has a service named quord.
func TestInjectedVariables(t *testing.T) {
	if _, err := newTestLoad(t, nil, []string{"QUORD_PORT=tcp://10.0.0.1:6379", "QUORD_SERVICE_HOST=10.0.0.1", "QUORD_PORT_6379_TCP=x"}); err != nil {
		t.Errorf("variables that Kubernetes sets: %v", err)
	}
}

// A service whose name begins with "quord-" must not keep the pods of its namespace from starting.
func TestVariablesOfServicesAreNoSettings(t *testing.T) {
	for variable, ignored := range map[string]bool{
		"QUORD_CLIENT_SERVICE_HOST=10.0.0.1": true, "QUORD_CLIENT_SERVICE_PORT=6379": true, "QUORD_CLIENT_SERVICE_PORT_REDIS=6379": true,
		"QUORD_CLIENT_PORT=tcp://10.0.0.1:6379": true, "QUORD_EU_1_PORT_6379_TCP=tcp://10.0.0.1:6379": true,
		"QUORD_PEER_PORT_16379_TCP_ADDR=10.0.0.1": true, "QUORD_DNS_PORT_53_UDP_PROTO=udp": true,
		"QUORD_PEER_PORT=16379": false, "QUORD_CLIENT=x": false, "QUORD_ZOEN=A_SERVICE_HOST=x": false,
	} {
		if _, err := newTestLoad(t, nil, []string{variable}); (err == nil) != ignored {
			t.Errorf("%s: the error is %v", variable, err)
		}
	}
}

// Every setting can be set by flag, by environment and by file.
func TestEverySettingEverywhere(t *testing.T) {
	sample := map[string]string{
		"dir": "/d", "addr": "127.0.0.1:1", "peer-addr": "127.0.0.1:2", "http-addr": "127.0.0.1:3", "cluster-addr": "127.0.0.1:4", "advertise": "h", "init": "true",
		"join": "h:1", "zone": "z", "weight": "2", "tokens": "17", "replicas": "7", "tablets": "2", "replace-after": "1s",
		"request-timeout": "1s", "max-value": "1KiB", "max-clients": "1", "memory": "1GB", "search-memory": "1GB", "password": "p", "insecure": "true", "rescue": "true", "stay-down": "true", "audit": "-", "audit-writes": "a,b",
		"log-format": "json", "log-level": "debug", "token-file": "/t",
		"sentinel-addr": "127.0.0.1:5", "sentinel-name": "a,b", "failover-addr": "127.0.0.1:6",
		"require-tls": "true", "require-local-tls": "true", "tls-name": "a,b", "tls-cert": "c", "tls-key": "k", "metrics-auth": "true",
		"tls-client-ca": "a", "tls-client-optional": "true", "tls-client-user": "CN",
		"maxmemory": "1gb", "maxmemory-policy": "allkeys-lru", "unixsocket": "/s", "unixsocketperm": "770",
		"backup-to": "/b", "backup-keep": "7", "backup-recipient": "age1a,age1b",
	}
	needs := map[string][]string{"audit-writes": {"QUORD_AUDIT=-"}, "failover-addr": {"QUORD_SENTINEL_ADDR=127.0.0.1:5"}, "tls-cert": {"QUORD_TLS_KEY=k"}, "tls-key": {"QUORD_TLS_CERT=c"}}
	needs["tls-client-optional"], needs["tls-client-user"] = []string{"QUORD_TLS_CLIENT_CA=a"}, []string{"QUORD_TLS_CLIENT_CA=a"}
	needs["backup-keep"], needs["backup-recipient"] = []string{"QUORD_BACKUP_TO=/b"}, []string{"QUORD_BACKUP_TO=/b"}
	for _, s := range settings {
		value, ok := sample[s.key]
		if !ok {
			t.Errorf("no sample for %s", s.key)
			continue
		}
		with := slices.Clip(needs[s.key])
		byFlag, err1 := newTestLoad(t, nil, with, "--"+s.key+"="+value)
		byEnv, err2 := newTestLoad(t, nil, append(with, envName(s.key)+"="+value))
		byFile, err3 := newTestLoad(t, machine{"f": s.key + ": '" + value + "'"}, with, "--config=f")
		if err := errors.Join(err1, err2, err3); err != nil {
			t.Errorf("%s: %v", s.key, err)
		}
		byFile.Config = ""
		if cmp.Diff(byFlag, byEnv) != "" || cmp.Diff(byFlag, byFile) != "" {
			t.Errorf("%s means different things by flag, environment and file", s.key)
		}
		def, _ := newTestLoad(t, nil, nil)
		if cmp.Diff(byFlag, def) == "" {
			t.Errorf("%s %s changes nothing", s.key, value)
		}
	}
}

// An invalid or incomplete file of settings returns an error with a message. It never results in an invalid node.
func FuzzFile(f *testing.F) {
	for _, text := range []string{
		"addr: 127.0.0.1:7001\njoin: [127.0.0.1:17002]\nmemory: 64MiB\n", "replicas: 9\n", "a: [b", "{}", "- 1\n- 2\n", "addr: &a [*a]\n",
		"request-timeout: 1h\nweight: .inf\n", "password: !!binary aGVsbG8=\n", "tokens: 0x40\ninsecure: yes\n",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
		Flags(fs)
		if err := fs.Parse([]string{"--config", "file"}); err != nil {
			t.Fatal(err)
		}
		s, err := load(fs, nil, func(string) ([]byte, error) { return text, nil })
		if err != nil {
			if len(err.Error()) == 0 {
				t.Fatal("an error without words")
			}
			return
		}
		if err := s.Validate(); err != nil {
			t.Fatalf("the loaded settings are invalid: %v", err)
		}
	})
}
