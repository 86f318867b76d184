package standalone

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/quorddb/quord/internal/cli/redisconf"
)

// Another service that shares the volume keeps its files.
func TestOnlyTheServersFilesAreTakenOver(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	t.Chdir(t.TempDir())
	const ours, foreign = "data/r/dump.rdb data/r/log/a.aof.manifest data/r/quord-node/store/x ", "data/pg/x data/r/notes etc/passwd"
	writeFiles(t, ours+foreign)
	if err := os.Symlink("../etc", "data/link"); err != nil {
		t.Fatal(err)
	}
	s := &redisconf.Settings{Files: redisconf.Files{RDB: "dump.rdb", AOF: "a.aof", AOFDir: "log"}, LogFile: "data/link/passwd"}
	s.Node.Dir = "data/r"
	takeOver("data", s, 999, 999)
	for names, want := range map[string]uint32{ours + "data data/r": 999, foreign + " data/pg etc": 0} {
		for name := range strings.FieldsSeq(names) {
			var info syscall.Stat_t
			if err := syscall.Stat(name, &info); err != nil || info.Uid != want {
				t.Errorf("%s belongs to %d, want %d: %v", name, info.Uid, want, err)
			}
		}
	}
}

// A service whose volume is at another path starts empty, and loses its writes with the container.
func TestDataOnNoVolumeIsNoticed(t *testing.T) {
	const root = "1 0 0:1 / / rw - overlay overlay rw\n"
	anonymous := "2 1 8:1 /var/lib/docker/volumes/" + strings.Repeat("a", 64) + "/_data /data rw\n"
	for mounts, want := range map[string]string{
		"":        "mount one there",
		anonymous: "mount one there",
		anonymous + "3 1 8:1 /srv/harbor /var/lib/redis rw\n":  "the volume at /var/lib/redis is not used",
		"2 1 8:1 /var/lib/docker/volumes/app/_data /data rw\n": "",
	} {
		if got := volumeWarning("/data", root+mounts); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: got %q, want %q", mounts, got, want)
		}
	}
}
