package redisconf

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/redis/eviction"
)

// Settings are the settings of redis-server, as a node needs them. Their paths are absolute, or relative to the working directory.
type Settings struct {
	// Node has the settings that `quord serve` has too. Its Dir is not yet that of the node, but that of Redis.
	Node config.Serve
	// Temporary puts a new directory in the place of Node.Dir, for this run alone.
	Temporary bool
	// SaveAndExit makes the node write the files of Redis instead of serving clients.
	SaveAndExit bool
	// Volumes has the directories in which an image keeps data. It is empty outside of the image.
	Volumes []string
	// ImageDir is "", or the directory that the settings of an image name, although the data lies in another one.
	ImageDir string
	// MakeDir is "", or a directory that the replaced image has, and that a new volume lacks.
	MakeDir string
	// OfImage has the names of the settings that come from the variables or files of an image. Format 5 has ignored those.
	OfImage map[string]bool
	// WorkDir, unless it is "", must become the working directory. The path of the Unix socket is too long from the present one.
	WorkDir string
	// Binds are the TCP addresses for clients.
	Binds     []node.Bind
	Protected bool
	// Parameters has a value for each parameter of CONFIG SET that the settings can name. So one that was removed gets its default.
	Parameters map[string]string
	// Users is a file for QUORD.USERS LOAD. It has all users, with the default one.
	Users string
	// Files names the files with the data of Redis.
	Files Files
	// SavePoints is empty if the node saves only when a client asks.
	SavePoints []server.SavePoint
	// OnSIGTERM and OnSIGINT tell whether the stop after these signals saves.
	OnSIGTERM, OnSIGINT server.StopMode
	// Shown has further values for CONFIG GET.
	Shown map[string]string

	// LogFile and PIDFile are "" if there is none.
	LogFile, PIDFile string
	// Daemonize runs the node in the background. NotifySocket is where systemd waits for its start, or "".
	Daemonize    bool
	NotifySocket string

	// Ignored has the names of the settings without a meaning, and Warnings further lines for the log.
	Ignored, Warnings []string
}

// Files names the files that Redis loads from its directory.
type Files struct {
	AppendOnly       bool
	RDB, AOF, AOFDir string
	// LoadTruncated accepts an append-only file whose end is cut off.
	LoadTruncated bool
	// Ignore starts an existing node with its own data, even if the files have changed.
	Ignore bool
	// Valkey is set if the replaced server is known to be Valkey.
	Valkey bool
	// OfImage is set if one of the names comes from the settings of an image.
	OfImage bool
	// Leaving is set if the user goes back to Redis. Such a start imports nothing.
	Leaving bool
}

// DefaultFiles are those of a Redis without settings.
var DefaultFiles = Files{RDB: "dump.rdb", AOF: "appendonly.aof", AOFDir: "appendonlydir", LoadTruncated: true}

// loader translates directives into Settings.
type loader struct {
	Settings
	reader
	flags      map[string]string // of `quord serve`
	port       string
	hosts      []string
	aclFile    string
	socket     string // as it is given
	userLines  []directive
	supervised bool
	// needsPassword is set where the replaced image does not start without a password, or where ignoresPassword is: the
	// environment has a password that does not apply.
	needsPassword, ignoresPassword bool
	mountedConf                    string   // "", or the file that the image reads in the place of its variables
	hasPoints                      bool     // there was a directive save
	disabled                       []string // commands that no user may send
}

// maxErrors bounds the errors that Load returns. A file with more is probably no redis.conf.
const maxErrors = 20

