package standalone

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cli/rdbsave"
	"github.com/quorddb/quord/internal/cli/redisconf"
	"github.com/quorddb/quord/internal/cli/redisfile"
	"github.com/quorddb/quord/internal/front/operator"
)

// world is a volume with real files, on which models of Redis and of a node take turns. Each write adds a key with a new name.
type world struct {
	*testing.T
	random *mathrand.Rand
	redisDir
	story  []string
	writes int
	backup map[string]string
	node   *Dir // nil while it is stopped
	seen   map[string]int

	// The other fields are the user's knowledge.
	written  bool              // the node may have taken writes since its import
	unsaved  bool              // or since its latest save
	imported bool              // its first start had files
	old      bool              // it is from before release 0.7.0, and has not started since
	wentOn   bool              // Redis has written last, and not to a backup
	restored bool              // a backup has come back since the latest import or save
	unclear  bool              // the node may or may not know the files that are there
	halfDone bool              // a save was killed since the latest one that has ended
	latest   string            // the file of that one
	atStart  map[string]string // placed at the latest start, until a save
	placed   map[string]string // the files that others have written since the latest import or save
	own      map[string]string // the files after the latest import or save
	early    int64             // 0, or a Unix time between the copy of the files for a trial and its start
}

var keyName = regexp.MustCompile(`key\d{4}`)

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.fail("%v", err)
	}
}

func (w *world) fail(format string, args ...any) {
	w.Helper()
	w.Fatalf("%s\nappendonly %t, after %s", fmt.Sprintf(format, args...), w.AppendOnly, strings.Join(w.story, ", "))
}

func (w *world) note(event string) {
	w.story = append(w.story, event)
	w.seen[event]++
	time.Sleep(2 * time.Second) // in virtual time
}

func (w *world) read(name string) string {
	b, _ := os.ReadFile(w.at(name))
	return string(b)
}

func (w *world) put(name, text string) {
	path := w.at(name)
	w.must(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, time.Now(), time.Now())))
}

// place writes a file for Redis or for the user.
func (w *world) place(name, text string) {
	w.put(name, text)
	if name != w.manifest() && text != "" {
		w.placed[name] = text
	}
}

// files returns the content of the files that Redis may load.
func (w *world) files() map[string]string {
	all := map[string]string{}
	for _, name := range w.loadable() {
		all[name] = w.read(name)
	}
	return all
}

func (w *world) newKey() string {
	w.writes++
	return fmt.Sprintf("key%04d", w.writes)
}

func (w *world) nodeKeys() []string { return keyName.FindAllString(w.read(nodeDir+"/keys"), -1) }

// redisKeys returns the keys that Redis would load, and false if it would not start.
func (w *world) redisKeys() (keys []string, starts bool) {
	source := map[bool]string{false: w.RDB, true: w.manifest()}[w.AppendOnly]
	paths, _ := redisfile.Parts(w.at(source))
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			return nil, false
		}
		keys = append(keys, keyName.FindAllString(string(b), -1)...)
	}
	return keys, true
}

// rdbFile returns a file with some keys. aux has the names and values of its auxiliary fields.
func rdbFile(keys []string, aux ...string) string {
	text := func(s string) string { return string(rune(len(s))) + s }
	file := "REDIS0010"
	for pair := range slices.Chunk(aux, 2) {
		file += "\xfa" + text(pair[0]) + text(pair[1])
	}
	for _, key := range keys {
		file += "\x00" + text(key) + text("v")
	}
	return file + "\xff" + strings.Repeat("\x00", 8)
}

