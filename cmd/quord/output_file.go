package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/quorddb/quord/internal/base/durable"
)

// isOutput reports whether a path means the standard output, as - and /dev/stdout do.
func (a *app) isOutput(path string) bool {
	out, isFile := a.out.(*os.File)
	if path == "-" || !isFile {
		return path == "-"
	}
	named, _ := os.Stat(path)
	open, _ := out.Stat()
	return os.SameFile(named, open) // false if either is nil
}

// writeFile creates a file, or replaces it once write has succeeded. Two commands that write the same file have different drafts. A link is
// followed, and stays. A pipe or a character device gets the bytes directly.
func writeFile(path string, write func(io.Writer) error) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if target, err := os.Readlink(path); err == nil {
			return fmt.Errorf("%s is a link to %s, which does not exist", path, target)
		}
	case err != nil:
		return err
	case info.Mode().IsRegular():
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return err
		}
	case info.Mode()&(fs.ModeNamedPipe|fs.ModeCharDevice) != 0:
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(write(f), f.Close())
	default:
		return fmt.Errorf("cannot write to %s: want a file, a pipe, or - for standard output", path)
	}
	return durable.Replace(path, fmt.Sprint(".part", rand.Uint32()), write)
}
