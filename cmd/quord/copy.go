package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/migrate"
	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/cli/selection"
	destination "github.com/quorddb/quord/internal/cli/target"
)

func (a *app) export() *cobra.Command {
	var from migrate.Source
	var format, fieldTTL string
	cmd := &cobra.Command{
		Use:   "export FILE",
		Short: "Write keys to a file as JSON Lines or RDB; - is standard output",
		Long: "Write all keys with their values to a file, one JSON object per line; - is standard output. `quord import` reads them.\n" +
			"The libraries of functions and the definitions of indexes follow the keys, except with --match. An RDB file gets no indexes.\n" +
			"The keys are those of one moment, although clients go on writing. For that, the user needs the rights of a backup.\n" +
			"With --addr of a Redis server, a Redis Cluster or a Sentinel, its keys are written, but one after the other.",
		Example: "  quord export keys.jsonl\n  quord export - --db 3 --match 'user:*'\n  quord export dump.rdb --format rdb",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	t.databaseFlag(cmd, selection.AllDatabases, "only the keys of this database, a `number` (-1: all)")
	match := matchFlag(cmd, "only keys")
	cmd.Flags().StringVar(&format, "format", "jsonl", "the file's `format`: jsonl, or rdb, which Redis 7 and Valkey load as their dump.rdb")
	cmd.Flags().StringVar(&fieldTTL, "field-ttl", "", "with --format rdb, write the expiries of hash fields for this `server`: "+
		"redis (7.4 and later) or valkey (9 and later); drop leaves them out without an error")
	noFunctionsFlag(cmd, &from.NoFunctions)
	noIndexesFlag(cmd, &from.NoIndexes)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		export := migrate.Export
		file, known := migrate.ParseRDB(fieldTTL)
		switch {
		case !known || fieldTTL != "" && format != "rdb":
			return usagef("--field-ttl %q: want redis, valkey or drop, together with --format rdb", fieldTTL)
		case format == "rdb":
			export = file.Export
		case format != "jsonl":
			return usagef("--format %q: want jsonl or rdb", format)
		case filepath.Ext(args[0]) == ".rdb" && !cmd.Flags().Changed("format"):
			fmt.Fprintln(a.err, "quord: the file gets JSON Lines; for a file that Redis loads, add --format rdb")
		}
		status := newProgress(a.err)
		defer status.show("")
		p := migrate.NewProgress(status, status.show)
		from.Deployment, from.Database = deployment.New(t.login(2)), selection.Number(t.database)
		from.Waits, from.Match = status, pattern.NewSet(*match...)
		defer from.Close()
		write := func(out io.Writer) error { return export(cmd.Context(), &from, out, p) }
		if a.isOutput(args[0]) {
			if err := write(a.out); err != nil {
				return err
			}
			return p.Missing()
		}
		if info, err := os.Stat(args[0]); err == nil && info.Mode().IsRegular() {
			a.mention("the export replaces " + args[0] + " when it is complete")
		}
		if err := writeFile(args[0], write); err != nil {
			return err
		}
		status.show("")
		return a.copied(t, "exported", p, false)
	}
	return cmd
}

func noFunctionsFlag(cmd *cobra.Command, into *bool) {
	cmd.Flags().BoolVar(into, "no-functions", false, "leave out the libraries of functions")
}

func noIndexesFlag(cmd *cobra.Command, into *bool) {
	cmd.Flags().BoolVar(into, "no-indexes", false, "leave out the definitions of the search indexes")
}

// copied prints the result of export and import. It returns an error if keys are missing.
func (a *app) copied(t *target, what string, p *migrate.Progress, dryRun bool) error {
	copied, omitted := p.Copied(), p.OmittedIndexes()
	if t.asJSON {
		err := printJSON(a.out, struct {
			Keys      int64            `json:"keys"`
			Same      int64            `json:"same"`
			Deleted   int64            `json:"deleted"`
			Refused   int64            `json:"refused"`
			Expired   int64            `json:"expired,omitempty"`
			Libraries int64            `json:"libraries,omitempty"`
			Indexes   int64            `json:"indexes,omitempty"`
			Omitted   []string         `json:"omitted_indexes,omitempty"`
			DryRun    bool             `json:"dry_run"`
			Differing []differenceJSON `json:"differing,omitempty"`
		}{copied, p.Same, p.Deleted, p.Refused, p.Expired, p.Libraries, p.Indexes, omitted, dryRun, differencesJSON(p.Differences)})
		return errors.Join(err, p.Missing())
	}
	a.printDifferences(p)
	would := ""
	if dryRun {
		would = "would have "
	}
	line := would + what + " " + plural(copied, "key")
	if p.Libraries > 0 {
		line += " and " + plural(p.Libraries, "library") + " of functions"
	}
	if p.Indexes > 0 {
		line += " and " + plural(p.Indexes, "index")
	}
	if len(omitted) > 0 {
		line += fmt.Sprintf("; %somitted %s", would, plural(int64(len(omitted)), "index"))
	}
	if p.Expired > 0 {
		line += fmt.Sprintf("; %s had expired", plural(p.Expired, "key"))
	}
	if p.Same > 0 {
		line += fmt.Sprintf("; %s had the same value already", plural(p.Same, "key"))
	}
	if p.Deleted > 0 {
		line += fmt.Sprintf("; %sdeleted %s", would, plural(p.Deleted, "key"))
	}
	_, err := fmt.Fprintln(a.out, line)
	return errors.Join(err, p.Missing())
}

