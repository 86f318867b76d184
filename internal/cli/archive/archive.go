package archive

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/redis/history"
)

// maxReads bounds the files or folders that are read at a time. A day has many small files, and S3 takes a while for each.
const maxReads = 16

var (
	errInterrupted = errors.New("interrupted")
	errLocked      = errors.New("it is encrypted: want --identity with the file of its private key")
)

// Archive is the archive of one cluster.
type Archive struct {
	bucket bucket.Bucket
	folder string
	keys   backup.Identities
	// pinned is the name of the only backup that may be used, or empty. named tells that the user has chosen the cluster.
	pinned string
	named  bool
	seen   sightings
}

// Path returns the path or the URL of the archive's folder.
func (a *Archive) Path() string { return a.bucket.Path(a.folder) }

// IsFolder reports whether a name is that of an archive or of a backup.
func IsFolder(name string) bool { return archiveName.MatchString(name) || backup.ClusterOf(name) != "" }

// All returns the archives in a place. keys may be empty.
func All(ctx context.Context, from bucket.Bucket, keys backup.Identities) (all []*Archive, err error) {
	names, err := from.List(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("look for changes in %s: %w", from.Path(""), err)
	}
	for _, name := range names {
		if archiveName.MatchString(name) {
			all = append(all, &Archive{bucket: from, folder: name, keys: keys})
		}
	}
	return all, nil
}

// Open returns the only archive in a place. folder is empty, or chooses one: it is that of the archive, or of the backup to begin with.
func Open(ctx context.Context, from bucket.Bucket, folder string, keys backup.Identities) (*Archive, error) {
	all, err := All(ctx, from, keys)
	if err != nil {
		return nil, err
	}
	cluster := backup.ClusterOf(folder)
	all = slices.DeleteFunc(all, func(a *Archive) bool { return folder != "" && a.folder != folder && a.folder != archiveOf(cluster) })
	switch len(all) {
	case 0:
		return nil, fmt.Errorf("%s has no archive of changes: `quord backup --follow` writes one", from.Path(folder))
	case 1:
		if all[0].named = folder != ""; cluster != "" {
			all[0].pinned = folder
		}
		return all[0], nil
	}
	lines := ""
	for _, a := range all {
		lines += "\n  " + a.Path()
		if files, _ := a.list(ctx, 0); len(files) > 0 { // the folder alone is a help, too
			lines += "  until " + show(files[len(files)-1].until)
		}
	}
	return nil, fmt.Errorf("%s has the changes of %d clusters: name the folder of one:%s", from.Path(""), len(all), lines)
}

// ahead yields the results of work for 0 to n-1 in order, and has up to maxReads of them under way. It ends after an error.
func ahead[T any](ctx context.Context, n int, work func(ctx context.Context, i int) (T, error)) iter.Seq2[T, error] {
	return aheadBy(ctx, maxReads, n, work)
}

// aheadBy is like ahead with another number of them under way.
func aheadBy[T any](ctx context.Context, width, n int, work func(ctx context.Context, i int) (T, error)) iter.Seq2[T, error] {
	type result struct {
		value T
		err   error
	}
	return func(yield func(T, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var working sync.WaitGroup
		defer working.Wait()
		defer cancel()
		var results []chan result
		for i := range n {
			for next := i + len(results); next < min(i+width, n); next++ {
				done := make(chan result, 1)
				results = append(results, done)
				working.Go(func() {
					value, err := work(ctx, next)
					done <- result{value, err}
				})
			}
			r := <-results[0]
			if ctx.Err() != nil {
				r.err = errInterrupted
			}
			if !yield(r.value, r.err) || r.err != nil {
				return
			}
			results = results[1:]
		}
	}
}

// loaded is a file that has been read and checked.
type loaded struct {
	file
	*header
	content
	from, to history.Cursor // those of the header
	size     int            // of the file in bytes
}

// fileError is the error of a file that cannot be used.
type fileError struct {
	path string
	err  error
}

func (e *fileError) Error() string { return e.path + ": " + e.err.Error() }
func (e *fileError) Unwrap() error { return e.err }

// isLost reports whether an error is that of a file which is damaged, missing or in cold storage. Only the moments that need it are lost.
// Other errors may pass.
func isLost(err error) bool {
	return errors.Is(err, errDamaged) || errors.Is(err, bucket.ErrAbsent) || errors.Is(err, bucket.ErrCold)
}

func (a *Archive) problem(f file, err error) error {
	return &fileError{a.bucket.Path(f.in(a.folder)), err}
}

// The choices of load: how much of a file it decodes.
type depth int

const (
	onlyHeader depth = iota
	ifUnlocked
	allEntries
)

// load reads a file.
func (a *Archive) load(ctx context.Context, f file, d depth) (*loaded, error) {
	b, err := a.bucket.Get(ctx, f.in(a.folder), backup.MaxSealed)
	if err != nil {
		return nil, a.problem(f, err)
	}
	return a.decode(f, b, d)
}

// unpack checks the bytes of a file or an index with a name, and returns its header. It returns the entries too, if the depth asks for them.
func (a *Archive) unpack(name string, b []byte, d depth) (h *header, entries []byte, err error) {
	h, body, err := decodeFile(b)
	switch {
	case err != nil:
	case h.Name != name || archiveOf(h.Cluster) != a.folder:
		err = fmt.Errorf("%w: it has the content of another file", errDamaged)
	case d == onlyHeader, d == ifUnlocked && h.Encrypted && len(a.keys) == 0:
	case !h.Encrypted:
		entries, err = backup.Unseal(body, nil)
	case len(a.keys) == 0:
		err = errLocked
	default:
		entries, err = backup.Unseal(body, a.keys)
	}
	return h, entries, err
}

// decode is load for the bytes of a file.
func (a *Archive) decode(f file, b []byte, d depth) (*loaded, error) {
	h, entries, err := a.unpack(f.name(), b, d)
	l := &loaded{file: f, header: h, size: len(b)}
	if err == nil {
		l.content, err = decodeEntries(entries)
	}
	if err == nil {
		l.from, err = history.ParseCursor(h.From)
	}
	if err == nil {
		l.to, err = history.ParseCursor(h.To)
	}
	if err != nil {
		return nil, a.problem(f, err)
	}
	return l, nil
}

// read yields files that must follow each other, and after previous unless that is nil.
func (a *Archive) read(ctx context.Context, previous *header, files []file, d depth) iter.Seq2[*loaded, error] {
	return func(yield func(*loaded, error) bool) {
		for l, err := range a.loadAll(ctx, files, d) {
			if err == nil && previous != nil && !l.follows(previous) {
				err = a.problem(l.file, fmt.Errorf("%w: it does not continue the file before it", errDamaged))
			}
			if !yield(l, err) || err != nil {
				return
			}
			previous = l.header
		}
	}
}
