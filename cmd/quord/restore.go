package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/migrate"
	"github.com/quorddb/quord/internal/cli/moment"
	destination "github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/record"
)

const aboutTime = "TIME is 14:02, \"yesterday 14:02:59\", \"2027-01-05 14:02 UTC\", \"10 minutes ago\" or the like; without a zone it is local."

// parseMoment parses the value of --at.
func (a *app) parseMoment(text string, now time.Time) (m archive.Moment, err error) {
	if strings.EqualFold(strings.TrimSpace(text), "latest") {
		return m, nil
	}
	if p, err := history.ParsePosition(strings.TrimSpace(text)); err == nil {
		return archive.Moment{Before: &p}, nil
	}
	if m.Time, err = moment.ParseLocal(text, now, os.LookupEnv); err != nil {
		return m, usagef("--at %.100q: %w; or a position of `quord changes`, or latest", text, err)
	}
	if m.Time.After(now.Add(24*time.Hour)) || m.Time.Unix() <= 0 { // the cluster's clocks may be ahead of this one
		return m, usagef("--at %q is %s: want a moment in the past of the cluster", text, moment.Format(m.Time))
	}
	return m, nil
}

// momentText describes a moment for people, in the local zone and in UTC.
func momentText(t time.Time) string {
	text := moment.Format(t.Local())
	if utc := moment.Format(t.UTC()); utc != text {
		text += " (" + utc + ")"
	}
	if age := time.Since(t).Round(time.Second); age >= 0 {
		text += fmt.Sprintf(", %v ago", age)
	}
	return text
}

// restoring is one run of `quord restore`.
type restoring struct {
	*app
	backup.RestoreOptions
	from   *source
	to     *target
	writer client.Login // of to, with the role that the cluster has at the start
	status *progress

	keyspaces, deleteSurplus bool // of a standby
}

