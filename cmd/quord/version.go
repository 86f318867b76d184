package main

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/spf13/cobra"
)

// Set by the linker: -X main.release=v1.2.3 -X main.commit=0123456789ab. Otherwise they come from the build
// information.
var (
	release string
	commit  string
)

// build describes this binary.
type build struct {
	Version string `json:"version"`
	Commit  string `json:"commit"`
	Go      string `json:"go"`
	// Format is the newest format of stored and sent data that this version knows.
	Format int `json:"format"`
}

func thisBuild() build {
	info, _ := debug.ReadBuildInfo()
	return buildOf(info)
}

// pseudoVersion matches the end of the version that Go gives to a commit without a tag.
var pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`)

// buildOf describes the binary that has this build information, which may be nil.
func buildOf(info *debug.BuildInfo) build {
	b := build{Version: release, Commit: commit, Go: runtime.Version(), Format: int(registry.Format)}
	if info != nil {
		if b.Version == "" && info.Main.Version != "(devel)" {
			b.Version = info.Main.Version
			if rest, untagged := strings.CutPrefix(b.Version, "v0.0.0-"); untagged { // as tools/revision names it
				b.Version = fmt.Sprintf("v0.%d.0-dev.%s", b.Format, rest)
			}
		}
		if b.Commit == "" {
			b.Commit = vcsCommit(info.Settings)
		}
		if m := pseudoVersion.FindStringSubmatch(b.Version); b.Commit == "" && m != nil {
			b.Commit = m[1]
		}
	}
	if b.Version == "" {
		b.Version = "devel"
	}
	if b.Commit == "" {
		b.Commit = "unknown"
	}
	return b
}

func (b build) String() string {
	return fmt.Sprintf("quord %s\ncommit %s\n%s %s/%s\nformat %d\n", b.Version, b.Commit, b.Go, runtime.GOOS, runtime.GOARCH, b.Format)
}

// vcsCommit returns the commit from the build information, with a mark if files had been changed since.
func vcsCommit(settings []debug.BuildSetting) string {
	revision, changed := "", ""
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value[:min(len(s.Value), 12)]
		case s.Key == "vcs.modified" && s.Value == "true":
			changed = "+changes"
		}
	}
	if revision == "" {
		return ""
	}
	return revision + changed
}

func (a *app) version() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Version, commit, Go and format of this binary",
		Example: "  quord version --json",
		Args:    args(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error {
			b := thisBuild()
			if asJSON {
				return printJSON(a.out, b)
			}
			_, err := fmt.Fprint(a.out, b)
			return err
		},
	}
	jsonFlag(cmd, &asJSON)
	return cmd
}
