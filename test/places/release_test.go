//go:build soak && linux

package places

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/quorddb/quord/test/cluster"
)

// release is the version of an output of `make dist`.
type release string

const (
	last    release = "0.0.1"
	current release = "0.0.2" // the Makefile builds it
)

// releasesDir has a directory for each release.
var releasesDir = filepath.Join(root, "bin/places")

func (r release) dir() string {
	if r == last {
		return filepath.Join(releasesDir, cluster.LastRelease)
	}
	return filepath.Join(releasesDir, "current")
}

// file returns the path of a file of the release. The name has VERSION and ARCH in place of these.
func (r release) file(name string) string {
	return filepath.Join(r.dir(), strings.NewReplacer("VERSION", string(r), "ARCH", runtime.GOARCH).Replace(name))
}

// buildLastRelease builds the last release from the history, with its own units and chart, unless an earlier run has done that.
func buildLastRelease() error {
	if _, err := os.Stat(last.dir()); err == nil {
		return nil
	}
	const script = `tree=$(mktemp -d); trap 'rm -rf "$tree"' EXIT
		git clone --quiet --shared --no-checkout . "$tree"; git -C "$tree" checkout --quiet "$1"
		go -C tools build -o "$tree/bin/" ./dist
		GOTOOLCHAIN=$5 "$tree/bin/dist" -root "$tree" -out "$2" -version "v$3" -targets "linux/$4" -pgo=false`
	cmd := exec.Command("sh", "-ec", script, "sh", cluster.LastRelease, last.dir(), string(last), runtime.GOARCH, cluster.ReleaseGo)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build the release %s: %w\n%s", cluster.LastRelease, err, out)
	}
	return nil
}
