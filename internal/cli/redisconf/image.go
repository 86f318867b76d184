package redisconf

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/node"
)

// ImageVariable is set by the entry point of the image, to its root directory. Elsewhere the variables of images mean nothing, because
// redis-server itself reads none.
const ImageVariable = "_QUORD_IMAGE"

// NodeDir is the name of the node's directory below that of Redis.
const NodeDir = "quord-node"

// image reads the settings that the images of Valkey, Redis Stack and Bitnami take from variables and from files at fixed paths.
type image struct {
	*loader
	root    string
	environ []string
	args    []string
	err     error // the first one
}

// readInImage is like read, and adds the settings of the images. Of these, only VALKEY_EXTRA_FLAGS overrides the arguments.
func (l *loader) readInImage(args []string, stdin string, environ []string) error {
	plain := l.reader
	if err := plain.read(args, stdin); err != nil {
		return err
	}
	im := &image{loader: l, root: variable(environ, ImageVariable), environ: environ, args: args}
	l.ofImage = true
	if server := im.bitnamiServer(); server != "" {
		im.readBitnami(server)
	} else {
		im.warnOfBitnami()
		im.noteIgnoredPassword()
		im.readStack()
	}
	im.readArguments("REDIS_ARGS")
	im.readArguments("REDIS_EXTRA_FLAGS")
	l.ofImage = false
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") && !filepath.IsAbs(args[0]) { // a dir of the image does not move this file
		args = append([]string{filepath.Join(cmp.Or(variable(environ, "QUORD_DIR"), "."), args[0])}, args[1:]...)
	}
	im.note(l.read(args, stdin))
	l.ofImage = true
	im.readArguments("VALKEY_EXTRA_FLAGS")

	if l.dir != plain.dir && isInUse(plain.dir, l.dir) {
		im.stay(plain.dir, l.dir)
	}
	return im.err
}

// isInUse reports whether the data lies in dir, although the settings of an image name another one. An earlier version of Quord, or the
// replaced image, may have ignored these settings.
func isInUse(dir, named string) bool {
	return node.Exists(filepath.Join(dir, NodeDir)) || hasData(dir) && !hasData(named)
}

// stay chooses dir instead of the named one.
func (im *image) stay(dir, named string) {
	im.Warnings = append(im.Warnings, fmt.Sprintf("the data stays in %s, although the settings of the image name %s: "+
		"stop the server, and move the files there", dir, named))
	im.dir, im.ImageDir = dir, named
}

// hasData reports whether a directory has a node, or files of Redis with the usual names.
func hasData(dir string) bool {
	return slices.ContainsFunc([]string{NodeDir, "dump.rdb", "appendonly.aof", "appendonlydir"}, func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	})
}

func (im *image) note(err error) { im.err = cmp.Or(im.err, err) }

// has reports whether a path of the image exists.
func (im *image) has(path string) bool {
	_, err := os.Stat(filepath.Join(im.root, path))
	return !os.IsNotExist(err)
}

// value returns the value of a variable. As at Bitnami, NAME_FILE may name a file with it.
func (im *image) value(name string) string {
	path := variable(im.environ, name+"_FILE")
	if path == "" {
		return variable(im.environ, name)
	}
	text, err := readFile(path)
	if err != nil {
		im.note(fmt.Errorf("%s_FILE: %w", name, err))
	}
	return strings.TrimRight(text, "\n")
}

// readArguments reads a variable with arguments, unless a shell has put them into the command line already. The images split it at
// spaces, and give quotes no meaning.
func (im *image) readArguments(name string) {
	words := strings.Fields(im.value(name))
	if len(words) == 0 || strings.Contains(" "+strings.Join(im.args, " ")+" ", " "+strings.Join(words, " ")+" ") {
		return
	}
	if filepath.Ext(words[0]) == ".conf" {
		im.note(im.include(words[0]))
		words = words[1:]
	}
	im.note(im.readOptions(words, name))
	im.Files.Valkey = im.Files.Valkey || name == "VALKEY_EXTRA_FLAGS"
}

// readStack reads the settings of Redis Stack, but for REDIS_ARGS.
func (im *image) readStack() {
	const file = "/redis-stack.conf"
	if im.has(file) && !slices.Contains(im.args, file) {
		dir := im.dir
		im.note(im.include(filepath.Join(im.root, file)))
		im.dir = dir // that image overrides these three
		im.note(im.readLines("protected-mode no\ndaemonize no", file))
	}
	// Compose files also use this name for a path of the host.
	if dir := variable(im.environ, "REDIS_DATA_DIR"); filepath.IsAbs(dir) && im.has(dir) {
		im.dir, im.hasDir = filepath.Join(im.root, dir), true
		im.Volumes = append(im.Volumes, im.dir)
	}
	for _, name := range []string{"REDISEARCH_ARGS", "REDISJSON_ARGS", "REDISBLOOM_ARGS", "REDISTIMESERIES_ARGS", "REDISGRAPH_ARGS"} {
		if variable(im.environ, name) != "" {
			im.Warnings = append(im.Warnings, name+" has no effect, because Quord loads no modules")
		}
	}
}