func (a *app) restore() *cobra.Command {
	r := &restoring{app: a}
	var at string
	var abandon, follow, noIndexes, missingOnly bool
	cmd := &cobra.Command{
		Use:   "restore SRC",
		Short: "Store a backup, or any moment since, in a running cluster of any size",
		Long: "Verify a backup, and then store it in an empty cluster of any size. Start your programs afterwards.\n" +
			"With --match, --db, --missing-only, --into-db or --into-prefix, programs go on, and only keys and their indexes are restored.\n" +
			"SRC is one backup, or the DEST of `quord backup`, which stands for the latest one there with all keys.\n" +
			"If a restore is interrupted, the same command continues it.\n\n" +
			"--at and --follow need the changes that `quord backup --follow` writes.\n" + aboutTime + "\n\n" + aboutS3,
		Example: "  quord restore /var/backups/quord\n  quord restore s3://backups/quord --identity key.txt --users --at latest\n" +
			"  quord restore /var/backups/quord --at 14:02 --match user:7 --db 0 --replace\n" +
			"  quord restore /var/backups/quord --at 14:02 --db 1 --missing-only\n  quord restore /var/backups/quord --db 1 --into-db 9\n" +
			"  quord restore s3://backups/quord --follow --addr redis:6379",
		Args: args(cobra.MaximumNArgs(1)),
	}
	r.to = a.targetFlags(cmd)
	open, choose, rename := a.backupSource(cmd), selectionFlags(cmd), renamingFlags(cmd)
	cmd.Flags().StringVar(&at, "at", "", "restore this `TIME`, the moment before a position of \"quord changes\", or the latest one")
	cmd.Flags().BoolVar(&follow, "follow", false, "keep a Redis, or some keys of a cluster, at the latest moment until Ctrl-C or SIGTERM. For a whole cluster, use \"quord standby follow\"")
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "change nothing; only check the files and the cluster, and count the keys")
	cmd.Flags().BoolVar(&r.Replace, "replace", false, "allow a cluster with keys: overwrite the keys and indexes that the backup has")
	cmd.Flags().BoolVar(&missingOnly, "missing-only", false, "allow a cluster with keys: store only the keys and indexes that it lacks, also those that programs have deleted")
	noIndexesFlag(cmd, &noIndexes)
	cmd.Flags().BoolVar(&r.ShiftTTL, "shift-ttl", false, "give keys the time that they had left at the backup; otherwise they expire when they would have")
	cmd.Flags().BoolVar(&r.Users, "users", false, "store the users of the backup in the place of those with the same names")
	cmd.Flags().BoolVar(&r.keyspaces, "keyspaces", false, "with --follow: copy the keyspaces too, as a restore of all keys does")
	cmd.Flags().BoolVar(&r.deleteSurplus, "delete-surplus", false, "with --follow --replace: delete the target's keys that the source lacks, within --match and --db")
	cmd.Flags().BoolVar(&abandon, "abandon", false, "without SRC: give up the unfinished restore or standby; its keys stay")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		timed := cmd.Flags().Changed("at")
		if r.Only, err = choose(); err == nil {
			err = rename(&r.Only)
		}
		switch r.Only.NoIndexes, r.Only.MissingOnly = noIndexes, missingOnly; {
		case err != nil:
			return err
		case r.Only.Into() >= record.Databases && !follow:
			return usagef("--into-db %d: want the number of a database, from 0 to %d", r.Only.Into(), record.Databases-1)
		case missingOnly && (r.Replace || follow):
			return usagef("--missing-only: want none of --replace and --follow")
		case follow && r.Only.IntoDatabase != nil && r.Only.Database == nil:
			return usagef("--into-db with --follow: want --db too, because the keys of two databases may have the same names")
		case abandon == (len(args) == 1):
			return usagef("want either SRC or --abandon")
		case abandon && (timed || follow || r.DryRun || !r.Only.All()):
			return usagef("--abandon: want none of --at, --follow, --dry-run, and the flags that choose or rename keys")
		case r.deleteSurplus && (!follow || !r.Replace):
			return usagef("--delete-surplus: want --follow and --replace too")
		case r.keyspaces && (!follow || !r.Only.All()):
			return usagef("--keyspaces: want --follow too, and none of the flags that choose or rename keys")
		case abandon:
			return a.abandonRestore(cmd, r.to)
		case follow && (timed || r.ShiftTTL):
			return usagef("--follow: want none of --at and --shift-ttl")
		}
		var m archive.Moment
		if timed {
			if m, err = a.parseMoment(at, time.Now()); err != nil {
				return err
			}
		}
		if r.from, err = open(args[0]); err != nil {
			return err
		}
		if err := r.confirmReplace(cmd.Context()); err != nil {
			return err
		}
		r.status = newProgress(a.err)
		defer r.status.show("")
		r.Progress = backup.Progress{Log: r.status, Show: r.status.show}
		switch {
		case follow:
			return r.standby(cmd.Context())
		case timed:
			r.Typed = at
			return r.moment(cmd.Context(), m)
		}
		return r.backup(cmd.Context())
	}
	return cmd
}

// confirmReplace returns nil if the restore may change the keys that the cluster has.
func (r *restoring) confirmReplace(ctx context.Context) error {
	if !r.Replace {
		return nil
	}
	s := restoreStep
	if r.deleteSurplus {
		s = surplusStep
	}
	return r.confirmFound(ctx, s, r.DryRun, func() string { return presentKeys(ctx, r.to, r.Only) })
}

// markWriter binds the restore to the role that the cluster has now. It precedes the reading of the backup, which may take hours.
func (r *restoring) markWriter(ctx context.Context) (err error) {
	if r.writer = r.to.login(3); r.DryRun {
		return nil
	}
	r.writer, err = destination.Marked(ctx, r.writer)
	return err
}

