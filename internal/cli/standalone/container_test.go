package standalone

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/quorddb/quord/internal/cli/redisconf"
	"github.com/quorddb/quord/internal/node/config"
)

// Another service that shares the volume keeps its files.
func TestOnlyTheServersFilesAreTakenOver(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	redis := func(backupTo string) func() serverFiles {
		s := &redisconf.Settings{Files: redisconf.Files{RDB: "dump.rdb", AOF: "a.aof", AOFDir: "log"}, LogFile: "data/link/passwd", PIDFile: "data/tmp/pid"}
		s.Node.Dir, s.Node.BackupTo = "data/r", backupTo
		return func() serverFiles { return filesOfRedis(s) }
	}
	serve := func(dir string) func() serverFiles {
		return func() serverFiles { return filesOfServe(config.Serve{Dir: dir, TLSKey: "data/tls.key"}) }
	}
	for name, c := range map[string]struct {
		files      func() serverFiles
		ours, dirs string
		mode       fs.FileMode // of the volume
	}{
		"redis-server":             {redis(""), "data/r/dump.rdb data/r/log/a.aof.manifest data/r/quord-node/store/x", "data/r", 0o700},
		"backups in the volume":    {redis("data"), "data/r/dump.rdb", "data/r", 0o755},
		"serve":                    {serve("data"), "data/node.key data/join-token data/audit.head data/store/journal/x data/tls.key", "data/store", 0o755},
		"serve after redis-server": {serve("data"), "data/quord-node/node.key data/quord-node/saved", "data/quord-node", 0o755},
		"serve in a new directory": {serve("data/new/node"), "", "", 0o755},
	} {
		t.Chdir(t.TempDir())
		const foreign = " data/pg/x data/r/notes data/notes data/tmp/x etc/passwd"
		writeFiles(t, c.ours+foreign)
		if err := errors.Join(os.Symlink("../etc", "data/link"), os.Chmod("data", c.mode), os.Chmod("data/tmp", 0o777)); err != nil {
			t.Fatal(err)
		}
		takeOver("data", c.files(), 999, 999)
		for paths, want := range map[string]uint32{c.ours + " data " + c.dirs: 999, foreign + " data/pg data/tmp etc": 0} {
			for path := range strings.FieldsSeq(paths) {
				var info syscall.Stat_t
				if err := syscall.Stat(path, &info); err != nil || info.Uid != want {
					t.Errorf("%s: %s belongs to %d, want %d: %v", name, path, info.Uid, want, err)
				}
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
