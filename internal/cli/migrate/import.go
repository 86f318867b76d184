package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/redisfile"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// File is a file from which keys are copied: JSON Lines, or a file of Redis. It may be compressed.
type File struct {
	Path  string // "-" stands for Stdin
	Stdin io.Reader
	Skip  int // the number of lines that an earlier import has stored
	// LoadTruncated accepts an append-only file whose end is cut off.
	LoadTruncated bool
}

// Import stores the keys, libraries and indexes of a file. It leaves out keys that have expired since they were written.
func Import(ctx context.Context, from File, to *Target, p *Progress) error {
	run := importFile
	if to.DryRun && to.hasKeys {
		run = compareFile
	}
	return to.watched(ctx, p, func() error {
		if err := run(ctx, from, to, p); err != nil {
			return err
		}
		to.Only.Match.Warn(p.log)
		return to.endFirstCopy(ctx)
	})
}

// Origin returns the source for Target.Claim. It leaves out the file's size, because the user may mend a wrong line before continuing.
func (f File) Origin() Origin {
	path, err := filepath.Abs(f.Path)
	if err != nil || f.Path == "-" {
		path = f.Path
	}
	info, err := os.Stat(f.Path)
	piped := f.Path == "-" || err == nil && !info.IsDir() && !info.Mode().IsRegular()
	return Origin{Name: path, Unnamed: piped && f.Skip == 0}
}

func importFile(ctx context.Context, from File, to *Target, p *Progress) error {
	in, again := from.Stdin, false // again: the file can be read another time
	if from.Path != "-" {
		f, err := os.Open(from.Path)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return err
		}
		if err := to.begin(ctx, from.name(info)); err != nil {
			return err
		}
		if info.IsDir() {
			return importDump(ctx, from, to, p)
		}
		in, again = f, info.Mode().IsRegular()
	} else if err := to.begin(ctx, ""); err != nil {
		return err
	}
	r, err := redisfile.Uncompressed(in)
	switch {
	case err != nil:
		return err
	case redisfile.Recognizes(r) && again:
		return importDump(ctx, from, to, p)
	case redisfile.Recognizes(r):
		return importPipedDump(ctx, r, from, to, p)
	case again && to.Only.IntoDatabase != nil:
		if err := from.checkOneDatabase(to.Only); err != nil {
			return err
		}
	}
	return importLines(ctx, &lineReader{r: r, skip: from.Skip}, from, to, p)
}

// name tells the file from those of other imports, also on other machines. It is empty for a pipe, whose path others may have, too.
func (f File) name(info os.FileInfo) string {
	host, err1 := os.Hostname()
	path, err2 := filepath.Abs(f.Path)
	path, err3 := filepath.EvalSymlinks(path)
	if errors.Join(err1, err2, err3) != nil || !info.IsDir() && !info.Mode().IsRegular() {
		return ""
	}
	return fmt.Sprint(host, ":", path, ":", info.Size())
}

// importLines stores JSON Lines. Its error tells with which line the import can continue.
func importLines(ctx context.Context, lines *lineReader, from File, to *Target, p *Progress) error {
	w, err := to.writer(ctx, p)
	if err != nil {
		return err
	}
	im := newImporter(to, w, p)
	done, first := from.Skip, from.Skip // stored lines; the lines before the present key
	failed := func(err error) error {
		im.discard(ctx)
		if done == 0 {
			return fmt.Errorf("%s %d: %w\nrepeat the whole import", lines.unit(), lines.number, err)
		}
		return fmt.Errorf("%s %d: %w\n%[1]ss 1 to %[4]d are imported: continue with --skip %[4]d", lines.unit(), lines.number, err, done)
	}
	for {
		it, err := lines.next()
		if errors.Is(err, io.EOF) {
			if err := im.finish(ctx); err != nil {
				return failed(err)
			}
			return nil
		}
		if err != nil {
			im.held = nil // the wrong line may be a part of the present key
			w.Discard()
			if im.finish(ctx) == nil {
				done = first
			}
			return failed(err)
		}
		if it.key == nil || !it.key.More {
			first = lines.number - 1
			if err := im.writeHeld(ctx, false); err != nil {
				return failed(err)
			}
		}
		if err := im.store(ctx, it); err != nil {
			return failed(err)
		}
		if !w.Pending() && im.indexes == nil {
			done = first // the key may go on in the next line
		}
	}
}

