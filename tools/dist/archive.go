package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// file is an entry of an archive.
type file struct {
	name    string // a directory's ends with a slash
	mode    int64  // 0 means 0o644
	owner   int    // also the group
	content []byte
	link    string // the target of a symbolic link
}

// readTree returns the files below a directory in the order of their names, which begin with prefix.
func readTree(dir, prefix string) (files []file, err error) {
	tree := os.DirFS(dir)
	err = fs.WalkDir(tree, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		f := file{name: path.Join(prefix, name)}
		if name == "quord" {
			f.mode = 0o755
		}
		f.content, err = fs.ReadFile(tree, name)
		files = append(files, f)
		return err
	})
	return files, err
}

func writeTree(dir string, files []file) error {
	for _, f := range files {
		name := filepath.Join(dir, f.name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, f.content, 0o644)); err != nil {
			return err
		}
	}
	return nil
}

// pack writes files as a tar archive.
func (r *release) pack(to io.Writer, files []file) error {
	w := tar.NewWriter(to)
	for _, f := range files {
		header := &tar.Header{
			Name: f.name, Mode: cmp.Or(f.mode, 0o644), Uid: f.owner, Gid: f.owner, Size: int64(len(f.content)), ModTime: r.time,
		}
		if f.link != "" {
			header.Typeflag, header.Linkname = tar.TypeSymlink, f.link
		}
		if err := w.WriteHeader(header); err != nil {
			return err
		}
		if _, err := w.Write(f.content); err != nil {
			return err
		}
	}
	return w.Close()
}

// writeTar adds a tar archive to the release. It is compressed if its name says so.
func (r *release) writeTar(name string, files []file) (err error) {
	var archive bytes.Buffer
	if strings.HasSuffix(name, "gz") {
		w := gzip.NewWriter(&archive)
		err = errors.Join(r.pack(w, files), w.Close())
	} else {
		err = r.pack(&archive, files)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.out, name), archive.Bytes(), 0o644)
}
