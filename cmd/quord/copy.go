package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
)

const (
	// maxImportLine is the maximum length of a line of import. A value in base64 takes a third more than its own size.
	maxImportLine = 2 * int(maxInput)
	// maxDatabases bounds the databases without keys in INFO that are read all the same.
	maxDatabases = 64
	// copyProgressEvery is the interval at which export and import update their progress.
	copyProgressEvery = 200 * time.Millisecond
)

// server is the Redis server from which keys are copied. It has a client for each database.
type server struct {
	client.Login
	databases map[int]*client.Client
}

func (t *target) server() *server {
	return &server{Login: client.Login{Addr: t.addr, Password: t.password, Protocol: 2}, databases: map[int]*client.Client{}}
}

// in returns the client for a database. It uses RESP2, which all servers know.
func (s *server) in(database int) *client.Client {
	if s.databases[database] == nil {
		l := s.Login
		l.Database = database
		s.databases[database] = client.New(l, client.ReplyTimeout)
	}
	return s.databases[database]
}

func (s *server) ask(ctx context.Context, database int, commands [][]any) ([]any, error) {
	return s.in(database).Exchange(ctx, commands)
}

func (s *server) close() {
	for _, c := range s.databases {
		c.Close()
	}
}

// keyspace returns the databases that may have keys, and about how many keys there are. The numbers in INFO may be some seconds old, so
// a database without keys there may have some by now.
func (s *server) keyspace(ctx context.Context) (databases []int, keys int64, err error) {
	c := s.in(s.Database)
	reply, err := c.Do(ctx, "INFO", "keyspace")
	if err != nil {
		return nil, 0, err
	}
	text, _ := reply.(string)
	for l := range strings.Lines(text) {
		var database int
		var n int64
		if _, err := fmt.Sscanf(l, "db%d:keys=%d,", &database, &n); err == nil {
			databases, keys = append(databases, database), keys+n
		}
	}
	n, err := s.countDatabases(ctx)
	for database := range min(n, maxDatabases) {
		if !slices.Contains(databases, database) {
			databases = append(databases, database)
		}
	}
	return databases, keys, err
}

// countDatabases returns the number of databases, or 0 if it is unknown, because some providers refuse CONFIG.
func (s *server) countDatabases(ctx context.Context) (int, error) {
	replies, err := s.in(s.Database).Exchange(ctx, [][]any{{"CONFIG", "GET", "databases"}})
	if err != nil {
		return 0, err
	}
	pair, ok := replies[0].([]any)
	if !ok || len(pair) != 2 {
		return 0, nil
	}
	n, _ := strconv.Atoi(fmt.Sprint(pair[1]))
	return n, nil
}

