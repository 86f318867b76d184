package quord

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/node/config"
)

// Config describes a node. Only Dir is required.
type Config struct {
	// Dir is the data directory. Open creates it if it is missing. A directory with a node continues as that node.
	Dir string

	// Addr is the address for Redis clients, host:port. The default is a free port on loopback. Any other host than
	// loopback needs the setting "password" or "insecure".
	Addr string

	// PeerAddr is the address for other nodes, host:port. The default is a free port on loopback. At any other host
	// than loopback, and with a password, a new node joins with the setting "token-file".
	PeerAddr string

	// Join lists the peer addresses of members. A new node joins their cluster. Without Join it creates a cluster, which
	// needs the setting "init" unless all addresses are loopback. An existing node looks for its cluster there too, so
	// nodes with free ports find each other again.
	Join []string

	// Settings holds further flags of `quord serve`, without their dashes: {"zone": "a", "memory": "1GiB"}.
	// doc/configuration.md lists them. Three defaults differ: "memory" is 256MiB, and "http-addr" and "cluster-addr"
	// are off.
	Settings map[string]string

	// Logger gets the node's log. The default discards it.
	Logger *slog.Logger
}

// freePort is the default of both addresses.
const freePort = "127.0.0.1:0"

// fields names the field of Config that replaces a setting.
var fields = map[string]string{
	"dir": "Dir", "addr": "Addr", "peer-addr": "PeerAddr", "join": "Join", "log-format": "Logger", "log-level": "Logger",
}

// resolve returns the complete and valid settings of the node.
func (c Config) resolve() (config.Serve, error) {
	for _, name := range slices.Sorted(maps.Keys(c.Settings)) {
		if field := fields[name]; field != "" {
			return config.Serve{}, fmt.Errorf("Config.Settings has %q: use Config.%s instead", name, field)
		}
	}
	if c.Dir == "" {
		return config.Serve{}, errors.New("Config.Dir is empty: want the path of the data directory")
	}
	dir, err := realPath(c.Dir)
	if err != nil {
		return config.Serve{}, fmt.Errorf("Config.Dir %q: %w", c.Dir, err)
	}
	values := map[string]string{
		"dir": dir, "addr": cmp.Or(c.Addr, freePort), "peer-addr": cmp.Or(c.PeerAddr, freePort),
		"memory": "256MiB", "http-addr": "", "cluster-addr": "",
	}
	if len(c.Join) > 0 {
		values["join"] = strings.Join(c.Join, ",")
	}
	maps.Copy(values, c.Settings)
	return config.FromValues(values, "Config")
}

// realPath returns the absolute path without symbolic links. Its last elements need not exist.
//
// Within one process, the store's lock knows a directory only by its name. So two names would let two nodes write the
// same files. An absolute path also stays valid if the program changes its working directory.
func realPath(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	resolved, err := filepath.EvalSymlinks(path)
	if !errors.Is(err, fs.ErrNotExist) || filepath.Dir(path) == path {
		return resolved, err
	}
	parent, err := realPath(filepath.Dir(path))
	return filepath.Join(parent, filepath.Base(path)), err
}
