package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/redisfile"
	"github.com/quorddb/quord/internal/cli/tempdir"
)

// importDump stores the content of Redis's own files. It stores nothing if they are damaged.
func importDump(ctx context.Context, from File, to *Target, p *Progress) (err error) {
	if from.Skip > 0 {
		return errors.New("--skip is for JSON Lines, and this is a file of Redis: repeat the whole import")
	}
	w, err := to.writer(ctx, p)
	if err != nil {
		return err
	}
	p.show("reading " + from.Path)
	open := redisfile.Open
	if from.LoadTruncated {
		open = redisfile.OpenTruncated
	}
	d, err := open(ctx, from.Path)
	if err != nil {
		return fmt.Errorf("%w\nnothing is imported", err)
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	if to.Only.IntoDatabase != nil && to.Only.Database == nil && len(d.Databases) > 1 {
		return fmt.Errorf("--db wants the keys of one database, and the file has those of %v: leave out --db, or choose one with --db N --into-db M", slices.Sorted(maps.Keys(d.Databases)))
	}
	if name := strings.TrimSuffix(from.Path, ".gz"); strings.HasSuffix(name, ".base.rdb") || strings.HasSuffix(name, ".base.aof") {
		fmt.Fprintf(p.log, "warning: %s lacks the changes since the last rewrite of the append-only file; its directory has them\n", from.Path)
	}
	if t := d.Tail; t != nil {
		unfinished := "command"
		if t.InTransaction {
			unfinished = "transaction"
		}
		fmt.Fprintf(p.log, "%s is cut off: the unfinished %s at its end (%s) is left out, and the file stays as it is\n", t.Path, unfinished, plural(t.Bytes, "byte"))
	}
	if len(d.Modules) > 0 {
		fmt.Fprintf(p.log, "the data of modules that belongs to no key is left out: %s\n", strings.Join(slices.Sorted(maps.Keys(d.Modules)), ", "))
	}
	p.reset()
	if to.Only.Match == nil && to.Only.Database == nil {
		p.total = d.Keys
	}
	im := newImporter(to, w, p)
	if !im.noIndexes {
		for _, name := range slices.Sorted(maps.Keys(d.Indexes.Omitted)) {
			p.omitIndexes(d.Indexes.Omitted[name], name)
		}
	}
	err = d.Each(ctx, redisfile.Visitor{
		Key:     func(k *keycopy.Key) error { return im.store(ctx, item{key: k}) },
		Library: func(l keycopy.Library) error { return im.store(ctx, item{library: l}) },
		Dropped: func(database int, name string, property keycopy.Property) {
			if to.Only.Has(database, []byte(name)) {
				p.dropped.name(database, to.Only.Rename(name), property)
			}
		},
	})
	if err == nil && !im.noIndexes {
		d.Indexes.Defined, err = to.omitNewer(ctx, d.Indexes.Defined, p)
	}
	if err == nil {
		err = im.store(ctx, item{index: d.Indexes.Defined})
	}
	if err == nil {
		err = im.finish(ctx)
	}
	if err != nil {
		im.discard(ctx)
		return fmt.Errorf("%w\nsome keys may be imported: repeat the import", err)
	}
	return nil
}

// importPipedDump is importDump for a stream of bytes. It keeps them in a temporary file, because they are read twice.
func importPipedDump(ctx context.Context, in io.Reader, from File, to *Target, p *Progress) (err error) {
	dir, err := tempdir.Scratch("quord-input-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Remove()) }()
	f, err := os.CreateTemp(dir.Path, "")
	if err != nil {
		return err
	}
	_, err = io.Copy(f, in)
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("copy the input to a temporary file: %w", err)
	}
	from.Path = f.Name()
	return importDump(ctx, from, to, p)
}
