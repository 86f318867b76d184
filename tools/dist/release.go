package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// release is a version of Quord that is being built.
type release struct {
	version string // as Go names it: v1.2.3
	commit  string
	time    time.Time // of the commit
	work    string    // the directory for intermediate files
	out     string    // the directory for the results

	completions []file // made once, for all targets
}

// describe returns the release of the current commit. An empty version is taken from git.
func describe(version string) (*release, error) {
	head, err := output(nil, "git", "show", "--no-patch", "--format=%H %ct", "HEAD")
	if err != nil {
		return nil, err
	}
	hash, when, _ := strings.Cut(head, " ")
	seconds, err := strconv.ParseInt(when, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("the time of the commit: %w", err)
	}
	changes, err := output(nil, "git", "status", "--porcelain")
	if err != nil {
		return nil, err
	}
	r := &release{version: version, commit: hash[:12], time: time.Unix(seconds, 0).UTC()}
	if version == "" {
		described, _ := output(nil, "git", "describe", "--tags", "--long", "--match", "v[0-9]*") // it fails without a tag
		r.version = versionOf(described, r.time, r.commit, changes != "")
	}
	if changes != "" {
		r.commit += "+changes"
	}
	if semver.Canonical(r.version)+semver.Build(r.version) != r.version {
		return nil, fmt.Errorf("version %q: want one such as v1.2.3 or v1.2.3-rc.1", r.version)
	}
	return r, nil
}

// versionOf returns the version that `go install` gives a commit. described is the output of `git describe --long`.
func versionOf(described string, at time.Time, commit string, changed bool) string {
	tag, distance := "", ""
	if parts := strings.Split(described, "-"); len(parts) >= 3 {
		tag, distance = strings.Join(parts[:len(parts)-2], "-"), parts[len(parts)-2]
	}
	version := tag
	if distance != "0" {
		version = module.PseudoVersion(semver.Major(tag), tag, at, commit)
	}
	if changed {
		version += "+dirty"
	}
	return version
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