// runRedis starts Redis, which takes a write, and stops or is killed.
func (w *world) runRedis() {
	keys, starts := w.redisKeys()
	if !starts {
		return
	}
	w.note("Redis writes")
	key, at := w.newKey(), time.Now().Unix()
	isEarly := w.early != 0 && !w.restored && w.random.IntN(2) == 0
	if isEarly {
		w.note("before the trial began")
		at = w.early
	}
	w.early = 0
	snapshot := func(keys []string) string { return rdbFile(keys, "redis-ver", "7.0.15", "ctime", fmt.Sprint(at)) }
	if w.AppendOnly {
		paths, _ := redisfile.Parts(w.at(w.manifest()))
		base, increment := fmt.Sprintf("%s.%d.base.rdb", w.AOF, w.writes), fmt.Sprintf("%s.%d.incr.aof", w.AOF, w.writes)
		switch {
		case len(paths) == 0 || isEarly || w.random.IntN(3) == 0: // a rewrite
			for _, path := range paths {
				w.must(os.Remove(path))
				delete(w.placed, filepath.Join(w.AOFDir, filepath.Base(path)))
			}
			w.place(filepath.Join(w.AOFDir, base), snapshot(keys))
			w.restored = false
		case len(paths) == 1:
			base = filepath.Base(paths[0])
		default:
			base, increment = filepath.Base(paths[0]), filepath.Base(paths[1])
		}
		w.place(w.manifest(), "file "+base+" seq 1 type b\nfile "+increment+" seq 1 type i\n")
		increment = filepath.Join(w.AOFDir, increment)
		w.place(increment, w.read(increment)+"*3\r\n$3\r\nSET\r\n$7\r\n"+key+"\r\n$1\r\nv\r\n")
	}
	if !w.AppendOnly || w.random.IntN(2) == 0 {
		w.place(w.RDB, snapshot(append(keys, key)))
	}
	w.wentOn = !w.AppendOnly || !w.restored // the commands of an append-only file have no times
}

func (w *world) restore() {
	if len(w.backup) == 0 {
		return
	}
	w.note("restore")
	w.must(os.RemoveAll(w.at(w.AOFDir)))
	maps.DeleteFunc(w.placed, func(name string, _ string) bool { return name != w.RDB })
	for name, text := range w.backup {
		if name == w.RDB || w.AppendOnly {
			if w.place(name, text); text == w.own[name] || text == w.latest {
				delete(w.placed, name)
			}
		}
	}
	w.wentOn, w.restored, w.unclear = false, true, w.unclear || w.halfDone
}

// copyVolume moves all files to another disk, with or without their times.
func (w *world) copyVolume() {
	w.note("copy the volume")
	to, keepsTimes := w.TempDir(), w.random.IntN(2) == 0
	w.must(os.CopyFS(to, os.DirFS(w.path)))
	w.must(fs.WalkDir(os.DirFS(w.path), ".", func(name string, e fs.DirEntry, err error) error {
		at := time.Now()
		if info, err := e.Info(); err == nil && keepsTimes {
			at = info.ModTime()
		}
		return errors.Join(err, os.Chtimes(filepath.Join(to, name), at, at))
	}))
	w.path = to
}

// loadsOtherData reports whether Redis would load keys, and a file that another program has written.
func (w *world) loadsOtherData() bool {
	paths, err := redisfile.Parts(w.at(w.manifest()))
	if err != nil || !w.AppendOnly {
		paths = []string{w.at(w.RDB)}
	}
	other, all := false, ""
	for _, path := range paths {
		name, _ := filepath.Rel(w.path, path)
		other, all = other || w.placed[name] != "", all+w.read(name)
	}
	return other && keyName.MatchString(all)
}

// open takes the steps of a start. It returns whether they have imported, and its log.
func (w *world) open(files redisconf.Files) (imported bool, log string, _ error) {
	d, err := OpenDir(w.path, files)
	if err != nil {
		return false, "", err
	}
	if !d.RanBefore {
		w.put(nodeDir+"/node.key", rand.Text())
	}
	var lines strings.Builder
	if d.source == "" {
		err = d.checkNewFiles(func(bool) bool { return len(w.nodeKeys()) == 0 }, slog.New(slog.NewTextHandler(&lines, nil)))
	} else {
		keys, _ := w.redisKeys()
		w.put(nodeDir+"/keys", strings.Join(keys, " "))
		err = d.finishImport()
	}
	if err != nil {
		return false, "", errors.Join(err, d.Close())
	}
	if w.node, w.atStart, w.old = d, maps.Clone(w.placed), false; !d.RanBefore {
		w.written, w.imported, w.latest, w.halfDone = false, d.source != "", "", false
		w.agree()
		w.unsaved = false
		if w.imported {
			w.early = time.Now().Unix() - 1
		}
	}
	return d.source != "", lines.String(), nil
}

