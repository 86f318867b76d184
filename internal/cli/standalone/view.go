package standalone

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/cli/lineage"
	"github.com/quorddb/quord/internal/cli/rdbsave"
	"github.com/quorddb/quord/internal/cli/redisfile"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// sampleBytes is how much of each end of some data enters its digest, beside its size. An RDB file begins with its time and ends with its
// checksum, and an append-only file only grows. So a start need not read whole files.
const sampleBytes = 16 << 10

// look describes the files of Redis, without the data that Redis would load.
func (d *Dir) look() lineage.View {
	r, loadable := d.redis, d.redis.loadable()
	listing, _ := os.ReadFile(filepath.Join(d.Path, importedFile)) // without it, no file is listed
	v := lineage.View{Key: describe(node.KeyPath(d.Path)), Files: map[string]lineage.File{}}
	for _, name := range r.dataFiles() {
		if name != r.manifest() {
			f := describe(r.at(name))
			f.Own, f.Loadable = d.isOwn(name), slices.Contains(loadable, name)
			f.Listed = strings.Contains("\n"+string(listing), fmt.Sprintf("\n%q %d %d\n", name, sized([]string{r.at(name)}).size(), r.modified(name)))
			v.Files[name] = f
		}
	}
	return v
}

// lookAtStart is like look, and adds the data that Redis would load. Without an append-only file, that is the RDB file.
func (d *Dir) lookAtStart() lineage.View {
	r, v := d.redis, d.look()
	v.Left, _ = exists(filepath.Join(d.Path, leftFile)) // the node reports a directory that cannot be read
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
	v.Data = lineage.Data{Digest: all.digest(size), Size: size, AppendOnly: source != r.RDB, Empty: !r.showsData(source)}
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
	info, err := os.Stat(path)
	if err != nil {
		return lineage.File{}
	}
	return lineage.File{Digest: parts{{path, info.Size()}}.digest(info.Size())}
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

// digest identifies the first size bytes. It has only the size if they cannot be read.
func (all parts) digest(size int64) string {
	sum := sha256.New()
	if all.copy(sum, 0, min(size, sampleBytes)) != nil || all.copy(sum, max(size-sampleBytes, 0), size) != nil {
		return fmt.Sprintf("%d-", size)
	}
	return fmt.Sprintf("%d-%.16x", size, sum.Sum(nil))
}

// copy writes a range of the bytes.
func (all parts) copy(w io.Writer, from, to int64) error {
	for _, p := range all {
		if start, end := max(from, 0), min(to, p.size); start < end {
			f, err := os.Open(p.path)
			if err != nil {
				return err
			}
			_, err = io.Copy(w, io.NewSectionReader(f, start, end-start))
			if err := errors.Join(err, f.Close()); err != nil {
				return err
			}
		}
		from, to = from-p.size, to-p.size
	}
	return nil
}
