package standalone

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/quorddb/quord/internal/base/durable"
	"github.com/quorddb/quord/internal/cli/lineage"
	"github.com/quorddb/quord/internal/cli/rdbsave"
	"github.com/quorddb/quord/internal/front/operator"
)

const (
	savedFile     = "saved"
	leftFile      = "left"
	draftFile     = "quord-saving"
	manifestDraft = "quord-saving-manifest"
	// keptSuffix is added to the name of a file that Quord has not written.
	keptSuffix = ".before-quord"
	// markFormat is that of the mark of a save: its Unix time, and a random text.
	markFormat = "%d-%s"
	// beginningBytes hold the auxiliary fields with which an RDB file begins.
	beginningBytes = 1 << 10
)

// plan lists the changes of a save to the files of Redis.
type plan struct {
	lineage.Save
	appendOnly bool // it also writes the append-only file
	leavesAOF  bool // another program has written that
}

// planSave returns the plan for a save of the present files, or the reason against one. Redis with appendonly ignores the RDB file, so the
// save also becomes the base of an append-only file.
func (d *Dir) planSave(job operator.Job) (p plan, _ error) {
	r, v, files := d.redis, d.look(), d.redis.loadable()
	overlaid := d.noticeOverlay()
	d.lineage.KeepOwn = d.lineage.KeepOwn || overlaid // the marks are those of the copy
	aof := slices.DeleteFunc(slices.Clone(files), func(name string) bool { return name == r.RDB })
	foreign := d.lineage.Foreign(v)
	p.leavesAOF = !r.AppendOnly && slices.ContainsFunc(aof, func(name string) bool { return slices.Contains(foreign, name) })
	p.appendOnly = !p.leavesAOF && (r.AppendOnly || job.Rewrite || len(aof) > 0)
	if p.leavesAOF && job.Rewrite {
		return p, errors.New("append-only files have changed since the first start, and may belong to another server: move them away")
	}
	p.Save = d.lineage.Plan(v, d.atStart, slices.DeleteFunc(files, func(name string) bool {
		return p.leavesAOF && name != r.RDB || name == r.manifest() && d.isOwn(name) && !d.lineage.KeepOwn
	}))
	if slices.Contains(p.Keep, r.manifest()) && d.isOwn(r.base()) && !slices.Contains(p.Keep, r.base()) { // the increments of Redis need it
		p.Keep = append(p.Keep, r.base())
	}
	if !job.Unasked {
		return p, nil
	}
	if overlaid {
		return p, fmt.Errorf("a copy was put over %s: to restore it, stop the server, move that directory away, and put the copy back again", d.Path)
	}
	const advice = "SAVE renames the files of Redis, and writes new ones"
	if len(p.Changed) > 0 {
		return p, fmt.Errorf("another program has written %s: %s", strings.Join(p.Changed, ", "), advice)
	}
	for _, name := range aof {
		if d.isOwn(name) {
			continue
		}
		if err := checkClosed(r.at(name)); err != nil {
			return p, fmt.Errorf("%w: if it has stopped, %s", err, advice)
		}
	}
	return p, nil
}

// publish gives the draft of a save its names.
func (d *Dir) publish(w draftWriter, mark string, job operator.Job, log *slog.Logger) error {
	r, drafts := d.redis, map[string]string{d.redis.RDB: draftFile}
	p, err := d.planSave(job)
	if err == nil && p.appendOnly {
		drafts[r.base()], drafts[r.manifest()] = filepath.Join(r.AOFDir, draftFile), filepath.Join(r.AOFDir, manifestDraft)
		err = w.draftAOF(drafts[r.base()], drafts[r.manifest()])
	}
	if err == nil {
		err = d.record(savedFile, strings.Join([]string{mark, d.markIn(r.RDB, savedFile), d.markIn(r.base(), savedFile)}, "\n"))
	}
	if err != nil {
		return err
	}
	return d.writes.suspend(func() error {
		latest, err := d.planSave(job) // the steps above take time
		switch {
		case err != nil:
			return err
		case latest.appendOnly != p.appendOnly:
			return errors.New("append-only files have changed during the save")
		case latest.leavesAOF:
			log.Warn("append-only files have changed since the first start; they may belong to another server, and stay as they are")
		}
		if err := d.replace(latest.Keep, drafts, log); err != nil {
			return err
		}
		d.lineage.Wrote(d.look(), slices.Collect(maps.Keys(drafts)))
		d.atStart = lineage.View{}
		if d.noticeOverlay() {
			return d.record(savedFile, mark)
		}
		return errors.Join(d.record(savedFile, mark), d.forgetFetched(), d.storeLineage())
	})
}

// replace renames the files to keep, and then the drafts, which are listed by their final names.
func (d *Dir) replace(keep []string, drafts map[string]string, log *slog.Logger) error {
	r := d.redis
	suffix := r.freeSuffix(keptSuffix, keep)
	for _, name := range keep {
		if err := d.rename(r.at(name), r.at(name+suffix)); err != nil {
			return err
		}
		log.Warn("a file of Redis is renamed and kept; delete it when you no longer need it", "file", r.at(name+suffix))
	}
	for _, name := range []string{r.RDB, r.base(), r.manifest()} {
		if drafts[name] == "" {
			continue
		}
		if err := errors.Join(d.rename(r.at(drafts[name]), r.at(name)), durable.Sync(filepath.Dir(r.at(name)))); err != nil {
			return err
		}
	}
	return nil
}