// agree notes that the node has imported, replaced or dismissed all files.
func (w *world) agree() {
	w.placed, w.own, w.wentOn, w.restored, w.unclear = map[string]string{}, w.files(), false, false, false
	w.early = 0
}

// start starts the node, and takes one of the ways out of a refusal. It returns false if there is none.
func (w *world) start() bool {
	isFirst, before := w.read(nodeDir+"/node.key") == "", w.nodeKeys()
	inFiles, whole := w.redisKeys()
	was, other := *w, w.loadsOtherData()
	time.Sleep(2 * time.Second) // in virtual time, for early
	imported, log, err := w.open(w.Files)
	w.note(map[bool]string{false: "start", true: "refusal"}[err != nil])
	switch touched := len(was.placed) > 0; {
	case isFirst:
		return err == nil // TestWhatAStartImports has the other cases
	case imported && (was.written || was.old):
		w.fail("the node has lost its writes %v", before)
	case imported:
		w.note("new import")
		if kept := keyName.FindAllString(w.read(filepath.Base(w.node.Retired)+"/keys"), -1); !slices.Equal(kept, before) {
			w.fail("the old node has %v, want %v", kept, before)
		}
		if !was.wentOn && !was.restored || slices.Max(inFiles) < slices.Max(append(before, "")) && !was.AppendOnly {
			w.fail("the node has imported older files: %v after %v", inFiles, before)
		}
	case was.old && err != nil:
		w.fail("an old node is refused: %v", err)
	case was.wentOn && !was.old && err == nil:
		w.fail("the node starts without the writes of Redis: %s", log)
	case was.wentOn && was.imported && !was.written && !was.old && !was.unclear && !was.restored && whole && !w.AppendOnly:
		w.fail("a node without writes has not imported: %v", err)
	case was.unclear:
	case other != (err != nil):
		w.fail("Redis would load other data: %t, and the start returns %v", other, err)
	case err == nil && touched != strings.Contains(log, "is not loaded"):
		w.fail("others have written %v, and the log is %q", slices.Collect(maps.Keys(was.placed)), log)
	}
	if err == nil {
		w.wentOn = false
		return true
	}
	if w.random.IntN(2) == 0 {
		w.note("delete the node")
		w.must(os.RemoveAll(w.at(nodeDir)))
		return true
	}
	w.note("ignore the files")
	files := w.Files
	files.Ignore = true
	_, _, err = w.open(files)
	w.must(err)
	if w.agree(); !slices.Equal(w.nodeKeys(), before) {
		w.fail("the node has %v, want %v", w.nodeKeys(), before)
	}
	return true
}

func (w *world) write(event string, keys []string) {
	w.note(event)
	w.must(w.node.BeforeWrite())
	w.put(nodeDir+"/keys", strings.Join(keys, " "))
	w.written, w.unsaved = true, true
}

var errKilled = errors.New("killed")

