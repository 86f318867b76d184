package revision

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestVersions(t *testing.T) {
	at := time.Date(2026, 12, 25, 21, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		described string
		changed   bool
		want      string
	}{
		{"", false, Next + "-dev.20261225210000-0123456789ab"},
		{"v0.5.0-3-g0123456", false, Next + "-dev.20261225210000-0123456789ab"},
		{"v1.2.3-0-g0123456", false, "v1.2.3"},
		{"v1.2.3-0-g0123456", true, "v1.2.3+dirty"},
		{"v1.2.3-rc.1-0-g0123456", false, "v1.2.3-rc.1"},
		{"v1.2.3-10-g0123456", false, "v1.2.4-0.20261225210000-0123456789ab"},
	} {
		if got := versionOf(c.described, at, "0123456789ab", c.changed); got != c.want {
			t.Errorf("%q: got %s, want %s", c.described, got, c.want)
		}
	}
}

// The commands of the manual name the files and the images that the build makes.
func TestThePagesNameTheNextRelease(t *testing.T) {
	for _, page := range []string{
		"CHANGELOG.md", "doc/installing.md", "doc/systemd.md", "doc/docker.md", "doc/kubernetes.md", "doc/redis-server.md",
		"deploy/helm/quord/Chart.yaml",
	} {
		if text, err := os.ReadFile("../../" + page); err != nil || !strings.Contains(string(text), Next[1:]) {
			t.Errorf("%s does not name %s: %v", page, Next, err)
		}
	}
}