// draftAOF makes the drafts of an append-only file. The base is a copy: with a hard link, `cp old.rdb dump.rdb` would overwrite it.
func (w draftWriter) draftAOF(base, manifest string) error {
	r := w.redis
	switch err := os.Mkdir(r.at(r.AOFDir), 0o755); {
	case err == nil:
		if user, group, give := r.owner(); give {
			_ = os.Lchown(r.at(r.AOFDir), user, group) // see handOver
		}
	case !errors.Is(err, fs.ErrExist):
		return err
	}
	in, err := os.Open(r.at(draftFile))
	if err != nil {
		return err
	}
	defer in.Close()
	err = w.write(base, func(out *draft) error {
		_, err := io.Copy(out, in)
		return err
	})
	if err != nil {
		return err
	}
	return w.write(manifest, func(out *draft) error {
		_, err := io.WriteString(out, r.ownManifest())
		return err
	})
}

// record replaces a file in the node's directory, durably and in one step.
func (d *Dir) record(name, text string) error {
	return durable.WriteFile(filepath.Join(d.Path, name), []byte(text))
}

// markIn returns the mark of an RDB file if savedFile or fetchedFile lists it, and otherwise "".
func (d *Dir) markIn(name, list string) string {
	marks, _ := os.ReadFile(filepath.Join(d.Path, list)) // without them, every file is kept
	if mark := rdbsave.MarkOf(d.redis.beginning(name)); slices.Contains(strings.Fields(string(marks)), mark) {
		return mark
	}
	return ""
}

// isOwn reports whether the latest save has written a file, or a client has fetched it.
func (d *Dir) isOwn(name string) bool {
	r := d.redis
	if name == r.manifest() {
		return string(r.beginning(name)) == r.ownManifest() && d.isOwn(r.base())
	}
	return name != r.AOF && d.markIn(name, savedFile)+d.markIn(name, fetchedFile) != "" // Redis appends to the former
}

// SavedAt returns the Unix time of the latest save, or 0 if its file is not there.
func (d *Dir) SavedAt() int64 { return timeOf(d.markIn(d.redis.RDB, savedFile)) }

func (r redisDir) at(name string) string { return filepath.Join(r.path, name) }

// base returns the name of the only part of the append-only file that a save writes.
func (r redisDir) base() string { return filepath.Join(r.AOFDir, r.AOF+".1.base.rdb") }

func (r redisDir) ownManifest() string {
	name := filepath.Base(r.base())
	if strings.ContainsAny(name, " \t\r\n\\\"'") {
		name = strconv.Quote(name)
	}
	return "file " + name + " seq 1 type b\n"
}

// partEnding matches the end of the name of an append-only file's part. The base that comes from Redis 6 has none.
var partEnding = regexp.MustCompile(`^(|\.manifest|\.\d+\.(base\.(rdb|aof)|incr\.aof))$`)

// loadable returns the names of the files that Redis would load, with or without appendonly.
func (r redisDir) loadable() []string {
	names := []string{r.RDB, r.AOF}
	entries, _ := os.ReadDir(r.at(r.AOFDir)) // it may not exist
	for _, e := range entries {
		if ending, ok := strings.CutPrefix(e.Name(), r.AOF); ok && partEnding.MatchString(ending) {
			names = append(names, filepath.Join(r.AOFDir, e.Name()))
		}
	}
	return slices.DeleteFunc(names, func(name string) bool {
		found, err := exists(r.at(name))
		return !found && err == nil
	})
}

// freeSuffix returns stem, with a number if one of the names is taken with that suffix.
func (r redisDir) freeSuffix(stem string, names []string) string {
	suffix := stem
	taken := func(name string) bool {
		found, _ := exists(r.at(name + suffix)) // the renaming fails for the same reason
		return found
	}
	for n := 2; slices.ContainsFunc(names, taken); n++ {
		suffix = fmt.Sprint(stem, "-", n)
	}
	return suffix
}

// beginning returns the first bytes of a file, or none if it cannot be read.
func (r redisDir) beginning(name string) []byte {
	f, err := os.Open(r.at(name))
	if err != nil {
		return nil
	}
	defer f.Close()
	b, _ := io.ReadAll(io.LimitReader(f, beginningBytes)) // after an error, the bytes so far are still its beginning
	return b
}

// isOfValkey reports whether the node has replaced Valkey, by its settings or by a file, which may be a kept one.
func (r redisDir) isOfValkey() bool {
	bases, _ := fs.Glob(os.DirFS(r.path), "*/*.base.rdb*") // the pattern is valid
	return r.Valkey || slices.ContainsFunc(append(bases, r.RDB, r.RDB+keptSuffix), func(name string) bool {
		b := r.beginning(name)
		return bytes.HasPrefix(b, []byte("VALKEY")) || bytes.HasPrefix(b, []byte("VCS")) || bytes.HasPrefix(b, []byte("REDIS0011\xfa\x0avalkey-ver"))
	})
}

// owner returns the user and the group of Redis: those of its files, or else of its directory. give is false unless this process
// is root and they belong to another user. Nobody else may even try a chown: Debian's unit for Redis kills the process for it.
func (r redisDir) owner() (user, group int, give bool) {
	for _, name := range append(r.loadable(), ".") {
		var s syscall.Stat_t
		if syscall.Stat(r.at(name), &s) == nil && s.Uid != 0 {
			return int(s.Uid), int(s.Gid), os.Geteuid() == 0
		}
	}
	return 0, 0, false
}

// handOver gives a new file the mode of the RDB file that it replaces, and the owner of Redis's files. Only root can change the owner, and
// any other user of this directory is most likely that of Redis.
func (r redisDir) handOver(f *os.File) {
	if old, err := os.Stat(r.at(r.RDB)); err == nil {
		_ = f.Chmod(old.Mode().Perm() | 0o600) // some file systems have no modes
	}
	if user, group, give := r.owner(); give {
		_ = f.Chown(user, group) // some file systems have no owners
	}
}
