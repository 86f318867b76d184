package bucket

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/durable"
)

// Dir is a directory as a Bucket. Only the owner may read its files.
type Dir string

// Unfinished ends the name of a file that Put has not completed.
const Unfinished = ".part"

// Path implements Bucket.
func (d Dir) Path(name string) string { return filepath.Join(string(d), filepath.FromSlash(name)) }

// Put implements Bucket.
func (d Dir) Put(_ context.Context, name string, data []byte) error {
	file := d.Path(name)
	if err := makeDir(filepath.Dir(file)); err != nil {
		return err
	}
	return durable.Replace(file, Unfinished, durable.Bytes(data))
}

// makeDir is like os.MkdirAll, and makes the new directories durable.
func makeDir(dir string) error {
	_, err := os.Stat(dir)
	parent := filepath.Dir(dir)
	if !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return err
	}
	if err := makeDir(parent); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return durable.Sync(parent)
}

// Get implements Bucket.
func (d Dir) Get(ctx context.Context, name string, limit int64) ([]byte, error) {
	f, err := os.Open(d.Path(name))
	if errors.Is(err, fs.ErrNotExist) { // the directory may be a mount of remote storage, so only a listing proves that
		folder, file := path.Split(name)
		names, unlisted := d.List(ctx, folder)
		if errors.Is(unlisted, fs.ErrNotExist) || unlisted == nil && !slices.Contains(names, file) {
			return nil, ErrAbsent
		}
		f, err = os.Open(d.Path(name)) // it may have appeared meanwhile
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return readAtMost(f, info.Size(), limit)
}

// List implements Bucket.
func (d Dir) List(_ context.Context, folder string) (names []string, err error) {
	entries, err := os.ReadDir(d.Path(folder))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

// ListAfter implements Bucket.
func (d Dir) ListAfter(_ context.Context, folder, after string) (names []string, err error) {
	err = fs.WalkDir(os.DirFS(d.Path(folder)), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist): // a folder disappears with its last file
			return nil
		case err != nil || name == ".":
			return err
		case e.IsDir() && name+"/" < after && !strings.HasPrefix(after, name+"/"):
			return fs.SkipDir
		case !e.IsDir() && name > after:
			names = append(names, name)
		}
		return nil
	})
	return names, err
}

// Delete implements Bucket.
func (d Dir) Delete(_ context.Context, name string) error {
	if err := os.Remove(d.Path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if folder := path.Dir(name); folder != "." {
		_ = os.Remove(d.Path(folder)) // fails while it has other files
	}
	return nil
}