// differenceJSON is a key that a dry run would change. Its name has the escapes of the text output.
type differenceJSON struct {
	Database int    `json:"db"`
	Key      string `json:"key"`
	How      string `json:"how"`
}

func differencesJSON(all []migrate.Difference) (out []differenceJSON) {
	for _, d := range all {
		out = append(out, differenceJSON{d.Database, shownWord([]byte(d.Name)), d.How})
	}
	return out
}

// printDifferences names the first keys that a dry run would change.
func (a *app) printDifferences(p *migrate.Progress) {
	for _, d := range differencesJSON(p.Differences) {
		fmt.Fprintf(a.out, "  %-9s  %s in database %d\n", d.How, d.Key, d.Database)
	}
	if more := p.Copied() + p.Deleted - int64(len(p.Differences)); more > 0 && len(p.Differences) > 0 {
		fmt.Fprintf(a.out, "  and %d more\n", more)
	}
}

func (a *app) importKeys() *cobra.Command {
	var from string
	var skip int
	var dryRun, follow, replace bool
	var only selection.Keys
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Store keys from a file of `quord export` or of Redis, or from a running Redis server",
		Long: "Store the keys, functions and indexes from a file of JSON Lines, as `quord export` writes it; - is standard input. Keys that\n" +
			"have expired since the export are left out. The objects may also stand in one JSON array.\n\n" +
			"If the cluster has keys among the chosen ones, the import needs --replace. But the same command continues an interrupted\n" +
			"first copy. --match and --into-prefix leave out functions and indexes.\n\n" +
			"FILE may also be an RDB file, an append-only file or its directory, of Redis or Valkey. Nothing is stored if it is\n" +
			"damaged. Any file may be compressed with gzip.\n\n" +
			"With --from, copy those of a running Redis server instead. A node of a Redis Cluster stands for all its masters, and a\n" +
			"Sentinel for its master. A second copy writes only the keys that differ, and deletes those that an earlier one has\n" +
			"copied and the server does not have any more.\n\n" +
			"Redis and Valkey do not tell the definitions of their search indexes, except in the commands of an append-only file.\n" +
			"The import names the indexes that it omits. Create them again with FT.CREATE.\n\n" +
			"The URL takes these options after a ?, with & between them:\n" +
			"  master_name=NAME            the master, if a Sentinel has several\n" +
			"  sentinel_password=PASSWORD  if it differs from the master's\n" +
			"  cacert=FILE                 with rediss://: a private CA\n" +
			"  cert=FILE, key=FILE         with rediss://: a client certificate",
		Example: "  quord import keys.jsonl\n" +
			"  quord import dump.rdb\n" +
			"  quord import /var/lib/redis/appendonlydir\n" +
			"  quord import --from redis://10.0.0.5:6379              all databases\n" +
			"  quord import --from redis://:PASSWORD@10.0.0.5:6379/3  only database 3\n" +
			"  quord import --from redis://10.0.0.5:6379/0 --db 3     database 0 into database 3\n" +
			"  quord import --from redis://10.0.0.5:6379 --follow     until programs use the cluster\n" +
			"  quord import --from redis://10.0.0.5:6379 --match 'shop:*'\n" +
			"  quord import --from redis://10.0.0.6:6379 --into-prefix mail:\n" +
			"  quord import --from 'rediss://cache:6379?cacert=ca.pem&cert=me.pem&key=me.key'",
		Args: args(cobra.MaximumNArgs(1)),
	}
	t := a.targetFlags(cmd)
	t.databaseFlag(cmd, selection.AllDatabases, "store the keys in this database, a `number`; they are those of the file's only database, "+
		"or of the one that --from names, or else of this one. With --into-db, it only chooses them (-1: each key keeps its database)")
	cmd.Flags().StringVar(&from, "from", "", "copy the keys of this server, a `URL` such as redis://user:password@host:port/database")
	cmd.Flags().IntVar(&skip, "skip", 0, "skip this `number` of lines, to continue an import that has failed")
	cmd.Flags().BoolVar(&follow, "follow", false, "with --from: go on copying what changes there, until Ctrl-C or SIGTERM")
	cmd.Flags().BoolVar(&replace, "replace", false, "allow keys among the chosen ones: the keys of the source overwrite them, and other keys stay")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "change nothing; only compare and count the keys, and name the first that differ")
	noFunctionsFlag(cmd, &only.NoFunctions)
	noIndexesFlag(cmd, &only.NoIndexes)
	match, rename := matchFlag(cmd, "only keys"), renamingFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		switch {
		case (from == "") == (len(args) == 0):
			return usagef("want either a file or --from")
		case from == "" && strings.Contains(args[0], "://"):
			return usagef("the argument is a URL: want --from before it")
		case skip < 0 || skip > 0 && from != "":
			return usagef("--skip %d: want 0 or more, and a file", skip)
		case follow && (from == "" || dryRun):
			return usagef("--follow: want --from too, and no --dry-run")
		}
		if only.Match, err = parseMatch(*match); err == nil {
			err = rename(&only)
		}
		if err != nil {
			return err
		}
		var server *client.Login
		if server, err = a.chooseDatabases(&only, t, cmd.Flags().Changed("db"), from); err != nil {
			return err
		}
		status := newProgress(a.err)
		defer status.show("")
		p := migrate.NewProgress(status, status.show)
		login := t.login(2)
		if follow {
			login = destination.Following(login)
		} else if dryRun {
			login = destination.Looking(login)
		}
		to := migrate.NewTarget(login, only)
		to.DryRun = dryRun
		defer to.Close()
		file := migrate.File{Path: strings.Join(args, ""), Stdin: a.in, Skip: skip}
		origin, run := file.Origin(), func() error { return migrate.Import(cmd.Context(), file, to, p) }
		if server != nil {
			source := &migrate.Source{Deployment: deployment.New(*server), Keys: only}
			defer source.Close()
			source.Waits, origin = status, migrate.Origin{Name: source.Name()}
			run = func() error { return importServer(cmd.Context(), source, to, follow, p) }
		} else if _, err := os.Stat(file.Path); err != nil && file.Path != "-" {
			return err
		}
		if only.ByName() && !(only.NoFunctions && only.NoIndexes) {
			fmt.Fprintln(status, "quord: with --match or --into-prefix, no functions or indexes are copied")
		}
		if err = a.allowImport(cmd.Context(), t, to, origin, replace); err == nil {
			err = run()
		}
		status.show("")
		if follow && client.Code(err) == client.ReadOnly {
			return fmt.Errorf("%w\nin a promoted standby, --follow could undo the writes of programs. An import without it still works there", err)
		}
		if err != nil {
			return err
		}
		return a.copied(t, "imported", p, dryRun)
	}
	return cmd
}

