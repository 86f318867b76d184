package standalone

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/quorddb/quord/internal/cli/redisconf"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
)

// userVariable is set by the entry point of the image, to USER:GROUP, if the process is to take over the files and become that user.
const userVariable = "_QUORD_BECOME"

// Load returns the settings as redisconf.Load does. If the entry point of the image asks for it, the process then gives up root. Only the
// settings tell which files belong to the server.
func Load(args []string, stdin string, environ []string) (*redisconf.Settings, error) {
	load := func() (*redisconf.Settings, error) {
		s, err := redisconf.Load(args, stdin, environ)
		if err == nil && s.MakeDir == s.Node.Dir {
			_ = os.MkdirAll(s.MakeDir, 0o755) // OpenDir reports a missing directory
		}
		return s, err
	}
	return loadAsUser(load, func(s *redisconf.Settings, user, group int) {
		for _, volume := range s.Volumes {
			takeOver(volume, filesOfRedis(s), user, group)
		}
	})
}

// LoadServe is like Load for the settings of `quord serve`.
func LoadServe(load func() (config.Serve, error)) (config.Serve, error) {
	return loadAsUser(load, func(cfg config.Serve, user, group int) {
		takeOver(filepath.Join(os.Getenv(redisconf.ImageVariable), "data"), filesOfServe(cfg), user, group)
	})
}

// loadAsUser loads settings. If userVariable asks for it, it then calls take and gives up root.
func loadAsUser[S any](load func() (S, error), take func(s S, user, group int)) (S, error) {
	s, err := load()
	var user, group int
	if _, unset := fmt.Sscanf(os.Getenv(userVariable), "%d:%d", &user, &group); unset != nil || os.Getuid() != 0 {
		return s, err
	}
	if err == nil {
		take(s, user, group)
	}
	if err := errors.Join(syscall.Setgroups(nil), syscall.Setgid(group), syscall.Setuid(user)); err != nil {
		return s, fmt.Errorf("become the user %d: %w", user, err)
	}
	if err != nil { // a root with few capabilities cannot read the user's files
		return load()
	}
	return s, nil
}

// serverFiles are the paths that a server uses. An empty path stands for none.
type serverFiles struct {
	trees   []string // with all that is below them
	written []string
	read    []string
}

// filesOfNode returns the files that the settings of every node may name.
func filesOfNode(cfg config.Serve) serverFiles {
	return serverFiles{
		trees: []string{cfg.BackupTo}, written: []string{cfg.UnixSocket, cfg.Audit},
		read: append([]string{cfg.TLSCert, cfg.TLSKey, cfg.TLSClientCA, cfg.TokenFile}, cfg.BackupRecipients...),
	}
}

func filesOfRedis(s *redisconf.Settings) serverFiles {
	f, r := filesOfNode(s.Node), redisDir{s.Node.Dir, s.Files}
	f.trees = append(f.trees, r.at(nodeDir), r.at(r.AOFDir))
	f.written = append(f.written, r.at(r.RDB), r.at(r.AOF), s.LogFile, s.PIDFile)
	return f
}

func filesOfServe(cfg config.Serve) serverFiles {
	f := filesOfNode(cfg)
	if below := filepath.Join(cfg.Dir, nodeDir); !node.Exists(cfg.Dir) && node.Exists(below) {
		f.trees = append(f.trees, below)
	} else {
		f.trees = append(f.trees, node.Paths(cfg.Dir)...)
	}
	return f
}

// takeOver gives the server's files within a volume to a user. It follows no link out of the volume. A file that keeps its owner, such as
// one that is mounted read-only, is reported when it is used.
func takeOver(volume string, files serverFiles, user, group int) {
	volume, _ = filepath.Abs(volume) // after an error it is empty, and cannot be opened
	root, err := os.OpenRoot(volume)
	if err != nil {
		return
	}
	defer root.Close()
	// take changes the owner, unless all users have the wanted rights.
	take := func(name string, wanted fs.FileMode) (exists bool) {
		info, err := root.Lstat(name)
		if err == nil && int(info.Sys().(*syscall.Stat_t).Uid) != user && (wanted == 0 || info.Mode()&wanted != wanted) {
			_ = root.Lchown(name, user, group) // the server reports the file if it needs it
		}
		return !errors.Is(err, fs.ErrNotExist)
	}
	const always, enter, read, change = 0, 0o001, 0o004, 0o007
	reach := func(path string, wanted, ofParent fs.FileMode) (name string, within bool) {
		absolute, unknown := filepath.Abs(path)
		name, err := filepath.Rel(volume, absolute)
		if path == "" || unknown != nil || err != nil || !filepath.IsLocal(name) {
			return "", false
		}
		take(name, wanted)
		for dir := name; dir != "."; {
			dir = filepath.Dir(dir)
			if take(dir, ofParent) { // otherwise the server has to make it in the directory above
				ofParent = enter
			}
		}
		return name, true
	}
	for _, tree := range files.trees {
		if name, within := reach(tree, always, change); within && name != "." { // other services may share the volume
			// The function returns no error, so the walk has none.
			_ = fs.WalkDir(root.FS(), name, func(name string, _ fs.DirEntry, _ error) error { take(name, always); return nil })
		}
	}
	for _, path := range files.written {
		reach(path, always, change)
	}
	for _, path := range files.read {
		reach(path, read, enter)
	}
}

// WarnOfVolume warns if the node runs in the image, and its data would end with the container.
func WarnOfVolume(s *redisconf.Settings, log *slog.Logger) {
	mounts, unknown := os.ReadFile("/proc/self/mountinfo")
	dir, missing := filepath.EvalSymlinks(s.Shown["dir"])
	if len(s.Volumes) == 0 || unknown != nil || missing != nil {
		return
	}
	if warning := volumeWarning(dir, string(mounts)); warning != "" {
		log.Warn(warning)
	}
}

var (
	// anonymousVolume matches the source of a volume that Docker, Podman or containerd has made because the image asks for one.
	anonymousVolume = regexp.MustCompile(`/volumes/[0-9a-f]{64}(/_data)?$`)
	// usualVolume matches the paths at which other images keep their data.
	usualVolume = regexp.MustCompile(`^/data$|^/(var/lib|var/db|srv|bitnami)/(redis|valkey)[^.]*$`)
)

// volumeWarning returns the warning for a directory, or "". mounts is the content of /proc/self/mountinfo.
func volumeWarning(dir, mounts string) string {
	holder, lasts, advice := "", false, "mount one there"
	for line := range strings.Lines(mounts) {
		fields := strings.Fields(line)
		if len(fields) < 5 {
			continue
		}
		at := strings.ReplaceAll(fields[4], `\040`, " ")
		named := at != "/" && !anonymousVolume.MatchString(fields[3])
		switch {
		case contains(at, filepath.Join(dir, nodeDir)) && len(at) >= len(holder):
			holder, lasts = at, named
		case named && usualVolume.MatchString(at):
			advice = fmt.Sprintf("the volume at %s is not used, so mount it at %s instead", at, dir)
		}
	}
	if lasts {
		return ""
	}
	return fmt.Sprintf("the data in %s lies on no named volume, and is lost with this container: %s", dir, advice)
}
