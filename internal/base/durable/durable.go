// Package durable writes files that survive a power failure.
//
// A file is replaced by a draft beside it. After a crash, the file has its old content or all of the new one, and the draft may be left.
// Only the owner may read the new file.
//
// Any goroutine may call it, but not with the same draft at once.
package durable

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Draft ends the name of the draft of WriteFile.
const Draft = ".new"

// WriteFile creates or replaces a file.
func WriteFile(path string, data []byte) error { return Replace(path, Draft, Bytes(data)) }

// Bytes returns a function for Replace that writes data.
func Bytes(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}

// Replace creates or replaces a file once write has succeeded. The name of the draft is path with a suffix. No draft is left after an error.
func Replace(path, suffix string, write func(io.Writer) error) error {
	draft := path + suffix
	_ = os.Remove(draft) // a crash may have left it
	f, err := os.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(draft, path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(draft))
	}
	return Sync(filepath.Dir(path))
}

// Sync makes the content of a file durable, or the names in a directory. It skips a directory that nothing can sync: one that the user may
// write but not read, or one on a file system without that operation.
func Sync(path string) error {
	f, err := os.Open(path)
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		if info, _ := os.Stat(path); info != nil && info.IsDir() {
			return nil
		}
	}
	return err
}
