package migrate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// File is a file from which keys are copied.
type File struct {
	In          io.Reader
	Skip        int // the number of lines that an earlier import has stored
	NoFunctions bool
}

// Import stores the keys and libraries of a file. It leaves out keys that have expired since they were written. Its
// error tells with which line the import can continue.
func Import(ctx context.Context, from File, to *Target, p *Progress) error {
	if to.Database != AllDatabases {
		if err := from.checkOneDatabase(); err != nil {
			return err
		}
	}
	w, err := to.writer(ctx, p)
	if err != nil {
		return err
	}
	im := importer{to: to, w: w, p: p, noFunctions: from.NoFunctions}
	lines := from.lines()
	done, first := from.Skip, from.Skip // stored lines; the lines before the present key
	failed := func(err error) error {
		return fmt.Errorf("line %d: %w\nlines 1 to %d are imported: continue with --skip %d", lines.number, err, done, done)
	}
	for {
		it, err := lines.next()
		if errors.Is(err, io.EOF) {
			if err := w.Flush(ctx); err != nil {
				return failed(err)
			}
			return nil
		}
		if err != nil {
			if w.Flush(ctx) == nil {
				done = first
			}
			return failed(err)
		}
		if it.key == nil || !it.key.More {
			first = lines.number - 1
		}
		if err := im.store(ctx, it); err != nil {
			return failed(err)
		}
		if !w.Pending() {
			done = first // the key may go on in the next line
		}
	}
}

func (f File) lines() *lineReader {
	return &lineReader{r: bufio.NewReaderSize(f.In, 1<<16), skip: f.Skip}
}

// checkOneDatabase reads a file ahead of its import, if it can be read twice, and returns an error if it has several
// databases. The import reports all other mistakes.
func (f File) checkOneDatabase() error {
	file, ok := f.In.(io.Seeker)
	if !ok {
		return nil
	}
	start, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return nil // a pipe
	}
	var one oneDatabase
	for lines := f.lines(); ; {
		it, err := lines.next()
		if err != nil {
			break
		}
		if err := one.check(it); err != nil {
			return err
		}
	}
	_, err = file.Seek(start, io.SeekStart)
	return err
}

// oneDatabase prevents that the keys of several databases replace each other in one.
type oneDatabase struct {
	known  bool
	number int
}

func (o *oneDatabase) check(it item) error {
	if it.key == nil {
		return nil
	}
	if o.known && o.number != it.key.Database {
		return fmt.Errorf("--db wants the keys of one database, and the file has those of %d and %d: "+
			"leave out --db, or write a file with `quord export --db`", o.number, it.key.Database)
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

	one     oneDatabase
	expired bool // the first part of the present key had expired
}

func (im *importer) store(ctx context.Context, it item) error {
	k := it.key
	switch {
	case k == nil && im.noFunctions:
		return nil
	case k == nil:
		return im.to.store(ctx, it.library, im.p)
	case im.to.Database != AllDatabases:
		if err := im.one.check(it); err != nil {
			return err
		}
	}
	if !k.More {
		if im.expired = k.ExpiresAt > 0 && k.ExpiresAt < now(); im.expired {
			im.p.Expired++
		}
	}
	if im.expired {
		return nil
	}
	im.p.count(k)
	return im.w.Write(ctx, k)
}