// allowImport returns nil if an import may change the keys of its target. A dry run only prints the objections, and needs no node.
func (a *app) allowImport(ctx context.Context, t *target, to *migrate.Target, from migrate.Origin, replace bool) error {
	switch err := to.Claim(ctx, from, replace); {
	case err != nil && !to.DryRun:
		return err
	case errors.Is(err, migrate.ErrHasKeys):
		fmt.Fprintf(a.err, "quord: %v\n", err)
	case replace:
		return a.confirmFound(ctx, importStep, to.DryRun, func() string { return presentKeys(ctx, t, to.Only) })
	}
	return nil
}

// chooseDatabases sets the databases of an import, and returns the server of --from, or nil. given tells that the user has typed --db.
func (a *app) chooseDatabases(only *selection.Keys, t *target, given bool, from string) (server *client.Login, err error) {
	database := selection.Number(t.database)
	if t.database == 0 && !given { // many URLs end in /0 without meaning to choose
		database = nil
	}
	chooses := only.IntoDatabase != nil // --db then names the database of the source
	switch {
	case chooses && database != nil && t.named:
		return nil, usagef("--into-db: --addr names the database %d: want one", t.database)
	case chooses:
		only.Database = database
	case from != "":
		only.Database, only.IntoDatabase = database, database
	default:
		only.IntoDatabase = database
	}
	if from == "" {
		return nil, nil
	}
	l, named, err := client.ParseAddress(from)
	switch {
	case err != nil:
		return nil, usagef("--from: %w", err)
	case named && chooses && database != nil && *database != l.Database:
		return nil, usagef("--db %d: --from names the database %d: want one", *database, l.Database)
	case named:
		only.Database = new(l.Database)
	case chooses && database == nil:
		return nil, usagef("--into-db with --from: want --db too, because the keys of two databases may have the same names")
	}
	a.warnOfDamage(&l)
	l.Foreign = true
	return &l, nil
}

// importServer copies the keys of a running server.
func importServer(ctx context.Context, from *migrate.Source, to *migrate.Target, follow bool, p *migrate.Progress) error {
	m, err := migrate.New(ctx, from, to, p)
	if err != nil {
		return err
	}
	if follow {
		return m.Follow(ctx)
	}
	return m.Run(ctx)
}