// backup restores a backup as it is.
func (r *restoring) backup(ctx context.Context) error {
	b, err := backup.Choose(ctx, r.from.bucket, r.from.keys, r.err)
	if err == nil {
		err = r.markWriter(ctx)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(r.err, "quord: the backup is %s: %s\n", b.Path(), backupText(b))
	if all, _ := archive.All(ctx, r.from.bucket, nil); len(all) > 0 { // the hint is all that a failure costs
		fmt.Fprintln(r.err, "quord: there is an archive of later changes, which only --at restores, as in --at latest")
	}
	return r.store(ctx, b, restoredJSON{backupJSON: describeBackup(b)})
}

// plan returns the plan for a moment, and tells the user of it.
func (r *restoring) plan(ctx context.Context, m archive.Moment) (*archive.Plan, error) {
	changes, err := r.from.archive(ctx)
	if err != nil {
		return nil, err
	}
	p, err := changes.Plan(ctx, m, r.Log)
	if err != nil {
		return nil, err
	}
	before := ""
	if m.Before != nil {
		before = fmt.Sprintf("just before the change %v of ", m.Before)
	}
	fmt.Fprintf(r.Log, "quord: the moment is %s%s\n", before, momentText(p.Time))
	fmt.Fprintf(r.Log, "quord: the backup before it is %s: %s\n", p.Backup().Path(), backupText(p.Backup()))
	return p, nil
}

// moment restores a backup with the changes up to a moment.
func (r *restoring) moment(ctx context.Context, m archive.Moment) error {
	p, err := r.plan(ctx, m)
	if err == nil {
		err = r.markWriter(ctx)
	}
	if err != nil {
		return err
	}
	begun, err := backup.UnfinishedMoment(ctx, r.to.login(3), r.RestoreOptions)
	if err == nil && !begun.IsZero() && begun.UnixMilli() != p.Time.UnixMilli() {
		fmt.Fprintf(r.Log, "quord: --at %q meant another moment when the unfinished restore began, and it continues with that one\n", r.Typed)
		m = archive.Moment{Time: begun}
		p, err = r.plan(ctx, m)
	}
	if err != nil {
		return err
	}
	if err := p.CheckTarget(ctx, r.to.login(3), r.RestoreOptions); err != nil {
		return err
	}
	built, err := p.Build(ctx, r.Only, r.Progress)
	if err != nil {
		return fmt.Errorf("%w\nnothing was written", err)
	}
	err = r.store(ctx, built.Backup, restoredJSON{backupJSON: describeBackup(p.Backup()), AtMillis: p.Time.UnixMilli(), Changes: built.Changes})
	removed := built.Remove()
	if err != nil && m.Before == nil && strings.Contains(err.Error(), "the same command continues it") { // its TIME may mean another moment by then
		advice := fmt.Sprintf("give it the same moment: --at %q", moment.Format(p.Time))
		briefly, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second) // the user may have pressed Ctrl-C
		defer cancel()
		if m.Time.IsZero() && !p.HasTime(briefly) {
			advice = "that needs the same moment, which a time may not name: if the archive has grown meanwhile, give the restore up, and begin again in an empty cluster"
		}
		err = fmt.Errorf("%w\n%s", err, advice)
	}
	return errors.Join(err, built.Omitted(), removed)
}

// restoredJSON is the output of a restore with --json.
type restoredJSON struct {
	backupJSON
	Stored    int64            `json:"stored"`
	Expired   int64            `json:"expired"`
	Kept      int64            `json:"kept,omitempty"`
	Scripts   int64            `json:"scripts"`
	Libraries int64            `json:"libraries"`
	Indexes   int64            `json:"indexes,omitempty"`
	DryRun    bool             `json:"dry_run"`
	AtMillis  int64            `json:"at_ms,omitempty"`
	Changes   int64            `json:"changes,omitempty"`
	Settings  []backup.Setting `json:"settings,omitempty"`
}

