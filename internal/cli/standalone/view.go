package standalone

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/quorddb/quord/internal/cli/lineage"
	"github.com/quorddb/quord/internal/cli/rdbsave"
	"github.com/quorddb/quord/internal/cli/redisfile"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// sampleBytes is how much of each end of some data enters its digest, beside its size. An RDB file begins with its time and ends with its
// checksum, and an append-only file only grows. So a start need not read whole files.
const sampleBytes = 16 << 10

// look describes the files of Redis, without the data that Redis would load. A file that cannot be read has an unknown content.
func (d *Dir) look() lineage.View {
	r := d.redis
	listing, _ := os.ReadFile(filepath.Join(d.Path, importedFile)) // without it, no file is listed
	changed := r.changedSince(string(listing))
	v := lineage.View{Key: describe(node.KeyPath(d.Path)), Files: map[string]lineage.File{}}
	for _, name := range r.dataFiles() {
		if name != r.manifest() {
			f := describe(r.at(name))
			f.Saved, f.Listed = d.isOwn(name), !slices.Contains(changed, name)
			v.Files[name] = f
		}
	}
	return v
}

// lookAtStart is like look, and adds the data that Redis would load. Without an append-only file, that is the RDB file.
func (d *Dir) lookAtStart() lineage.View {
	r, v := d.redis, d.look()
	source := r.RDB
	for _, name := range []string{r.AOF, r.manifest()} {
		if found, _ := exists(r.at(name)); found && r.AppendOnly { // checkReadable reports an error
			source = name
		}
	}
	paths, err := redisfile.Parts(r.at(source))
	if err != nil {
		return v
	}
	all := sized(paths)
	if len(all) == 0 {
		return v
	}
	for _, p := range all {
		name, _ := filepath.Rel(r.path, p.path) // each path begins with r.path
		v.Loaded = append(v.Loaded, name)
	}
	size, imported := all.size(), d.lineage.Imported
	v.Data = lineage.Data{Digest: all.digest(size), Size: size, AppendOnly: source != r.RDB, Empty: !r.hasData(source)}
	v.Data.Time, v.Data.ByRedis = origin(all[0].path)
	v.Data.ByRedis = v.Data.ByRedis || len(all) > 1 // only Redis writes increments
	v.Continues = imported.Size > 0 && imported.Size < size && all.digest(imported.Size) == imported.Digest
	return v
}

// origin returns the Unix time that a file has in its content, or 0, and whether that shows the hand of a Redis.
func origin(path string) (at int64, byRedis bool) {
	f, err := os.Open(path)
	if err != nil {
		return 0, false
	}
	defer f.Close()
	content, err := redisfile.Uncompressed(f)
	if err != nil {
		return 0, false
	}
	b, _ := content.Peek(beginningBytes) // a file may be shorter
	if !rdb.IsFile(b) {
		return 0, redisfile.Recognizes(content)
	}
	if mark := rdbsave.MarkOf(b); mark != "" {
		return timeOf(mark), false
	}
	at, _ = strconv.ParseInt(rdb.Aux(b, "ctime"), 10, 64) // without the field, it is 0
	return at, rdb.Aux(b, "redis-ver") != "" || rdb.Aux(b, "valkey-ver") != ""
}

// timeOf returns the Unix time in the mark of a save, or 0.
func timeOf(mark string) int64 {
	seconds, _, _ := strings.Cut(mark, "-")
	at, _ := strconv.ParseInt(seconds, 10, 64) // the mark of a SYNC has none
	return at
}

// describe returns the zero value for a file that is missing.
func describe(path string) lineage.File {
	var s unix.Stat_t
	if unix.Stat(path, &s) != nil {
		return lineage.File{}
	}
	return lineage.File{Digest: parts{{path, s.Size}}.digest(s.Size), Inode: s.Ino, Modified: s.Mtim.Nano(), Changed: s.Ctim.Nano()}
}

// parts are files that follow each other.
type parts []part

type part struct {
	path string
	size int64
}

// sized returns those of some files that exist and are not empty.
func sized(paths []string) (all parts) {
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && info.Size() > 0 {
			all = append(all, part{path, info.Size()})
		}
	}
	return all
}

func (all parts) size() (n int64) {
	for _, p := range all {
		n += p.size
	}
	return n
}

// digest identifies the first size bytes.
func (all parts) digest(size int64) string {
	sum := sha256.New()
	all.copy(sum, 0, min(size, sampleBytes))
	all.copy(sum, max(size-sampleBytes, 0), size)
	return fmt.Sprintf("%d-%.16x", size, sum.Sum(nil))
}

// copy writes a range of the bytes. It leaves out unreadable bytes, so the digest then matches no readable file.
func (all parts) copy(w io.Writer, from, to int64) {
	for _, p := range all {
		if start, end := max(from, 0), min(to, p.size); start < end {
			if f, err := os.Open(p.path); err == nil {
				_, _ = io.Copy(w, io.NewSectionReader(f, start, end-start))
				f.Close()
			}
		}
		from, to = from-p.size, to-p.size
	}
}
