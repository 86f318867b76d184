package standalone

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/cli/redisconf"
	"github.com/quorddb/quord/internal/cli/redisfile"
)

// redisDir is the directory of a Redis server, with the names of its files.
type redisDir struct {
	path string
	redisconf.Files
}

func (r redisDir) manifest() string { return filepath.Join(r.AOFDir, r.AOF+".manifest") }

// loaded returns the path of the file that Redis would load, or "" if the directory has no data. It returns an error where Redis would
// start empty or outdated beside its data, as with appendonly and only an RDB file.
func (r redisDir) loaded() (string, error) {
	if err := r.checkReadable(); err != nil {
		return "", err
	}
	names := []string{r.RDB}
	if r.AppendOnly {
		names = []string{r.manifest(), r.AOF} // the latter is that of Redis 6
	}
	for _, name := range names {
		path := filepath.Join(r.path, name)
		found, err := exists(path)
		if err != nil {
			return "", err
		}
		if !found {
			continue
		}
		if err := r.checkContent(path); err != nil {
			return "", err
		}
		return path, r.checkChoice(name)
	}
	return "", r.leftOut(r.fullFiles(), names[0])
}

// checkReadable returns an error if the directory of the append-only files cannot be read. dataFiles would overlook them.
func (r redisDir) checkReadable() error {
	_, err := exists(filepath.Join(r.path, r.manifest()))
	return err
}

// checkChoice refuses a file that is probably not the one with the data: an empty one beside a full one, or an RDB file that is older than
// a part of an append-only file. Commands have no time, so that of their file counts. Redis saves the RDB file last when it stops.
func (r redisDir) checkChoice(chosen string) error {
	if !r.hasData(chosen) {
		return r.leftOut(r.fullFiles(), chosen+", which has no keys")
	}
	saved, _ := origin(r.at(chosen))
	newer := slices.DeleteFunc(r.unusedAOF(), func(name string) bool {
		at, _ := origin(r.at(name))
		return (saved == 0 || at <= saved) && (!r.hasCommands(name) || r.modified(name) <= r.modified(chosen))
	})
	return r.leftOut(newer, chosen+", which is older")
}

// modified returns the time of a file in nanoseconds since 1970, or 0 if the file is gone.
func (r redisDir) modified(name string) int64 {
	info, err := os.Stat(r.at(name))
	if err != nil {
		return 0
	}
	return info.ModTime().UnixNano()
}

// hasCommands reports whether a name is that of a file to which Redis appends commands.
func (r redisDir) hasCommands(name string) bool { return name == r.AOF || filepath.Ext(name) == ".aof" }

// unusedAOF returns the parts of append-only files that have data, unless the settings load such a file.
func (r redisDir) unusedAOF() []string {
	return slices.DeleteFunc(r.dataFiles(), func(name string) bool {
		return r.AppendOnly || !r.hasCommands(name) && filepath.Dir(name) == "." || !r.hasData(name)
	})
}

// showsData is like hasData, but is also false for a file that is known to be none of Redis.
func (r redisDir) showsData(name string) bool {
	err := r.checkContent(r.at(name))
	return (err == nil || errors.Is(err, fs.ErrPermission)) && r.hasData(name)
}

// hasData is false only for a file that is known to have no keys and no commands.
func (r redisDir) hasData(name string) bool { return !redisfile.IsEmpty(filepath.Join(r.path, name)) }

// fullFiles returns those of dataFiles that may have keys or commands.
func (r redisDir) fullFiles() []string {
	return slices.DeleteFunc(r.dataFiles(), func(name string) bool { return !r.hasData(name) })
}

// leftOut returns the error for files that an import would leave out, or nil if there are none.
func (r redisDir) leftOut(files []string, chosen string) error {
	if len(files) == 0 {
		return nil
	}
	return fmt.Errorf("%s has data of Redis (%s), but with these settings Redis would load only %s\n"+
		"to import the data, set appendonly for one start: yes for an append-only file, no for an RDB file. dbfilename, appendfilename and "+
		"appenddirname give other names. To start without the data, move it away", r.path, strings.Join(files, ", "), chosen)
}

// checkContent refuses a file that is none of Redis. An import would take an empty one for JSON Lines without keys.
func (r redisDir) checkContent(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() == 0 && r.AppendOnly && info.Name() == r.AOF {
		return nil // Redis 6 before its first write
	}
	content, err := redisfile.Uncompressed(f)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if !redisfile.Recognizes(content) {
		return fmt.Errorf("%s is empty, damaged or no file of Redis: replace it, or move it away", path)
	}
	return nil
}

// unfinishedFile matches the files that Redis leaves if it is killed during a save, a rewrite or the copy of a master. It never loads them.
var unfinishedFile = regexp.MustCompile(`^temp-(\d+(\.\d+)?\.rdb|rewriteaof-(bg-)?\d+\.aof)$`)

// dataFiles returns the names of the files that have data of Redis, by the settings or by their usual endings.
func (r redisDir) dataFiles() []string {
	names := []string{r.RDB, r.AOF, r.manifest()}
	for _, pattern := range []string{"*.rdb", "*.aof", "*/*.incr.aof", "*/*.base.rdb", "*/*.base.aof"} {
		matches, _ := fs.Glob(os.DirFS(r.path), pattern) // the patterns are valid
		names = append(names, slices.DeleteFunc(matches, unfinishedFile.MatchString)...)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		info, err := os.Stat(filepath.Join(r.path, name))
		return err != nil || info.IsDir() || info.Size() == 0
	})
}