// save reports whether the node has saved. It is killed after a number of renamings, unless that is negative.
func (w *world) save(job operator.Job, renamings int) bool {
	before := w.files()
	w.node.rename = func(from, to string) error {
		if renamings--; renamings == -1 {
			return errKilled
		}
		return os.Rename(from, to)
	}
	err := w.node.store(w.Context(), time.Now(), job, slog.New(slog.DiscardHandler), func(out rdbsave.Output, mark string) error {
		_, err := io.WriteString(out, rdbFile(w.nodeKeys(), "quord-save", mark))
		return err
	})
	names, _ := fs.Glob(os.DirFS(w.path), "*")
	parts, _ := fs.Glob(os.DirFS(w.path), w.AOFDir+"/*")
	for name, text := range before {
		ofOthers := w.placed[name] == text && !w.unclear || strings.Contains(text, "redis-ver") || strings.HasPrefix(text, "*")
		if ofOthers && !slices.ContainsFunc(append(parts, names...), func(name string) bool { return w.read(name) == text }) {
			w.fail("the save has destroyed %s", name)
		}
	}
	changed := maps.Clone(w.placed)
	maps.DeleteFunc(changed, func(name, text string) bool { return w.atStart[name] == text })
	switch inFiles, _ := w.redisKeys(); {
	case errors.Is(err, errKilled):
		w.note("kill in a save")
		w.written, w.unsaved, w.halfDone, w.wentOn = true, true, true, false
		maps.DeleteFunc(w.placed, func(name, text string) bool { return w.read(name) != text })
		w.kill()
	case err == nil && job.Unasked && len(changed) > 0 && !w.unclear:
		w.fail("an unasked save has replaced %v", slices.Collect(maps.Keys(changed)))
	case err == nil && !slices.Equal(inFiles, w.nodeKeys()):
		w.fail("Redis would load %v, want %v", inFiles, w.nodeKeys())
	case err == nil:
		w.note(fmt.Sprintf("save %+v", job))
		w.agree()
		w.latest, w.halfDone, w.atStart = w.read(w.RDB), false, nil
	case !job.Unasked || len(changed) == 0 && !w.unclear && runtime.GOOS == "linux":
		w.fail("the save has failed: %v", err)
	case !maps.Equal(before, w.files()):
		w.fail("a skipped save has changed the files: %v", err)
	default:
		w.note("skipped save")
	}
	return err == nil
}

func (w *world) stop() {
	if w.unsaved && !w.node.Unsaved() {
		w.fail("the node thinks that the files have all writes")
	}
	if w.node.Unsaved() && w.save(operator.Job{Unasked: true}, -1) {
		w.node.MarkSaved()
		w.unsaved = false
	}
	w.note("stop")
	w.kill()
}

func (w *world) kill() {
	if w.node != nil {
		w.must(w.node.Close())
		w.node = nil
	}
}

// step draws one event, and returns false if the history cannot go on.
func (w *world) step() bool {
	running := w.node != nil
	switch n := w.random.IntN(20); {
	case n < 2:
		w.note("backup")
		w.backup = w.files()
	case n < 3:
		w.restore()
	case n < 4, n < 8 && !running:
		w.runRedis()
	case !running && n < 10:
		w.copyVolume()
	case !running && n < 11 && len(w.placed) == 0 && w.random.IntN(2) == 0 && os.Remove(w.at(nodeDir+"/"+lineageFile)) == nil:
		w.note("as an earlier release")
		w.old, w.written, w.unclear = true, true, true
		if !w.AppendOnly { // the model has no list of the imported files, so these would stay foreign
			w.must(os.RemoveAll(w.at(w.AOFDir)))
		}
	case !running:
		return w.start()
	case n < 7:
		w.write("write", append(w.nodeKeys(), w.newKey()))
	case n < 8:
		w.write("FLUSHALL", nil)
	case n < 10:
		w.save(operator.Job{Rewrite: n == 9}, -1)
	case n < 11:
		w.save(operator.Job{}, w.random.IntN(5))
	case n < 13 && w.unsaved:
		w.save(operator.Job{Unasked: true}, -1)
	case n < 17:
		w.stop()
	default:
		w.note("kill")
		w.kill()
	}
	return true
}

// In any use of the two servers and their files, no write is lost without a refusal or a warning, and no file of Redis is destroyed.
// A start fails only beside other data, also after a copy of the volume or a kill in a save.
func TestDrawnHistoriesOfBothServers(t *testing.T) {
	seen := map[string]int{}
	for seed := range short.Choose(uint64(20), 4) {
		synctest.Test(t, func(t *testing.T) {
			files := redisconf.Files{AppendOnly: seed%2 == 0, RDB: "dump.rdb", AOF: "a.aof", AOFDir: "log"}
			w := &world{T: t, random: mathrand.New(mathrand.NewPCG(seed, 0)), redisDir: redisDir{t.TempDir(), files}, seen: seen}
			w.agree()
			defer w.kill()
			for i := 0; i < 50 && w.step(); i++ {
			}
		})
	}
	t.Log(seen)
	for _, event := range short.Choose([]string{"new import", "ignore the files", "delete the node", "kill in a save", "skipped save", "before the trial began"}, []string{"refusal"}) {
		if seen[event] == 0 {
			t.Errorf("no history has the event %q", event)
		}
	}
}
