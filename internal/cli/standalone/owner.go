package standalone

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// WithOwner adds advice to an error about permissions in a data directory, if another user owns the place. A new volume often belongs to
// root, and the images of Redis and Quord run as different users.
func WithOwner(err error, dir string) error {
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	path := dir
	if refused := (*fs.PathError)(nil); errors.As(err, &refused) {
		path = refused.Path
	} else if errors.As(err, new(*os.SyscallError)) { // such as a port below 1024
		return err
	}
	if !contains(dir, path) && !contains(path, dir) { // such as a certificate
		return err
	}
	// If the file is missing or hidden, the nearest directory above it has refused.
	var s syscall.Stat_t
	for syscall.Stat(path, &s) != nil {
		if path == filepath.Dir(path) {
			return err
		}
		path = filepath.Dir(path)
	}
	if int(s.Uid) == os.Getuid() {
		return err
	}
	return fmt.Errorf("%w\n%s belongs to the user %d, and this process to %d: run it as the owner, or change the owner. "+
		"For a volume of Docker, run this once: docker run --rm -v VOLUME:/data busybox chown -R %[4]d:%[5]d /data",
		err, path, s.Uid, os.Getuid(), os.Getgid())
}

// contains reports whether a path is a directory itself, or lies below it.
func contains(dir, path string) bool {
	dir, _ = filepath.Abs(dir) // without a working directory, both are empty
	path, _ = filepath.Abs(path)
	return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/")
}
