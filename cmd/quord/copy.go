package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/migrate"
)

const (
	// maxImportLine is the maximum length of a line of import. A value in base64 takes a third more than its own size.
	maxImportLine = 2 * int(maxInput)
)

func (t *target) server() *migrate.Server {
	return migrate.NewServer(client.Login{Addr: t.addr, Password: t.password, Protocol: 2})
}

func (a *app) export() *cobra.Command {
	var match string
	var database int
	cmd := &cobra.Command{
		Use:   "export FILE",
		Short: "Write keys to a file as JSON Lines; - is standard output",
		Long: "Write all keys with their values to a file, one JSON object per line; - is standard output. `quord import` reads them.\n" +
			"Clients may go on writing: each value is one that the key had meanwhile, but large collections are read in parts.\n" +
			"With --addr of a Redis server, its keys are written.",
		Args: args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().StringVar(&match, "match", "", "only keys that match this `pattern` (* ? [a-z] as in Redis)")
	cmd.Flags().IntVar(&database, "db", -1, "only the keys of this database, a `number` (-1: all)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		status := newProgress(a.err)
		s, p := t.server(), migrate.NewProgress(status, status.show)
		defer s.Close()
		defer status.show("")
		write := func(out io.Writer) error {
			w := bufio.NewWriter(out)
			var line []byte
			err := s.Each(cmd.Context(), database, match, p, func(k *keycopy.Key) (err error) {
				if k.Refused != nil {
					return p.Refuse(cmd.Context(), k.Database, k.Name, k.Refused)
				}
				if line, err = keycopy.AppendLine(line[:0], k); err == nil {
					_, err = w.Write(line)
				}
				return err
			})
			return errors.Join(err, w.Flush())
		}
		if args[0] == "-" {
			if err := write(a.out); err != nil {
				return err
			}
			return p.Missing()
		}
		if err := writeFile(args[0], write); err != nil {
			return err
		}
		status.show("")
		return a.copied(t, "exported", p, false)
	}
	return cmd
}

// writeFile creates a file, or replaces it once write has succeeded. Only its owner may read it, because it holds data.
func writeFile(path string, write func(io.Writer) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".part*")
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

// copied prints the result of export and import. It returns an error if keys are missing.
func (a *app) copied(t *target, what string, p *migrate.Progress, dryRun bool) error {
	copied := p.Keys - p.Same - p.Refused
	if t.asJSON {
		err := printJSON(a.out, struct {
			Keys    int64 `json:"keys"`
			Same    int64 `json:"same"`
			Deleted int64 `json:"deleted"`
			Refused int64 `json:"refused"`
			DryRun  bool  `json:"dry_run"`
		}{copied, p.Same, p.Deleted, p.Refused, dryRun})
		return errors.Join(err, p.Missing())
	}
	would := ""
	if dryRun {
		would = "would have "
	}
	line := would + what + " " + plural(copied, "key")
	if p.Same > 0 {
		line += fmt.Sprintf("; %s had the same value already", plural(p.Same, "key"))
	}
	if p.Deleted > 0 {
		line += fmt.Sprintf("; %sdeleted %s", would, plural(p.Deleted, "key"))
	}
	_, err := fmt.Fprintln(a.out, line)
	return errors.Join(err, p.Missing())
}

func (a *app) importKeys() *cobra.Command {
	var from string
	var skip int
	var dryRun, follow bool
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Store keys from a file of `quord export`, or from a running Redis server",
		Long: "Store the keys from a file of JSON Lines, as `quord export` writes it; - is standard input. Keys that exist already are\n" +
			"replaced, and other keys stay.\n\n" +
			"With --from, copy the keys of a running Redis server instead. A second copy writes only the keys that differ, and deletes\n" +
			"those that an earlier one has copied and the server does not have any more.",
		Example: "  quord import keys.jsonl\n" +
			"  quord import --from redis://10.0.0.5:6379             all databases\n" +
			"  quord import --from redis://:PASSWORD@10.0.0.5:6379/3  only database 3\n" +
			"  quord import --from redis://10.0.0.5:6379 --follow            until programs use the cluster",
		Args: args(cobra.MaximumNArgs(1)),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().StringVar(&from, "from", "", "copy the keys of this server, a `URL` such as redis://user:password@host:port/database")
	cmd.Flags().IntVar(&skip, "skip", 0, "skip this `number` of lines, to continue an import that has failed")
	cmd.Flags().BoolVar(&follow, "follow", false, "with --from: go on copying what changes there, until Ctrl-C or SIGTERM")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "change nothing; only compare and count the keys")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if (from == "") == (len(args) == 0) {
			return usagef("want either a file or --from")
		}
		if skip < 0 || skip > 0 && from != "" {
			return usagef("--skip %d: want 0 or more, and a file", skip)
		}
		if follow && (from == "" || dryRun) {
			return usagef("--follow: want --from too, and no --dry-run")
		}
		status := newProgress(a.err)
		p, to := migrate.NewProgress(status, status.show), t.server()
		defer to.Close()
		defer status.show("")
		w := &keycopy.Writer{Ask: to.Ask, Refused: p.Refuse}
		if dryRun {
			w.Ask = func(context.Context, int, [][]any) ([]any, error) { return nil, nil }
		}
		if from != "" {
			err = importServer(cmd.Context(), from, to, follow, p, w)
		} else {
			err = a.importFile(cmd.Context(), args[0], skip, p, w)
		}
		status.show("")
		if err != nil {
			return err
		}
		return a.copied(t, "imported", p, dryRun)
	}
	return cmd
}

