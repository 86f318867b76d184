package standalone

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/durable"
	"github.com/quorddb/quord/internal/cli/lineage"
	"github.com/quorddb/quord/internal/cli/redisconf"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
)

// servedSuffix is added to the names of the last save when `quord serve` takes over.
const servedSuffix = ".before-serve"

// DirForServe returns the directory of the node for `quord serve`. That is the one which redis-server has made below cfg.Dir, if there is
// one. It refuses an incomplete import, an outdated node, and a new cluster beside the data of Redis.
func DirForServe(cfg config.Serve, log *slog.Logger) (string, error) {
	importing := func(dir string) bool {
		is, _ := exists(filepath.Join(dir, importingFile)) // the node reports a directory that cannot be read
		return is
	}
	path := cfg.Dir
	if below := filepath.Join(path, nodeDir); !node.Exists(path) && (node.Exists(below) || importing(below)) {
		path = below
	}
	switch {
	case importing(path):
		return "", fmt.Errorf("the import into %s has not finished: `quord redis-server` repeats it", path)
	case !node.Exists(path):
		return path, newDir(path, redisconf.DefaultFiles).checkNewNode(cfg, log)
	}
	if d := dirOfServe(path); d != nil {
		return path, d.reviewForServe(log)
	}
	return path, nil
}

// checkNewNode refuses a node that may create an empty cluster beside the data that Redis would load. It warns of all other files of Redis.
func (d *Dir) checkNewNode(cfg config.Serve, log *slog.Logger) error {
	r, creates, orJoin := d.redis, len(cfg.Join) == 0, ""
	if cfg.Init && !creates { // a node that is not in the list only joins
		bound, _ := net.ResolveTCPAddr("tcp", cfg.PeerAddr) // the node reports an error
		own := []string{cfg.PeerAddr, cfg.Advertised(cfg.PeerAddr), cfg.Advertised(bound.String())}
		creates = slices.ContainsFunc(cfg.Join, func(addr string) bool { return slices.Contains(own, addr) })
		orJoin = ". To only join a running cluster, start once without --init"
	}
	var full []string
	for _, name := range []string{r.manifest(), r.AOF, r.RDB} {
		if creates && r.showsData(name) {
			full = append(full, r.at(r.wholeOf(name)))
		}
	}
	if len(full) > 0 {
		return fmt.Errorf("`quord serve` may create an empty cluster beside the data of Redis: move %s away, start again, and copy the keys "+
			"with `quord import FILE`. `quord redis-server` loads them by itself%s", strings.Join(full, " and "), orJoin)
	}
	d.warnOfUnloaded(r.dataFiles(), notLoaded, log)
	return nil
}

// dirOfServe returns the node in path with the files of Redis beside it, or nil if it is no node of redis-server. It takes no lock.
func dirOfServe(path string) *Dir {
	files, err := readNames(filepath.Join(path, leftFile))
	if err != nil {
		files, err = readNames(filepath.Join(path, namesFile))
	}
	if saved, _ := exists(filepath.Join(path, savedFile)); err != nil && saved { // the node reports a directory that cannot be read
		files, err = redisconf.DefaultFiles, nil
	}
	if err != nil {
		return nil
	}
	d := newDir(filepath.Join(path, ".."), files)
	d.Path = path
	return d
}

// reviewForServe is review for `quord serve`, which imports nothing. It refuses only a node that Redis has taken over from.
func (d *Dir) reviewForServe(log *slog.Logger) error {
	verdict, err := d.decide()
	v, left := d.atStart, filepath.Join(d.Path, leftFile)
	switch {
	case err != nil, verdict == lineage.Serve: // the node reports a directory that cannot be read
	case v.Left:
		return fmt.Errorf("the node has saved its data for Redis, which has written %s since: move %s away to import the newer data "+
			"with `quord redis-server`, or move %s away to go on without it", d.redis.wholeOf(d.lineage.Conflict(v)), d.Path, left)
	default:
		d.warnOfUnloaded(v.Loaded, notLoaded, log)
	}
	if v.Left {
		return os.Remove(left)
	}
	return nil
}

// RenameLastSave renames the files of the latest save of the node in path, which `quord serve` has opened. That writes no such files, so
// a script would copy the same old ones for ever.
func RenameLastSave(path string, log *slog.Logger) {
	d := dirOfServe(path)
	if d == nil {
		return
	}
	r := d.redis
	var names []string
	if d.markIn(r.RDB, savedFile) != "" {
		names = append(names, r.RDB)
	}
	if string(r.beginning(r.manifest())) == r.ownManifest() && d.markIn(r.base(), savedFile) != "" { // otherwise Redis has added parts
		names = append(names, r.manifest(), r.base())
	}
	suffix := r.freeSuffix(servedSuffix, names)
	for _, name := range names {
		if err := errors.Join(os.Rename(r.at(name), r.at(name+suffix)), durable.Sync(filepath.Dir(r.at(name)))); err != nil {
			log.Warn("`quord serve` does not renew this file, and cannot rename it: move it away, and use `quord backup`", "error", err)
			continue
		}
		log.Warn("`quord serve` writes no files of Redis, so the last save is renamed: use `quord backup` or `redis-cli --rdb` from now on",
			"file", r.at(name+suffix))
	}
}
