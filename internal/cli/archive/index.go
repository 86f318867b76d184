package archive

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"path"
	"slices"
	"sort"
	"strings"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/redis/history"
)

// index is what the name of an index tells: it has the commands and keys of some files of a run. A search skips the files in which it
// finds nothing. No restore needs an index, and files without one are read.
type index struct {
	first, last int64
	run         uint32
}

func (x index) name() string { return fmt.Sprintf("%09d-%09d-%08x.index", x.first, x.last, x.run) }

func parseIndexName(name string) (x index, ok bool) {
	_, err := fmt.Sscanf(name, "%d-%d-%x.index", &x.first, &x.last, &x.run)
	return x, err == nil && x.name() == name
}

// inIndexes returns the path of a name in the folder of the indexes.
func (a *Archive) inIndexes(name string) string {
	return path.Join("index"+strings.TrimPrefix(a.folder, "changes"), name)
}

// indexer collects the next index of a run.
type indexer struct {
	first   int64
	entries []byte
	known   map[string]struct{} // the entries of the present file
}

// add adds a command of the file with a number.
func (x *indexer) add(number int64, c *history.Command) {
	keys, start := keysOf(c), len(x.entries)
	b := codec.AppendBlob(append(binary.AppendUvarint(x.entries, uint64(number)), c.Database), c.Args[0])
	b = binary.AppendUvarint(b, uint64(len(keys)))
	for _, key := range keys {
		b = codec.AppendBlob(b, key)
	}
	if _, repeated := x.known[string(b[start:])]; repeated {
		x.entries = b[:start]
		return
	}
	x.entries, x.known[string(b[start:])] = b, struct{}{}
}

// endFile returns the index that ends with a file, and its entries. It returns nil unless one is due.
func (x *indexer) endFile(f file) (due *index, entries []byte) {
	clear(x.known)
	if (f.number+1)%perFolder != 0 && len(x.entries) < fileSize {
		return nil, nil
	}
	due, entries = &index{x.first, f.number, f.run}, x.entries
	x.first, x.entries = f.number+1, nil
	return due, entries
}

// maxIndexing bounds the indexes that are being stored, and so their memory.
const maxIndexing = 4

// beginIndex stores an index in the background. No change waits for it.
func (w *writer) beginIndex(ctx context.Context, x index, entries []byte) {
	w.indexing = slices.DeleteFunc(w.indexing, isClosed)
	if len(w.indexing) == maxIndexing {
		w.missIndex(x, errors.New("the storage has not taken the earlier ones yet"))
		return
	}
	ended := make(chan struct{})
	w.indexing = append(w.indexing, ended)
	go func() {
		defer close(ended)
		w.storeIndex(ctx, x, entries)
	}()
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// awaitIndexes waits until no index is being stored.
func (w *writer) awaitIndexes() {
	for _, ended := range w.indexing {
		<-ended
	}
	w.indexing = nil
}

// storeIndex stores an index, or tells the log why not.
func (w *writer) storeIndex(ctx context.Context, x index, entries []byte) {
	data, err := (&header{Name: x.name(), Cluster: w.cluster}).encode(entries, w.to)
	if err == nil {
		err = w.bucket.Put(ctx, w.inIndexes(x.name()), data)
	}
	if err != nil {
		w.missIndex(x, err)
	}
}

func (w *writer) missIndex(x index, err error) {
	fmt.Fprintf(w.log, "quord: write %s: %v; `quord changes` is slower without it\n", w.bucket.Path(w.inIndexes(x.name())), err)
}

// candidates returns the numbers of the files that may have chosen changes, by the entries of their index.
func (q *Query) candidates(entries []byte) (map[int64]bool, error) {
	numbers, c := map[int64]bool{}, history.Command{Args: make([][]byte, 1)}
	r := codec.NewReader(entries)
	for len(r.Rest()) > 0 && !r.Failed() {
		number := int64(r.Uvarint())
		c.Database, c.Args[0] = r.Byte(), r.Blob()
		keys := r.Count(1)
		chosen := q.Only.All() || keys == 0 && !isOfLedger(&c) // such as a flush, or a command that the follower did not know
		for range keys {
			key := r.Blob()
			chosen = chosen || q.Only.HasDatabase(int(c.Database)) && q.Only.Matches(key)
		}
		if chosen && q.hasName(&c) {
			numbers[number] = true
		}
	}
	if r.Failed() {
		return nil, fmt.Errorf("%w: an entry is malformed", errDamaged)
	}
	return numbers, nil
}

// consult reads an index, and returns its candidates.
func (a *Archive) consult(ctx context.Context, x index, q *Query) (map[int64]bool, error) {
	b, err := a.bucket.Get(ctx, a.inIndexes(x.name()), backup.MaxSealed)
	if err != nil {
		return nil, err
	}
	_, entries, err := a.unpack(x.name(), b, allEntries)
	if err != nil {
		return nil, err
	}
	return q.candidates(entries)
}

// indexNames lists the folder of the indexes.
func (a *Archive) indexNames(ctx context.Context) ([]string, error) {
	names, err := a.bucket.List(ctx, a.inIndexes(""))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list %s: %w", a.bucket.Path(a.inIndexes("")), err)
	}
	slices.Sort(names)
	return names, nil
}

