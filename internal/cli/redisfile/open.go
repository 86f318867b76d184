package redisfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// Visitor takes the content of a file.
type Visitor struct {
	// Key takes a key, a part of a large one, or a key that is refused. It may have expired.
	Key     func(*keycopy.Key) error
	Library func(keycopy.Library) error
	// Dropped, if not nil, is called for a property that a key has in the file, maybe several times.
	Dropped func(database int, name string, p keycopy.Property)
}

func (v Visitor) drop(database int, name string, p keycopy.Property) {
	if v.Dropped != nil {
		v.Dropped(database, name, p)
	}
}

// Dump is the content of files that are known to be whole.
type Dump struct {
	// Databases has the numbers of the databases with keys.
	Databases map[int]bool
	// Keys is about the number of keys.
	Keys int64
	// Modules has the names of the types of modules' data that belongs to no key, such as indexes. It is left out.
	Modules map[string]bool
	// Indexes has the search indexes.
	Indexes Indexes
	// Tail is the end that OpenTruncated has left out, or nil.
	Tail *Tail

	origin   origin
	arriving arrivingSlots
	rdb      string  // the path of the only file with content, if that is an RDB file
	replay   *replay // otherwise
	// referenced has the result of keycopy.Referenced for each large stream of the RDB file.
	referenced map[name][]rdb.StreamID
}

// Tail is the unfinished end of an append-only file, as a crash or a full disk leaves it.
type Tail struct {
	Path  string
	Bytes int64
	// InTransaction tells that it begins with MULTI. Otherwise it is a part of one command.
	InTransaction bool

	command int // the number of the one that is cut off or missing
}

// Error returns the reason why Open refuses the file.
func (t *Tail) Error() string {
	return fmt.Sprintf("the append-only file is cut off at command %d: %s", t.command, repairAdvice)
}

const repairAdvice = "`redis-check-aof --fix` repairs a copy of the file"

func newDump() *Dump {
	return &Dump{Databases: map[int]bool{}, Modules: map[string]bool{}, Indexes: newIndexes()}
}

// Uncompressed returns a reader of the content of a file that may be compressed with gzip, by Valkey, or both.
func Uncompressed(in io.Reader) (*bufio.Reader, error) {
	r := bufio.NewReaderSize(in, 1<<16)
	if magic, _ := r.Peek(2); !bytes.Equal(magic, []byte{0x1f, 0x8b}) { // the next read repeats an error
		return unwrapped(r)
	}
	z, err := gzip.NewReader(r)
	if err != nil {
		return nil, fmt.Errorf("read the compressed file: %w", err)
	}
	return unwrapped(bufio.NewReaderSize(z, 1<<16))
}

// Recognizes reports whether a reader begins with an RDB file, with the commands of an append-only file, or with a manifest.
func Recognizes(r *bufio.Reader) bool {
	b, _ := r.Peek(9)
	return rdb.IsFile(b) || isManifest(b) || bytes.HasPrefix(b, []byte("#TS:")) || len(b) > 1 && b[0] == '*' && b[1] >= '1' && b[1] <= '9'
}

func isManifest(b []byte) bool { return bytes.HasPrefix(b, []byte("file ")) }

// Open checks the files at a path. The caller must close the result.
func Open(ctx context.Context, path string) (*Dump, error) { return open(ctx, path, false) }

// OpenTruncated is like Open, but leaves out the Tail of the last file, as Redis does with aof-load-truncated.
func OpenTruncated(ctx context.Context, path string) (*Dump, error) { return open(ctx, path, true) }

