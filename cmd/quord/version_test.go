package main

import (
	"runtime/debug"
	"testing"
)

// `go install` sets no flags of the linker, and has no repository if it fetches the module.
func TestVersionWithoutTheLinker(t *testing.T) {
	clone := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: "true"}}
	for _, c := range []struct {
		module          string
		settings        []debug.BuildSetting
		version, commit string
	}{
		{"v1.2.3", nil, "v1.2.3", "unknown"},
		{"v0.0.0-20261225210000-0123456789ab", nil, "v0.8.0-dev.20261225210000-0123456789ab", "0123456789ab"},
		{"v1.2.4-0.20261225210000-0123456789ab", nil, "v1.2.4-0.20261225210000-0123456789ab", "0123456789ab"},
		{"v1.2.3+dirty", clone, "v1.2.3+dirty", "0123456789ab+changes"},
		{"(devel)", nil, "devel", "unknown"},
	} {
		b := buildOf(&debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings})
		if b.Version != c.version || b.Commit != c.commit {
			t.Errorf("%s: version %s and commit %s, want %s and %s", c.module, b.Version, b.Commit, c.version, c.commit)
		}
	}
}