// Load returns the settings for the arguments of redis-server. stdin is the standard input if ReadsStdin, and otherwise "".
//
// The variables of `quord serve` in environ count where the arguments are silent. QUORD_DIR takes the place of the working directory.
// Without it and without dir, QUORD_TEMPORARY asks for a temporary one. QUORD_PROTECTED_MODE is the default of protected-mode.
func Load(args []string, stdin string, environ []string) (*Settings, error) {
	l := &loader{
		Settings: Settings{
			Protected: true, Parameters: map[string]string{}, OfImage: map[string]bool{},
			Files: DefaultFiles,
		},
		reader: reader{dir: cmp.Or(variable(environ, "QUORD_DIR"), "."), hasDir: variable(environ, "QUORD_DIR") != ""},
		flags:  map[string]string{}, port: "6379", hosts: []string{"*", "-::*"},
	}
	if mode := variable(environ, config.ProtectedName); mode != "" {
		if err := choose(&l.Protected, mode, yesOrNo); err != nil {
			return nil, fmt.Errorf("%s %q: %w", config.ProtectedName, mode, err)
		}
	}
	var err error
	if variable(environ, ImageVariable) == "" {
		err = l.read(args, stdin)
	} else {
		l.Volumes = []string{filepath.Join(variable(environ, ImageVariable), "data"), l.dir}
		err = l.readInImage(args, stdin, environ)
	}
	if err != nil {
		return nil, err
	}
	last := map[string]int{}
	for i, d := range l.list {
		last[d.name], l.OfImage[d.name] = i, d.ofImage
	}
	var errs []error
	for i, d := range l.list {
		err := checkForm(d)
		if err == nil && (last[d.name] == i || d.name == "user" || d.name == "loadmodule" || d.name == "save") {
			err = l.apply(d)
		}
		if err != nil {
			errs = append(errs, err)
		}
		if len(errs) == maxErrors {
			break
		}
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	if err := l.complete(environ); err != nil {
		return nil, err
	}
	return &l.Settings, nil
}

func variable(environ []string, name string) (value string) {
	for _, e := range environ {
		if v, ok := strings.CutPrefix(e, name+"="); ok {
			value = v
		}
	}
	return value
}

// apply gives a directive of a known name and form its meaning.
func (l *loader) apply(d directive) (err error) {
	value := strings.Join(d.values, " ")
	switch advice := refusal(d.name, value); {
	case advice != "" && d.ofImage && node.Exists(filepath.Join(l.dir, NodeDir)): // it may have run with this setting, and must start again
		l.Warnings = append(l.Warnings, d.errorf("this setting is NOT in force: %s", advice).Error())
	case advice != "":
		err = errors.New(advice)
	case d.name == "user":
		l.userLines = append(l.userLines, d)
	case slices.Contains(parameters, d.name):
		err = l.setParameter(d.name, value)
	case applied[d.name] != nil:
		err = applied[d.name](l, value)
	case !slices.Contains(l.Ignored, d.name):
		l.Ignored = append(l.Ignored, d.name)
	}
	if err != nil {
		return d.errorf("%w", err)
	}
	return nil
}

// complete derives what depends on several settings.
func (l *loader) complete(environ []string) (err error) {
	l.flags["dir"] = l.dir
	if _, given := l.flags["http-addr"]; !given {
		if err := l.setHTTP(variable(environ, "QUORD_HTTP_ADDR")); err != nil {
			return fmt.Errorf("QUORD_HTTP_ADDR: %w", err)
		}
	}
	users, err := l.declaredUsers()
	if err != nil {
		return err
	}
	if allHavePasswords(users) { // the check of the HTTP address knows only requirepass
		l.flags["insecure"] = "true"
	}
	l.Node, err = config.LoadStandalone(l.flags, environ)
	if err != nil {
		return err
	}
	l.Node.LogFormat = cmp.Or(l.Node.LogFormat, "text")
	for _, name := range parameters {
		if _, given := l.Parameters[name]; !given {
			l.Parameters[name] = cmp.Or(l.Node.Parameters[name], server.InitialParameter(name))
		}
	}
	if l.port != "0" {
		for _, host := range l.hosts {
			host, optional := strings.CutPrefix(host, "-")
			l.Binds = append(l.Binds, node.Bind{Addr: net.JoinHostPort(cmp.Or(wildcards[host], host), l.port), Optional: optional})
		}
	}
	if len(l.Binds) == 0 && l.Node.UnixSocket == "" {
		return errors.New("no client could connect: want a port other than 0 and an address to bind, or a unixsocket")
	}
	if l.supervised {
		l.NotifySocket = variable(environ, "NOTIFY_SOCKET")
	}
	l.Daemonize = l.Daemonize && l.NotifySocket == ""
	if err := l.loadUsers(users); err != nil {
		return err
	}
	// The node gets these after an import, which must evict nothing. And CONFIG SET could not remove a node's own password.
	l.Node.Parameters, l.Node.Password = nil, ""
	autoSave := true
	for _, v := range []struct {
		name string
		into *bool
	}{{config.TemporaryName, &l.Temporary}, {config.SaveAndExitName, &l.SaveAndExit}, {config.AutoSaveName, &autoSave}, {config.IgnoreFilesName, &l.Files.Ignore}} {
		if value := variable(environ, v.name); value != "" {
			if *v.into, err = strconv.ParseBool(value); err != nil {
				return fmt.Errorf("%s %q: want true or false", v.name, value)
			}
		}
	}
	l.Temporary = l.Temporary && !l.hasDir
	l.completePoints(autoSave && !l.Temporary && l.Node.BackupTo == "")
	l.Files.Leaving = l.SaveAndExit
	if l.SaveAndExit { // its user waits for the outcome
		l.Daemonize, l.LogFile, l.Warnings, l.Ignored = false, "", nil, nil
	}
	l.Files.OfImage = l.OfImage["dbfilename"] || l.OfImage["appendfilename"] || l.OfImage["appenddirname"]
	dir, err := filepath.Abs(l.dir)
	if err == nil && len(l.Node.UnixSocket) > node.MaxSocketPath && l.socket != "" && !filepath.IsAbs(l.socket) {
		err = l.enter(dir)
	}
	l.Shown = map[string]string{
		"dir": dir, "port": l.port, "bind": strings.Join(l.hosts, " "), "protected-mode": map[bool]string{true: "yes", false: "no"}[l.Protected],
		"unixsocket": l.Node.UnixSocket, "unixsocketperm": fmt.Sprintf("%o", l.Node.UnixSocketPerm),
		"aclfile": l.aclFile, "logfile": l.LogFile, "pidfile": l.PIDFile,
		"dbfilename": l.Files.RDB, "appendfilename": l.Files.AOF, "appenddirname": l.Files.AOFDir, "save": l.shownPoints(),
		"shutdown-on-sigterm": stopWords[l.OnSIGTERM], "shutdown-on-sigint": stopWords[l.OnSIGINT],
	}
	return err
}

// enter rewrites the paths for a process that changes to the directory, as Redis always does.
func (l *loader) enter(dir string) (err error) {
	l.WorkDir, l.Node.Dir, l.Node.UnixSocket = dir, dir, l.socket
	paths := []*string{&l.LogFile, &l.PIDFile, &l.Node.TLSCert, &l.Node.TLSKey, &l.Node.TLSClientCA}
	if l.Node.Audit != "-" {
		paths = append(paths, &l.Node.Audit)
	}
	if to := l.Node.BackupTo; to != "-" && !strings.Contains(to, "://") {
		paths = append(paths, &l.Node.BackupTo)
	}
	for _, path := range paths {
		if *path != "" && err == nil {
			*path, err = filepath.Abs(*path)
		}
	}
	return err
}

var wildcards = map[string]string{"*": "0.0.0.0", "::*": "::"}

// parameters are the settings that go to CONFIG SET.
var parameters = strings.Fields(`maxmemory maxmemory-policy maxmemory-samples lfu-log-factor lfu-decay-time notify-keyspace-events timeout
	slowlog-log-slower-than slowlog-max-len latency-monitor-threshold latency-tracking latency-tracking-info-percentiles redis-version`)

// applied has the other settings that have an effect, besides dir, include and user.
var applied = map[string]func(l *loader, value string) error{
	"port":               (*loader).setPort,
	"bind":               (*loader).setHosts,
	"protected-mode":     func(l *loader, v string) error { return choose(&l.Protected, v, yesOrNo) },
	"unixsocket":         func(l *loader, v string) error { l.socket = v; return l.setFlag("unixsocket", l.path(v)) },
	"unixsocketperm":     func(l *loader, v string) error { return l.setFlag("unixsocketperm", v) },
	"requirepass":        func(l *loader, v string) error { return l.setFlag("password", v) },
	"aclfile":            func(l *loader, v string) error { l.aclFile = l.path(v); return nil },
	"http-addr":          (*loader).setHTTP,
	"maxclients":         func(l *loader, v string) error { return l.setFlag("max-clients", v) },
	"availability-zone":  func(l *loader, v string) error { return l.setFlag("zone", v) },
	"proto-max-bulk-len": (*loader).setMaxValue,

	"loglevel": chosenFlag("log-level", map[string]string{
		"debug": "debug", "verbose": "info", "notice": "info", "warning": "warn", "nothing": "error",
	}),
	"log-format": chosenFlag("log-format", map[string]string{"legacy": "text", "logfmt": "text", "json": "json"}),
	"logfile":    func(l *loader, v string) error { l.LogFile = l.path(v); return nil },
	"pidfile":    func(l *loader, v string) error { l.PIDFile = l.path(v); return nil },
	"daemonize":  func(l *loader, v string) error { return choose(&l.Daemonize, v, yesOrNo) },
	"supervised": func(l *loader, v string) error {
		return choose(&l.supervised, v, map[string]bool{"no": false, "systemd": true, "auto": true})
	},

	"save":           func(l *loader, v string) error { l.addPoints(v); return nil },
	"appendonly":     func(l *loader, v string) error { return choose(&l.Files.AppendOnly, v, yesOrNo) },
	"dbfilename":     func(l *loader, v string) error { return setFileName(&l.Files.RDB, v) },
	"appendfilename": func(l *loader, v string) error { return setFileName(&l.Files.AOF, v) },
	"appenddirname":  func(l *loader, v string) error { return setFileName(&l.Files.AOFDir, v) },

	"shutdown-on-sigterm": func(l *loader, v string) error { return setStopMode(&l.OnSIGTERM, v) },
	"shutdown-on-sigint":  func(l *loader, v string) error { return setStopMode(&l.OnSIGINT, v) },

	"aof-load-truncated": func(l *loader, v string) error { return choose(&l.Files.LoadTruncated, v, yesOrNo) },
}

var yesOrNo = map[string]bool{"yes": true, "no": false}

func choose[T any](into *T, word string, choices map[string]T) error {
	choice, ok := choices[strings.ToLower(word)]
	if !ok {
		return errors.New("want one of " + strings.Join(slices.Sorted(maps.Keys(choices)), ", "))
	}
	*into = choice
	return nil
}

func chosenFlag(flag string, choices map[string]string) func(*loader, string) error {
	return func(l *loader, v string) error {
		if err := choose(&v, v, choices); err != nil {
			return err
		}
		return l.setFlag(flag, v)
	}
}

func (l *loader) setFlag(name, value string) error {
	l.flags[name] = value
	return config.Check(name, value)
}

func (l *loader) setParameter(name, value string) error {
	if n, err := strconv.ParseInt(value, 10, 64); name == "slowlog-max-len" && err == nil && n > server.MaxSlowlog {
		value = strconv.Itoa(server.MaxSlowlog)
		l.Warnings = append(l.Warnings, "slowlog-max-len is lowered to "+value+", the most entries that Quord keeps")
	}
	l.Parameters[name] = value
	return server.CheckParameter(name, value)
}

func (l *loader) setPort(v string) error {
	port, err := strconv.ParseUint(v, 10, 16)
	if err != nil {
		return errors.New("want a number from 1 to 65535, or 0 for no TCP")
	}
	l.port = strconv.FormatUint(port, 10)
	return nil
}

// setHTTP needs a port, because the node may have none from which to derive one.
func (l *loader) setHTTP(v string) error {
	if _, _, err := net.SplitHostPort(v); err != nil && v != "" {
		return errors.New("want host:port, such as 127.0.0.1:7379")
	}
	return l.setFlag("http-addr", v)
}

// maxHosts is the bound of Redis.
const maxHosts = 16

func (l *loader) setHosts(v string) error {
	l.hosts = strings.Fields(v)
	if len(l.hosts) > maxHosts || slices.Contains(l.hosts, "-") || strings.ContainsAny(v, ",#") { // an empty host would be every address
		return fmt.Errorf("want up to %d addresses with spaces between them, such as 127.0.0.1 -::1", maxHosts)
	}
	return nil
}

func (l *loader) setMaxValue(v string) error {
	n, ok := eviction.ParseLimit(v)
	if !ok {
		return errors.New("want a size such as 16mb")
	}
	if n > uint64(config.LongestValue) {
		n = uint64(config.LongestValue)
		l.Warnings = append(l.Warnings, "proto-max-bulk-len is lowered to "+config.LongestValue.String()+", the longest argument that Quord takes")
	}
	return l.setFlag("max-value", strconv.FormatUint(n, 10))
}

func setFileName(into *string, v string) error {
	if strings.Contains(v, "/") {
		return errors.New("want a name without a slash; dir names the directory")
	}
	*into = cmp.Or(v, *into)
	return nil
}
