package config

import (
	"errors"
	"io/fs"
	"maps"
	"strconv"

	"github.com/spf13/pflag"
)

// These variables of redis-server are no settings of a node.
const (
	TemporaryName   = "QUORD_TEMPORARY"
	ProtectedName   = "QUORD_PROTECTED_MODE"
	SaveAndExitName = "QUORD_SAVE_AND_EXIT"
	AutoSaveName    = "QUORD_AUTO_SAVE"
	IgnoreFilesName = "QUORD_IGNORE_REDIS_FILES"
)

var standaloneNames = []string{TemporaryName, ProtectedName, SaveAndExitName, AutoSaveName, IgnoreFilesName}

// LoadStandalone is like Load for a node in the place of redis-server. values has the settings that follow from those of Redis, by the
// names of their flags. The environment may add others, but no address for Redis clients: node.Standalone has those.
func LoadStandalone(values map[string]string, environ []string) (Serve, error) {
	all := map[string]string{
		"init": "true", "addr": "127.0.0.1:0", "peer-addr": "127.0.0.1:0", "cluster-addr": "", "http-addr": "", "sentinel-addr": "", "failover-addr": "",
	}
	maps.Copy(all, values)
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	Flags(flags)
	for name, value := range all {
		if err := flags.Set(name, value); err != nil {
			return Serve{}, err
		}
	}
	s, err := Load(flags, environ)
	if err == nil && len(s.Join) > 0 {
		return Serve{}, &Error{Key: "join", Value: joinList(s.Join), Want: "redis-server runs a single node: use `quord serve` for a cluster"}
	}
	return s, err
}

func setUnixSocketPerm(s *Serve, v string) error {
	perm, err := strconv.ParseUint(v, 8, 9)
	if err != nil {
		return errors.New("want octal digits up to 777, such as 770")
	}
	s.UnixSocketPerm = fs.FileMode(perm)
	return nil
}

// LongestValue is the maximum of --max-value.
const LongestValue = maxMaxValue

// IsSetting reports whether `quord serve` has a setting.
func IsSetting(name string) bool { return find(name) != nil }