// stretch holds files with the same index, which may be nil.
type stretch struct {
	files []file
	index *index
}

// stretches divides files by the indexes with some sorted names.
func stretches(files []file, names []string) (all []stretch) {
	ofRun := map[uint32][]index{}
	for _, name := range names {
		if x, ok := parseIndexName(name); ok {
			ofRun[x.run] = append(ofRun[x.run], x)
		}
	}
	for _, f := range files {
		var own *index
		some := ofRun[f.run]
		if i := sort.Search(len(some), func(i int) bool { return some[i].last >= f.number }); i < len(some) && some[i].first <= f.number {
			own = &some[i]
		}
		if len(all) == 0 || all[len(all)-1].index != own {
			all = append(all, stretch{index: own})
		}
		all[len(all)-1].files = append(all[len(all)-1].files, f)
	}
	return all
}

// search yields some files in their order, without those in which an index shows no chosen change. It ends after an error.
func (a *Archive) search(ctx context.Context, files []file, q *Query, log io.Writer) iter.Seq2[*loaded, error] {
	if q.Only.All() && len(q.Commands) == 0 {
		return a.loadAll(ctx, files, allEntries)
	}
	return func(yield func(*loaded, error) bool) {
		names, err := a.indexNames(ctx)
		if err != nil {
			fmt.Fprintf(log, "quord: every file is read: %v\n", err)
		}
		all := stretches(files, names)
		for some, err := range ahead(ctx, len(all), func(ctx context.Context, i int) ([]file, error) { return a.narrow(ctx, all[i], q), nil }) {
			if err != nil {
				yield(nil, err)
				return
			}
			for l, err := range a.loadAll(ctx, some, allEntries) {
				if !yield(l, err) || err != nil {
					return
				}
			}
		}
	}
}

// narrow returns the files of a stretch that may have chosen changes: all of them, if it has no index that can be read.
func (a *Archive) narrow(ctx context.Context, s stretch, q *Query) []file {
	if s.index == nil {
		return s.files
	}
	numbers, err := a.consult(ctx, *s.index, q)
	return slices.DeleteFunc(s.files, func(f file) bool { return err == nil && !numbers[f.number] })
}

// pruneIndexes deletes the indexes that end before the file with a number.
func (a *Archive) pruneIndexes(ctx context.Context, needed int64) error {
	names, err := a.indexNames(ctx)
	for _, name := range names {
		if x, ok := parseIndexName(strings.TrimSuffix(name, bucket.Unfinished)); ok && x.last < needed {
			if err := a.bucket.Delete(ctx, a.inIndexes(name)); err != nil {
				return fmt.Errorf("delete %s: %w", a.bucket.Path(a.inIndexes(name)), err)
			}
		}
	}
	return err
}