// store stores a backup in the cluster, and prints the result.
func (r *restoring) store(ctx context.Context, b *backup.Backup, result restoredJSON) error {
	done, err := b.Restore(ctx, r.writer, r.RestoreOptions)
	if r.status.show(""); done == nil {
		return err
	}
	r.Only.Match.Warn(r.Log)
	if done.HasUsers() && !r.Users && r.Only.All() {
		fmt.Fprintln(r.err, "quord: the backup has users, which only --users restores")
	}
	if r.Users {
		warnOfOpenUsers(r.err, done.Users())
	}
	if done.Others > 0 {
		fmt.Fprintf(r.Log, "quord: the cluster also keeps %s that the backup lacks\n", plural(done.Others, "key"))
	}
	if r.Only.All() {
		result.Settings = done.Differing
		r.remind(b, done.Differing)
	}
	result.Stored, result.Expired, result.Scripts, result.Libraries = done.Stored, done.Expired, done.Scripts, done.Libraries
	result.Indexes, result.Kept = done.Indexes, done.Kept
	if r.DryRun && !r.to.asJSON {
		for _, k := range done.Examples {
			fmt.Fprintf(r.out, "  %s in database %d\n", shownWord(k.Name), k.Database)
		}
		if more := done.Stored - int64(len(done.Examples)); more > 0 && len(done.Examples) > 0 {
			fmt.Fprintf(r.out, "  and %d more\n", more)
		}
	}
	return errors.Join(err, r.print(result))
}

var plainValue = regexp.MustCompile(`^[\w.-]+$`)

// remind names the settings that a restore does not bring back.
func (r *restoring) remind(b *backup.Backup, differing []backup.Setting) {
	if b.Settings == nil {
		fmt.Fprintln(r.Log, "quord: a restore brings back no settings of `quord set` and CONFIG SET, such as maxmemory and notify-keyspace-events")
	}
	if len(differing) > 0 {
		fmt.Fprintln(r.Log, "quord: a restore brings back no settings. These commands set those that were different at the backup:")
	}
	word := func(value string) string {
		if plainValue.MatchString(value) {
			return value
		}
		return "'" + strings.ReplaceAll(printableLine(value), "'", `'\''`) + "'"
	}
	for _, s := range differing {
		command := "quord set"
		if s.Parameter {
			command = "redis-cli CONFIG SET"
		}
		fmt.Fprintf(r.Log, "  %s %s %s  # now %s\n", command, word(s.Name), word(s.Then), word(s.Now))
	}
}

// printableLine is like printable, but leaves an empty text empty.
func printableLine(text string) string {
	if text == "" {
		return ""
	}
	return printable(text)
}

func (r *restoring) print(result restoredJSON) error {
	if result.DryRun = r.DryRun; r.to.asJSON {
		return printJSON(r.out, result)
	}
	what := []string{plural(result.Stored, "key")}
	if result.Scripts > 0 {
		what = append(what, plural(result.Scripts, "script"))
	}
	if result.Libraries > 0 {
		what = append(what, plural(result.Libraries, "library")+" of functions")
	}
	if result.Indexes > 0 {
		what = append(what, plural(result.Indexes, "index"))
	}
	line := fmt.Sprintf("restored %s from %s", strings.Join(what, ", "), result.Path)
	if r.DryRun {
		line = "would have " + line
	}
	if result.AtMillis != 0 {
		line += " and its later changes, as of " + moment.Format(time.UnixMilli(result.AtMillis))
	}
	if result.Expired > 0 {
		line += fmt.Sprintf("; %s had expired", plural(result.Expired, "key"))
	}
	if result.Kept > 0 {
		line += fmt.Sprintf("; %s existed and stayed the same", plural(result.Kept, "key"))
	}
	_, err := fmt.Fprintln(r.out, line)
	return err
}

func (a *app) abandonRestore(cmd *cobra.Command, t *target) error {
	r, standby, err := backup.Abandon(cmd.Context(), t.login(3), func(source string) error {
		return migrate.AbandonFirstCopy(cmd.Context(), t.login(2), source)
	})
	switch {
	case err != nil:
		return err
	case standby != nil && t.asJSON:
		return printJSON(a.out, standby)
	case standby != nil:
		_, err = fmt.Fprintf(a.out, "the cluster is no longer a standby of %s; its keys stay\n", printable(standby.Source))
		return err
	case t.asJSON:
		return printJSON(a.out, r)
	}
	_, err = fmt.Fprintf(a.out, "the restore of %s is given up; the keys that it has stored stay\n", printable(r.Name))
	if r.Earlier != nil {
		fmt.Fprintf(a.err, "quord: the restore of %s is still unfinished\n", printable(r.Earlier.Name))
	}
	return err
}
