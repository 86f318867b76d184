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

// Next is the release that this source leads to. Its middle number is its format.
const Next = "v0.8.0"

// Revision describes the files of a clone.
type Revision struct {
	Version string    // see versionOf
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

// versionOf returns the commit's tag, or else a version before Next, or after the latest tag if Next is released. The time in it lets
// packages of later commits replace earlier ones. described is the output of `git describe --long`.
func versionOf(described string, at time.Time, commit string, changed bool) string {
	tag, distance := "", ""
	if parts := strings.Split(described, "-"); len(parts) >= 3 {
		tag, distance = strings.Join(parts[:len(parts)-2], "-"), parts[len(parts)-2]
	}
	version := tag
	switch {
	case distance == "0":
	case semver.Compare(tag, Next+"-0") < 0:
		version = Next + "-dev." + at.Format(module.PseudoVersionTimestampFormat) + "-" + commit
	default:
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