func open(ctx context.Context, path string, truncated bool) (*Dump, error) {
	paths, err := Parts(path)
	if err != nil {
		return nil, err
	}
	d := newDump()
	d.rdb = paths[0]
	count := func(k *keycopy.Key) error {
		if d.Databases[k.Database] = true; !k.More {
			d.Keys++
		}
		if ctx.Err() != nil {
			return errors.New("interrupted")
		}
		return nil
	}
	// The usual file has no commands, and needs no scratch server.
	errCommands := errors.New("the file has commands")
	err = d.read(paths, Visitor{Key: count, Library: func(keycopy.Library) error { return nil }}, func(io.Reader) error { return errCommands })
	if !errors.Is(err, errCommands) {
		return d, err
	}
	if d.replay, err = newReplay(); err != nil {
		return nil, err
	}
	d.replay.origin, d.replay.arriving, d.replay.dump = d.origin, &d.arriving, d
	err = d.read(paths, d.replay.visitor(ctx), func(commands io.Reader) error { return d.replay.execute(ctx, commands) })
	if tail := (*Tail)(nil); truncated && errors.As(err, &tail) && tail.Path == paths[len(paths)-1] {
		d.Tail, err = tail, nil
	}
	if err == nil {
		d.Databases, d.Keys, err = d.replay.count(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// IsEmpty reports whether the files at a path are whole, and have no key, library, index or command. It reads only up to the first key.
func IsEmpty(path string) bool {
	paths, err := Parts(path)
	if err != nil {
		return false
	}
	found := errors.New("the file has data")
	v := Visitor{Key: func(*keycopy.Key) error { return found }, Library: func(keycopy.Library) error { return found }}
	d := newDump()
	return d.read(paths, v, func(io.Reader) error { return found }) == nil && len(d.Indexes.Omitted) == 0
}

// Each passes the content to a visitor.
func (d *Dump) Each(ctx context.Context, v Visitor) error {
	v = d.arriving.refuse(v)
	if d.replay != nil {
		return d.replay.each(ctx, v)
	}
	return d.read([]string{d.rdb}, v, func(io.Reader) error { return errors.New("the file has changed") })
}

// Close removes the temporary files.
func (d *Dump) Close() error {
	if d.replay == nil {
		return nil
	}
	return d.replay.server.Close()
}

// read passes the keys of files to v, and their commands to execute.
func (d *Dump) read(paths []string, v Visitor, execute func(commands io.Reader) error) error {
	for i, path := range paths {
		if err := d.readFile(path, i == 0, v, execute); err != nil {
			if tail := (*Tail)(nil); errors.As(err, &tail) {
				tail.Path = path
			}
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// readFile reads one part. Only the first one may begin with an RDB file.
func (d *Dump) readFile(path string, first bool, v Visitor, execute func(commands io.Reader) error) error {
	f, err := os.Open(path)
	if err != nil {
		return errors.Unwrap(err) // the caller adds the path
	}
	defer f.Close()
	r, err := Uncompressed(f)
	if err != nil {
		return err
	}
	if b, _ := r.Peek(9); first && rdb.IsFile(b) {
		rest, err := d.readRDB(r, v)
		if err != nil {
			return err
		}
		r = bufio.NewReader(rest)
	}
	if _, err := r.Peek(1); errors.Is(err, io.EOF) {
		return nil
	} else if err != nil {
		return err
	}
	return execute(r)
}

// maxManifest bounds the size of a manifest, which has a line for each part.
const maxManifest = 1 << 20

// Parts returns the paths of the files that a path stands for, in their order.
func Parts(path string) ([]string, error) {
	if entries, err := os.ReadDir(path); err == nil {
		var manifests []string
		for _, e := range entries {
			if strings.HasSuffix(e.Name(), ".manifest") && !strings.HasPrefix(e.Name(), "temp-") {
				manifests = append(manifests, e.Name())
			}
		}
		if len(manifests) != 1 {
			return nil, fmt.Errorf("the directory %s has %d manifests: want a file, or a directory such as appendonlydir", path, len(manifests))
		}
		path = filepath.Join(path, manifests[0])
	}
	if strings.HasSuffix(strings.TrimSuffix(path, ".gz"), ".incr.aof") {
		return nil, fmt.Errorf("%s has only the latest changes: want its directory", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxManifest+1))
	if err != nil || !isManifest(text) && !strings.HasSuffix(path, ".manifest") {
		return []string{path}, err
	}
	names, err := parseManifest(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for i, name := range names {
		names[i] = filepath.Join(filepath.Dir(path), name)
	}
	return names, nil
}

// parseManifest returns the name of the base, and then those of the increments. Lines look like
// "file appendonly.aof.1.base.rdb seq 1 type b", where a name with special characters is quoted.
func parseManifest(text string) (names []string, err error) {
	if len(text) > maxManifest {
		return nil, fmt.Errorf("a manifest of more than %d bytes", maxManifest)
	}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		rest, ok := strings.CutPrefix(line, "file ")
		name, _, _ := strings.Cut(rest, " ")
		if quoted, err := strconv.QuotedPrefix(rest); err == nil {
			name, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
			rest = rest[len(quoted):]
		}
		_, kind, _ := strings.Cut(rest, " type ")
		kind, _, _ = strings.Cut(kind, " ")
		switch {
		case !ok || name != filepath.Base(name) || kind != "b" && kind != "i" && kind != "h":
			return nil, fmt.Errorf("unexpected line %.100q", line)
		case kind == "b":
			names = append([]string{name}, names...)
		case kind == "i":
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, errors.New("the manifest names no files")
	}
	return names, nil
}