// each calls yield for all keys of the database, or of all databases if it is negative.
func (s *server) each(ctx context.Context, database int, match string, p *copying, yield func(*keycopy.Key) error) error {
	databases, keys, err := s.keyspace(ctx)
	if err != nil {
		return err
	}
	if database >= 0 {
		databases, keys = []int{database}, 0
	}
	if match == "" {
		p.total = keys
	}
	for _, db := range databases {
		r := keycopy.Reader{Ask: s.in(db).Exchange, Database: db, Match: match}
		var refused error // by yield
		err := r.Each(ctx, func(k *keycopy.Key) error {
			p.count(k)
			refused = yield(k)
			return refused
		})
		if err != nil && !errors.Is(err, refused) {
			return fmt.Errorf("read %s: %w", s.Addr, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copying counts keys and shows the progress.
type copying struct {
	*progress
	keys, total   int64    // keys that were read, and all keys of the source; total is 0 if it is unknown
	same, deleted int64    // those that the target had already, and those that the source has no more
	refused       int64    // those that cannot be copied
	refusals      []string // the first of them, with the reasons
	start, shown  time.Time
}

func (a *app) newCopying() *copying {
	p := &copying{progress: newProgress(a.err)}
	p.reset()
	return p
}

// reset begins to count again.
func (p *copying) reset() {
	now := time.Now()
	*p = copying{progress: p.progress, start: now, shown: now}
}

const (
	// maxRefusals bounds the keys that are listed because they cannot be copied, and maxShownName the bytes of their names.
	maxRefusals  = 100
	maxShownName = 100
)

// refuse counts a key that cannot be copied.
func (p *copying) refuse(_ context.Context, database int, name string, reason error) error {
	if p.refused++; p.refused <= maxRefusals {
		if len(name) > maxShownName {
			name = name[:maxShownName] + "..."
		}
		p.refusals = append(p.refusals, fmt.Sprintf("\n  %q in database %d: %v", name, database, reason))
	}
	return nil
}

// missing returns an error that lists the keys that could not be copied, or nil if there are none.
func (p *copying) missing() error {
	if p.refused == 0 {
		return nil
	}
	more := ""
	if n := p.refused - int64(len(p.refusals)); n > 0 {
		more = fmt.Sprintf("\n  and %d more", n)
	}
	return fmt.Errorf("%s cannot be copied; all others are copied:%s%s", plural(p.refused, "key"), strings.Join(p.refusals, ""), more)
}

func (p *copying) count(k *keycopy.Key) {
	if !k.More {
		p.keys++
	}
	now := time.Now()
	if !p.live || now.Sub(p.shown) < copyProgressEvery {
		return
	}
	p.shown = now
	rate := float64(p.keys) / now.Sub(p.start).Seconds()
	line := fmt.Sprintf("%s, %.0f/s", plural(p.keys, "key"), rate)
	if p.total > p.keys {
		line = fmt.Sprintf("%d of about %s, %.0f/s, %s left", p.keys, plural(p.total, "key"), rate, seconds(int64(float64(p.total-p.keys)/rate)))
	}
	p.show(line)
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
		s, p := t.server(), a.newCopying()
		defer s.close()
		defer p.show("")
		write := func(out io.Writer) error {
			w := bufio.NewWriter(out)
			var line []byte
			err := s.each(cmd.Context(), database, match, p, func(k *keycopy.Key) (err error) {
				if k.Refused != nil {
					return p.refuse(cmd.Context(), k.Database, k.Name, k.Refused)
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
			return p.missing()
		}
		if err := writeFile(args[0], write); err != nil {
			return err
		}
		p.show("")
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
func (a *app) copied(t *target, what string, p *copying, dryRun bool) error {
	copied := p.keys - p.same - p.refused
	if t.asJSON {
		err := printJSON(a.out, struct {
			Keys    int64 `json:"keys"`
			Same    int64 `json:"same"`
			Deleted int64 `json:"deleted"`
			Refused int64 `json:"refused"`
			DryRun  bool  `json:"dry_run"`
		}{copied, p.same, p.deleted, p.refused, dryRun})
		return errors.Join(err, p.missing())
	}
	would := ""
	if dryRun {
		would = "would have "
	}
	line := would + what + " " + plural(copied, "key")
	if p.same > 0 {
		line += fmt.Sprintf("; %s had the same value already", plural(p.same, "key"))
	}
	if p.deleted > 0 {
		line += fmt.Sprintf("; %sdeleted %s", would, plural(p.deleted, "key"))
	}
	_, err := fmt.Fprintln(a.out, line)
	return errors.Join(err, p.missing())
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
		p, to := a.newCopying(), t.server()
		defer to.close()
		defer p.show("")
		w := &keycopy.Writer{Ask: to.ask, Refused: p.refuse}
		if dryRun {
			w.Ask = func(context.Context, int, [][]any) ([]any, error) { return nil, nil }
		}
		if from != "" {
			var m *migration
			if m, err = newMigration(from); err != nil {
				return err
			}
			defer m.from.close()
			m.to, m.p, m.writer = to, p, w
			if err = m.remember(cmd.Context()); err != nil {
				return err
			}
			if follow {
				err = a.follow(cmd.Context(), m)
			} else {
				err = m.copy(cmd.Context())
			}
		} else {
			err = a.importFile(cmd.Context(), args[0], skip, p, w)
		}
		p.show("")
		if err != nil {
			return err
		}
		return a.copied(t, "imported", p, dryRun)
	}
	return cmd
}

// importFile stores the keys in a file. Its error tells with which line the import can continue.
func (a *app) importFile(ctx context.Context, path string, skip int, p *copying, w *keycopy.Writer) error {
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
		p.count(k)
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