// importServer copies the keys of the server at a URL.
func importServer(ctx context.Context, url string, to *migrate.Server, follow bool, p *migrate.Progress, w *keycopy.Writer) error {
	l, named, err := client.ParseURL(url)
	if err != nil {
		return usagef("--from: %w", err)
	}
	from, database := migrate.NewServer(l), -1
	defer from.Close()
	if named {
		database = l.Database
	}
	m, err := migrate.New(ctx, from, to, database, w, p)
	if err != nil {
		return err
	}
	if follow {
		return m.Follow(ctx)
	}
	return m.Run(ctx)
}

// importFile stores the keys in a file. Its error tells with which line the import can continue.
func (a *app) importFile(ctx context.Context, path string, skip int, p *migrate.Progress, w *keycopy.Writer) error {
	in := a.in
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		in = f
	}
	lines := bufio.NewReaderSize(in, 1<<16)
	done, first := skip, 0 // stored lines; the first line of the present key, from 0
	failed := func(number int, err error) error {
		return fmt.Errorf("line %d: %w\nlines 1 to %d are imported: continue with --skip %d", number+1, err, done, done)
	}
	for number := 0; ; number++ {
		b, err := readLine(lines)
		if errors.Is(err, io.EOF) {
			if err := w.Flush(ctx); err != nil {
				return failed(number, err)
			}
			return nil
		}
		if err != nil {
			return failed(number, err)
		}
		if number < skip || len(b) == 0 {
			continue
		}
		k, err := keycopy.ParseLine(b)
		if err != nil {
			if w.Flush(ctx) == nil {
				done = first
			}
			return failed(number, err)
		}
		if !k.More {
			first = number
		}
		p.Count(k)
		if err := w.Write(ctx, k); err != nil {
			return failed(number, err)
		}
		if !w.Pending() {
			done = first // the key may go on in the next line
		}
	}
}

// readLine returns the next line without its end. It returns io.EOF after the last one.
func readLine(r *bufio.Reader) (line []byte, err error) {
	for {
		part, err := r.ReadSlice('\n')
		if len(line)+len(part) > maxImportLine {
			return nil, fmt.Errorf("longer than %d bytes", maxImportLine)
		}
		line = append(line, part...)
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case err != nil && (!errors.Is(err, io.EOF) || len(line) == 0):
			return nil, err
		}
		for len(line) > 0 && (line[len(line)-1] == '\n' || line[len(line)-1] == '\r') {
			line = line[:len(line)-1]
		}
		return line, nil
	}
}
