package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

const (
	// redisUser is the user and the group of the official image of Redis.
	redisUser = 999
	// busyboxDir has a directory for each processor, which `make busybox` fills.
	busyboxDir     = "bin/tools/busybox"
	redisImageDir  = "deploy/redis-image"
	redisImageName = "-redis"
)

// redisImage behaves like the official image of Redis. It begins as root, and its entry point changes the user.
var redisImage = variant{suffix: redisImageName, config: redisImageConfig, files: redisImageFiles, licences: "Apache-2.0 AND GPL-2.0-only AND LGPL-2.1-or-later"}

func redisImageConfig() v1.Config {
	return v1.Config{
		User:         "0:0",
		Env:          []string{"PATH=/usr/local/bin:/bin", "QUORD_DIR=/data", "QUORD_ADDR=0.0.0.0:6379", "QUORD_PROTECTED_MODE=no"},
		ExposedPorts: map[string]struct{}{"6379/tcp": {}},
		Volumes:      map[string]struct{}{"/data": {}},
		WorkingDir:   "/data",
		Entrypoint:   []string{"/usr/local/bin/docker-entrypoint.sh"},
		Cmd:          []string{"redis-server"},
	}
}

// hasShells reports whether the image can be built for all binaries. If not, it says how to get the shell.
func hasShells(binaries []binary) bool {
	for _, b := range binaries {
		if _, err := os.Stat(filepath.Join(busyboxDir, b.arch, "source")); errors.Is(err, fs.ErrNotExist) {
			fmt.Printf("dist: the image VERSION%s is left out, because it needs BusyBox and its source for %s: `make busybox` gets it, on Debian\n", redisImageName, b.arch)
			return false
		}
	}
	return true
}

// writeShellSource writes the archive with the sources of the shell, as its licence demands. The processors mostly share them.
func (r *release) writeShellSource(binaries []binary) error {
	var all []file
	for _, b := range binaries {
		files, err := readTree(filepath.Join(busyboxDir, b.arch, "source"), "busybox-source")
		if err != nil {
			return err
		}
		all = append(all, files...)
	}
	slices.SortFunc(all, func(a, b file) int { return strings.Compare(a.name, b.name) })
	all = slices.CompactFunc(all, func(a, b file) bool { return a.name == b.name })
	return r.writeTar(fmt.Sprintf("quord_%s.busybox-source.tar", r.number()), all)
}

// buildTrial builds only this image, for the processor of this machine.
func (r *release) buildTrial() error {
	r.completions = []file{} // an image has none
	b, err := r.compile("linux/" + runtime.GOARCH)
	if err != nil {
		return err
	}
	return errors.Join(r.writeImages(redisImage, []binary{b}), r.writeChecksums())
}

// redisImageFiles returns the volume, which any user may write, the shell with its tools, and the entry point.
func redisImageFiles(arch string) ([]file, error) {
	var errs []error
	read := func(path ...string) []byte {
		content, err := os.ReadFile(filepath.Join(path...))
		errs = append(errs, err)
		return content
	}
	files := []file{
		{name: "data/", mode: 0o777, owner: redisUser},
		{name: "bin/", mode: 0o755},
		{name: "bin/busybox", mode: 0o755, content: read(busyboxDir, arch, "busybox")},
		{name: "usr/bin", mode: 0o777, link: "../bin"},
		{name: "LICENSE.busybox", content: read(busyboxDir, arch, "LICENSE")},
		{name: "etc/passwd", content: read(redisImageDir, "passwd")},
		{name: "etc/group", content: read(redisImageDir, "group")},
		{name: "usr/local/bin/docker-entrypoint.sh", mode: 0o755, content: read(redisImageDir, "docker-entrypoint.sh")},
	}
	for tool := range strings.FieldsSeq(string(read(redisImageDir, "tools"))) {
		files = append(files, file{name: "bin/" + tool, mode: 0o777, link: "busybox"})
	}
	return files, errors.Join(errs...)
}
