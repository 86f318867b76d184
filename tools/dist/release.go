package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/mod/semver"

	"github.com/quorddb/quord/tools/revision"
)

// release is a version of Quord that is being built.
type release struct {
	version string // as Go names it: v1.2.3
	commit  string
	time    time.Time // of the commit
	pgo     bool      // whether the compiler uses its profile
	work    string    // the directory for intermediate files
	out     string    // the directory for the results

	completions []file // made once, for all targets
}

// describe returns the release of the current commit. An empty version is taken from git.
func describe(version string) (*release, error) {
	head, err := revision.Current()
	if err != nil {
		return nil, err
	}
	r := &release{version: cmp.Or(version, head.Version), commit: head.Commit, time: head.Time}
	if semver.Canonical(r.version)+semver.Build(r.version) != r.version {
		return nil, fmt.Errorf("version %q: want one such as v1.2.3 or v1.2.3-rc.1", r.version)
	}
	return r, nil
}

// number returns the version as packages and charts want it: 1.2.3.
func (r *release) number() string { return strings.TrimPrefix(r.version, "v") }

// output runs a program with additional variables, and returns its output without the last newline.
func output(env []string, name string, args ...string) (string, error) {
	var messages bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), &messages
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, &messages)
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}
