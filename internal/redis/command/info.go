package command

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/resp"
)

// InfoSettings are the settings that INFO shows to a script. The registry reaches the replicas at different log positions, so the entry of
// a script carries the leader's values. The zero value has the defaults.
type InfoSettings struct {
	Version   string // VersionParameter
	MaxMemory uint64
	Policy    string // maxmemory-policy
}

const defaultPolicy = "noeviction"

// InfoSettingsOf returns the settings in the parameters of CONFIG SET.
func InfoSettingsOf(parameters map[string]string) *InfoSettings {
	s := &InfoSettings{Version: parameters[VersionParameter]}
	s.MaxMemory, _ = eviction.ParseLimit(parameters["maxmemory"]) // 0 without the parameter
	if policy := parameters["maxmemory-policy"]; policy != defaultPolicy {
		s.Policy = policy
	}
	return s
}

// Informed is a View that knows the InfoSettings.
type Informed interface {
	// InfoSettings may return nil for the defaults.
	InfoSettings() *InfoSettings
}

// InScripts returns a command as the scripts of a format see it. Only they evaluate INFO, so its row of the table has no evaluation.
// s may be nil.
func InScripts(s *eval.Spec, f format.Number) *eval.Spec {
	if !isInfo(s) || !f.Has(format.ScriptInfo) {
		return s
	}
	evaluated := *s
	evaluated.Inside = evalInfo
	return &evaluated
}

func isInfo(s *eval.Spec) bool { return s != nil && s.Name == "info" && s.Container == nil }

// The work of INFO, and of each of its arguments.
const infoWork, sectionWork = 1000, 100

// evalInfo implements INFO in a script. Its text is part of the format.
func evalInfo(v eval.View, args [][]byte, out []byte) []byte {
	v.Spend(infoWork + sectionWork*len(args))
	s := &InfoSettings{}
	if informed, ok := v.(Informed); ok {
		s = cmp.Or(informed.InfoSettings(), s)
	}
	names := func(section string) bool {
		section = strings.ToLower(section)
		return slices.ContainsFunc(args[1:], func(arg []byte) bool { return eval.EqualFold(arg, section) })
	}
	all := len(args) == 1 || names("default") || names("all") || names("everything")
	var sections []string
	for _, lines := range [][]string{
		{"Server", "redis_version:" + cmp.Or(s.Version, versionOfScripts(v).String()), "redis_mode:standalone", "arch_bits:64"},
		{"Memory", "maxmemory:" + strconv.FormatUint(s.MaxMemory, 10), "maxmemory_policy:" + cmp.Or(s.Policy, defaultPolicy)},
		{"Persistence", "loading:0", "aof_enabled:1"},
		{"Replication", "role:master", "connected_slaves:0"},
		{"Cluster", "cluster_enabled:0"},
	} {
		if all || names(lines[0]) {
			sections = append(sections, "# "+strings.Join(lines, "\r\n")+"\r\n")
		}
	}
	return resp.AppendVerbatim(out, strings.Join(sections, "\r\n"))
}