// checkOneDatabase reads JSON Lines ahead of their import, and returns an error if the chosen keys have several databases. The
// import reports all other mistakes.
func (f File) checkOneDatabase(only selection.Keys) error {
	file, err := os.Open(f.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	r, err := redisfile.Uncompressed(file)
	if err != nil {
		return err
	}
	var one oneDatabase
	for lines := (lineReader{r: r, skip: f.Skip}); ; {
		it, err := lines.next()
		if err != nil {
			return nil
		}
		if err := one.check(it, only); err != nil {
			return err
		}
	}
}

// oneDatabase prevents that the keys of several databases replace each other in one.
type oneDatabase struct {
	known  bool
	number int
}

func (o *oneDatabase) check(it item, only selection.Keys) error {
	if it.key == nil || !only.Has(it.key.Database, []byte(it.key.Name)) {
		return nil
	}
	if o.known && o.number != it.key.Database {
		return fmt.Errorf("--db wants the keys of one database, and the file has those of %d and %d: "+
			"leave out --db, or choose one with --db N --into-db M", o.number, it.key.Database)
	}
	o.known, o.number = true, it.key.Database
	return nil
}

// importer stores the items of a file.
type importer struct {
	to          *Target
	w           *keycopy.Writer
	p           *Progress
	noFunctions bool
	noIndexes   bool

	one     oneDatabase
	expired bool // the first part of the present key had expired
	latest  *keycopy.Key
	held    *keycopy.Key     // the first part of the present key, until the next item shows whether it is the only one
	indexes *catalog.Catalog // the definitions that finish stores, or nil
}

func newImporter(to *Target, w *keycopy.Writer, p *Progress) *importer {
	w.KeepsEarlier = true // unlike a copy of a running server, a file does not tell that it is outdated
	only := to.Only
	return &importer{to: to, w: w, p: p, noFunctions: only.NoFunctions || only.ByName(), noIndexes: only.NoIndexes || only.ByName() || !only.HasDatabase(0)}
}

// writeHeld writes the held part. more tells that a further part follows. Otherwise the present key ends.
func (im *importer) writeHeld(ctx context.Context, more bool) error {
	if k := im.held; k != nil {
		im.held, k.Partial = nil, more
		if err := im.w.Write(ctx, k); err != nil {
			return err
		}
	}
	if !more {
		im.w.End()
	}
	return nil
}

// discard deletes the parts of the present key after a failure.
func (im *importer) discard(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), discardTimeout)
	defer cancel()
	im.w.Discard()
	_ = im.w.Flush(ctx) // otherwise the next import overwrites them
}

// discardTimeout bounds the wait for a target that may be the cause of the failure.
const discardTimeout = 2 * time.Second

// finish stores the last keys, and then the indexes.
func (im *importer) finish(ctx context.Context) error {
	if err := im.writeHeld(ctx, false); err != nil {
		return err
	}
	if err := im.w.Flush(ctx); err != nil || im.indexes == nil {
		return err
	}
	refusals, err := im.to.storeIndexes(ctx, im.indexes, im.p, func([]string) ([]string, error) { return nil, nil })
	im.p.lack(refusals...)
	return err
}

func (im *importer) store(ctx context.Context, it item) error {
	k := it.key
	switch {
	case it.index != nil:
		if !im.noIndexes && len(it.index.Indexes) > 0 {
			im.indexes = cmp.Or(im.indexes, catalog.Empty).Merge(it.index)
		}
		return nil
	case k == nil && im.noFunctions:
		return nil
	case k == nil:
		return im.to.store(ctx, it.library, im.p)
	case im.to.Only.IntoDatabase != nil:
		if err := im.one.check(it, im.to.Only); err != nil {
			return err
		}
	}
	if l := im.latest; k.More && l != nil && (l.Name != k.Name || l.Database != k.Database) {
		return fmt.Errorf("more: a part of the key %.100q follows the key %.100q: want the lines in the order of the export", k.Name, l.Name)
	}
	im.latest = &keycopy.Key{Database: k.Database, Name: k.Name}
	if err := im.writeHeld(ctx, k.More); err != nil {
		return err
	}
	chosen := im.to.Only.Has(k.Database, []byte(k.Name))
	if !k.More {
		if im.expired = chosen && k.ExpiresAt > 0 && k.ExpiresAt < now(); im.expired {
			im.p.Expired++
		}
	}
	if im.expired || !chosen {
		return nil
	}
	if im.to.Only.IntoPrefix != "" {
		renamed := *k
		renamed.Name, k = im.to.Only.Rename(k.Name), &renamed
	}
	im.p.count(k)
	if reason := im.to.lacks(ctx, k.Database); reason != nil {
		if k.More {
			return nil
		}
		return im.p.refuse(ctx, k.Database, k.Name, reason)
	}
	im.to.checkNumbers(ctx, k, im.p)
	if !k.More && k.Refused == nil && k.Type != keycopy.String && !k.IsPayload() {
		im.held = k
		return nil
	}
	return im.w.Write(ctx, k)
}
