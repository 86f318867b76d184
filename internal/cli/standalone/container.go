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
	s, err := load()
	var user, group int
	if n, _ := fmt.Sscanf(os.Getenv(userVariable), "%d:%d", &user, &group); n < 2 || os.Getuid() != 0 {
		return s, err
	}
	if err == nil {
		for _, volume := range s.Volumes {
			takeOver(volume, s, user, group)
		}
	}
	if err := errors.Join(syscall.Setgroups(nil), syscall.Setgid(group), syscall.Setuid(user)); err != nil {
		return nil, fmt.Errorf("become the user %d: %w", user, err)
	}
	if errors.Is(err, fs.ErrPermission) { // a root with few capabilities cannot read the user's files
		return load()
	}
	return s, err
}

// takeOver gives the server's files within a volume to a user. It follows no link out of the volume. A file that keeps its owner, such as
// one that is mounted read-only, is reported when it is used.
func takeOver(volume string, s *redisconf.Settings, user, group int) {
	root, err := os.OpenRoot(volume)
	if err != nil {
		return
	}
	defer root.Close()
	// take changes the owner, unless all users have the wanted rights.
	take := func(name string, wanted fs.FileMode) {
		info, err := root.Lstat(name)
		if err == nil && int(info.Sys().(*syscall.Stat_t).Uid) != user && (wanted == 0 || info.Mode()&wanted != wanted) {
			_ = root.Lchown(name, user, group)
		}
	}
	const always, enter, read, change = 0, 0o001, 0o004, 0o007
	reach := func(path string, wanted, ofParent fs.FileMode) (name string, within bool) {
		name, err := filepath.Rel(volume, path)
		if path == "" || err != nil || !filepath.IsLocal(name) {
			return "", false
		}
		take(name, wanted)
		for dir := name; dir != "."; ofParent = enter {
			dir = filepath.Dir(dir)
			take(dir, ofParent)
		}
		return name, true
	}
	r := redisDir{s.Node.Dir, s.Files}
	for _, tree := range []string{r.at(nodeDir), r.at(r.AOFDir), s.Node.BackupTo} {
		if name, within := reach(tree, always, change); within && name != "." {
			_ = fs.WalkDir(root.FS(), name, func(name string, _ fs.DirEntry, _ error) error { take(name, always); return nil })
		}
	}
	for _, path := range []string{r.at(r.RDB), r.at(r.AOF), s.LogFile, s.PIDFile, s.Node.UnixSocket, s.Node.Audit} {
		reach(path, always, change)
	}
	for _, path := range []string{s.Node.TLSCert, s.Node.TLSKey} {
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
