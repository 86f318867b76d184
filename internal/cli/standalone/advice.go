package standalone

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
)

// notLoaded is the warning for a file that a user may have expected the start to load.
const notLoaded = "this file of Redis is not loaded: if you want its keys, `quord import --replace FILE` adds them"

// warnOfUnloaded logs a message for each of some files, and returns the names that it has used. The parts of an append-only file count as one.
// The steps to load a file instead are only for a node of redis-server, which has the lock.
func (d *Dir) warnOfUnloaded(names []string, message string, log *slog.Logger) (told []string) {
	r, loadable := d.redis, d.redis.loadable()
	for _, name := range names {
		whole := r.wholeOf(name)
		if slices.Contains(told, whole) {
			continue
		}
		told = append(told, whole)
		facts := []any{"file", r.at(whole)}
		if d.lock != nil && slices.Contains(loadable, name) {
			facts = append(facts, "to_load_it_instead", d.stepsToLoad(whole, true))
		}
		log.Warn(message, facts...)
	}
	return told
}

// tellOfFiles logs a line for each file that a user may have expected the start to load.
func (d *Dir) tellOfFiles(log *slog.Logger) {
	told := d.warnOfUnloaded(append(d.lineage.Foreign(d.atStart), d.fetchedEarlier()...), notLoaded, log)
	if !d.hasLaterWrites() {
		return
	}
	r := d.redis
	say, name := log.Info, r.wholeOf(d.atStart.Loaded[0])
	if d.lineage.KeepOwn {
		say = log.Warn
	}
	if !slices.Contains(told, name) {
		say("the node serves its own data, which may have later writes than this file", "file", r.at(name), "to_load_it_instead", d.stepsToLoad(name, true))
	}
}

// wholeOf returns the directory for a part of the append-only file, and any other name as it is.
func (r redisDir) wholeOf(name string) string {
	if strings.HasPrefix(name, filepath.Join(r.AOFDir, r.AOF)) {
		return r.AOFDir
	}
	return name
}

// stepsToLoad returns the steps after which a new node imports the RDB file, or one of the two forms of an append-only file. running is set
// if the server has to be stopped first. Its stop may save.
func (d *Dir) stepsToLoad(name string, running bool) string {
	r := d.redis
	// Redis prefers the directory to the single append-only file, and either may be newer than the RDB file.
	rivals := map[string][]string{r.RDB: {r.AOFDir, r.AOF}, r.AOF: {r.AOFDir}}[name]
	move := "move " + d.Path
	for _, rival := range rivals {
		if found, _ := exists(r.at(rival)); found || running && r.AppendOnly && rival == r.AOFDir { // the next start reports an error
			move += " and any " + r.at(rival)
		}
	}
	start := "start again"
	if wanted := name != r.RDB; wanted != r.AppendOnly {
		start = "start once with --appendonly " + map[bool]string{true: "yes", false: "no"}[wanted]
	}
	if running {
		return fmt.Sprintf("copy %s to another directory, stop the server, %s away, put the copy back, and %s", r.at(name), move, start)
	}
	return fmt.Sprintf("%s away, and %s", move, start)
}
