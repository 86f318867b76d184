// Package revision asks git for the version of a clone, so that `make run`, `make build` and `make dist` give a commit the same one.
package revision

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// Revision describes the files of a clone.
type Revision struct {
	Version string    // as Go names it: v1.2.3, or v1.2.4-0.20260102030405-0123456789ab after that tag
	Commit  string    // twelve digits, and "+changes" if the files differ from the commit
	Time    time.Time // of the commit
}

// Current returns the revision of the clone that holds the current directory.
func Current() (Revision, error) {
	head, err := git("show", "--no-patch", "--no-show-signature", "--format=%H %ct", "HEAD")
	if err != nil {
		return Revision{}, err
	}
	hash, when, _ := strings.Cut(head, " ")
	seconds, err := strconv.ParseInt(when, 10, 64)
	if err != nil {
		return Revision{}, fmt.Errorf("the time of the commit: %w", err)
	}
	changes, err := git("status", "--porcelain")
	if err != nil {
		return Revision{}, err
	}
	described, _ := git("describe", "--tags", "--long", "--match", "v[0-9]*") // it fails without a tag
	r := Revision{Commit: hash[:12], Time: time.Unix(seconds, 0).UTC()}
	r.Version = versionOf(described, r.Time, r.Commit, changes != "")
	if changes != "" {
		r.Commit += "+changes"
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

func git(args ...string) (string, error) {
	var messages strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, strings.TrimSpace(messages.String()))
	}
	return strings.TrimSpace(string(out)), nil
}
