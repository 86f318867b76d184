package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/spf13/cobra"
)

const aboutS3 = "S3 storage is named as s3://bucket/prefix. It needs the variables AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and\n" +
	"AWS_SECRET_ACCESS_KEY, and uses AWS_REGION and AWS_SESSION_TOKEN."

// backupJSON describes a backup in the output of --json.
type backupJSON struct {
	Path       string `json:"path"`
	Name       string `json:"name"`
	TimeMillis int64  `json:"time_ms"`
	Keys       int64  `json:"keys"`
	Bytes      int64  `json:"bytes"`
	Encrypted  bool   `json:"encrypted"`
}

func describeBackup(b *backup.Backup) backupJSON {
	return backupJSON{b.Path(), b.Name, b.Time.UnixMilli(), b.Keys, b.Size(), b.Encrypted}
}

// backupText describes a backup for people.
func backupText(b *backup.Backup) string {
	text := plural(b.Keys, "key")
	if b.Match != "" {
		text += " that match " + b.Match
	}
	text += fmt.Sprintf(" as of %s UTC, %s", b.Time.UTC().Format(time.DateTime), bytesText(b.Size()))
	if b.Encrypted {
		text += ", encrypted"
	}
	return text
}

func (a *app) backup() *cobra.Command {
	var o backup.TakeOptions
	var keep int
	var to []string
	cmd := &cobra.Command{
		Use:   "backup DEST",
		Short: "Copy one moment of the running cluster to a directory or to S3 storage",
		Long: "Copy the cluster as it is at one moment: its keys, scripts, functions, keyspaces and users. Clients go on meanwhile.\n" +
			"The backup has every write that was acknowledged before, and no half transaction. It is a new folder in DEST.\n\n" + aboutS3,
		Example: "  quord backup /var/backups/quord --keep 7\n  quord backup s3://backups/quord --to age1...",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().IntVar(&keep, "keep", 0, "after a success, delete this cluster's older backups in DEST, until this `number` is left (0: delete none)")
	cmd.Flags().StringArrayVar(&to, "to", nil, "encrypt for this public `key` of age (age1...); may be repeated")
	cmd.Flags().StringVar(&o.Match, "match", "", "only keys that match this `pattern` (* ? [a-z] as in Redis)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		dest, err := bucket.Open(args[0], a.variable)
		switch {
		case err != nil:
			return usageError{err}
		case keep < 0:
			return usagef("--keep %d: want 0 or more", keep)
		case cmd.Flags().Changed("match") && o.Match == "" || len(o.Match) > eval.MaxPattern:
			return usagef("--match: want a pattern of 1 to %d bytes", eval.MaxPattern)
		}
		if o.To, err = backup.ParseRecipients(to); err != nil {
			return usagef("--to: %w", err)
		}
		status := newProgress(a.err)
		o.Version, o.Progress = thisBuild().Version, backup.Progress{Log: status, Show: status.show}
		b, err := backup.Take(cmd.Context(), t.login(3), dest, o)
		status.show("")
		if b == nil {
			return err
		}
		deleted := 0
		if keep > 0 {
			var unpruned error
			deleted, unpruned = b.Prune(cmd.Context(), keep, status)
			err = errors.Join(err, unpruned)
		}
		if t.asJSON {
			return errors.Join(err, printJSON(a.out, struct {
				backupJSON
				Deleted int `json:"deleted"`
			}{describeBackup(b), deleted}))
		}
		fmt.Fprintf(a.out, "%s has %s\n", b.Path(), backupText(b))
		if deleted > 0 {
			fmt.Fprintf(a.out, "deleted %s\n", plural(deleted, "older backup"))
		}
		return err
	}
	return cmd
}

// backupOpener is backup.Open or backup.Choose.
type backupOpener func(context.Context, bucket.Bucket, backup.Identities, io.Writer) (*backup.Backup, error)

// backupSource adds --identity to a verb, and returns the function that opens the backup at a place.
func (a *app) backupSource(cmd *cobra.Command, open backupOpener) func(place string) (*backup.Backup, error) {
	identity := cmd.Flags().String("identity", "", "decrypt with the private key in this `file` of age-keygen")
	return func(place string) (*backup.Backup, error) {
		from, err := bucket.Open(place, a.variable)
		if err != nil {
			return nil, usageError{err}
		}
		var keys backup.Identities
		if *identity != "" {
			if keys, err = backup.ReadIdentities(*identity); err != nil {
				return nil, usagef("--identity: %w", err)
			}
		}
		return open(cmd.Context(), from, keys, a.err)
	}
}

func (a *app) verifyBackup() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "verify-backup SRC",
		Short: "Read all of a backup, and say whether it is intact",
		Long: "Read all files of a backup, compare their checksums, and decode every key. It needs no cluster.\n" +
			"SRC is one backup, or the DEST of `quord backup`, which stands for the latest one there.\n\n" + aboutS3,
		Example: "  quord verify-backup /var/backups/quord",
		Args:    args(cobra.ExactArgs(1)),
	}
	jsonFlag(cmd, &asJSON)
	open := a.backupSource(cmd, backup.Open)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		b, err := open(args[0])
		if err != nil {
			return err
		}
		status := newProgress(a.err)
		_, err = b.Verify(cmd.Context(), backup.Progress{Log: status, Show: status.show})
		status.show("")
		switch {
		case err != nil:
			return err
		case asJSON:
			return printJSON(a.out, struct {
				backupJSON
				Decoded bool `json:"decoded"`
			}{describeBackup(b), !b.Locked()})
		}
		fmt.Fprintf(a.out, "%s is intact: %s\n", b.Path(), backupText(b))
		if b.Locked() {
			fmt.Fprintln(a.out, "only the checksums were compared; with --identity, the keys are decrypted and decoded, too")
		}
		return nil
	}
	return cmd
}

func (a *app) restore() *cobra.Command {
	var o backup.RestoreOptions
	var abandon bool
	cmd := &cobra.Command{
		Use:   "restore SRC",
		Short: "Store a backup in a running cluster of any size",
		Long: "Verify a backup, and then store it in an empty cluster of any size. Start your programs afterwards.\n" +
			"SRC is one backup, or the DEST of `quord backup`, which stands for the latest one there with all keys.\n" +
			"If a restore is interrupted, the same command continues it.\n\n" + aboutS3,
		Example: "  quord restore /var/backups/quord\n  quord restore s3://backups/quord --identity key.txt --users",
		Args:    args(cobra.MaximumNArgs(1)),
	}
	t := a.targetFlags(cmd)
	open := a.backupSource(cmd, backup.Choose)
	cmd.Flags().BoolVar(&o.Replace, "replace", false, "allow a cluster with keys: overwrite those that the backup has")
	cmd.Flags().BoolVar(&o.ShiftTTL, "shift-ttl", false, "give keys the time that they had left at the backup; otherwise they expire when they would have")
	cmd.Flags().BoolVar(&o.Users, "users", false, "store the users of the backup in the place of those with the same names")
	cmd.Flags().BoolVar(&abandon, "abandon", false, "without SRC: give up the unfinished restore; its keys stay")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if abandon == (len(args) == 1) {
			return usagef("want either SRC or --abandon")
		}
		if abandon {
			return a.abandonRestore(cmd, t)
		}
		b, err := open(args[0])
		if err != nil {
			return err
		}
		fmt.Fprintf(a.err, "quord: the backup is %s: %s\n", b.Path(), backupText(b))
		status := newProgress(a.err)
		o.Progress = backup.Progress{Log: status, Show: status.show}
		r, err := b.Restore(cmd.Context(), t.login(3), o)
		status.show("")
		if r == nil {
			return err
		}
		if r.HasUsers() && !o.Users {
			fmt.Fprintln(a.err, "quord: the backup has users, which only --users restores")
		}
		if o.Users {
			warnOfOpenUsers(a.err, r.Users())
		}
		return errors.Join(err, a.restored(t, b, r))
	}
	return cmd
}

func (a *app) abandonRestore(cmd *cobra.Command, t *target) error {
	r, err := backup.Abandon(cmd.Context(), t.login(3))
	switch {
	case err != nil:
		return err
	case t.asJSON:
		return printJSON(a.out, r)
	}
	_, err = fmt.Fprintf(a.out, "the restore of %s is given up; the keys that it has stored stay\n", printable(r.Name))
	return err
}

// restored prints the result of a restore.
func (a *app) restored(t *target, b *backup.Backup, r *backup.Restored) error {
	if t.asJSON {
		return printJSON(a.out, struct {
			backupJSON
			Stored    int64 `json:"stored"`
			Expired   int64 `json:"expired"`
			Scripts   int64 `json:"scripts"`
			Libraries int64 `json:"libraries"`
		}{describeBackup(b), r.Stored, r.Expired, r.Scripts, r.Libraries})
	}
	what := []string{plural(r.Stored, "key")}
	if r.Scripts > 0 {
		what = append(what, plural(r.Scripts, "script"))
	}
	if r.Libraries > 0 {
		what = append(what, strings.Replace(plural(r.Libraries, "library"), "ys", "ies", 1)+" of functions")
	}
	line := fmt.Sprintf("restored %s from %s", strings.Join(what, ", "), b.Path())
	if r.Expired > 0 {
		line += fmt.Sprintf("; %s had expired", plural(r.Expired, "key"))
	}
	_, err := fmt.Fprintln(a.out, line)
	return err
}

// printBackups prints the lines of `quord status` about backups and restores.
func printBackups(w io.Writer, all admin.Backups, now time.Time) {
	age := func(b *admin.Backup) time.Duration {
		return max(now.Sub(time.UnixMilli(b.TimeMillis)), 0).Round(time.Second)
	}
	text := "none yet"
	if b := all.Latest; b != nil {
		text = fmt.Sprintf("%v old: %s, %s, %s", age(b), printable(b.Name), plural(b.Keys, "key"), bytesText(b.Bytes))
	}
	if all.Failed != nil {
		text += fmt.Sprintf("; an attempt %v ago has failed", age(all.Failed))
	}
	fmt.Fprintf(w, "backup   %s\n", text)
	if r := all.Restore; r != nil {
		fmt.Fprintf(w, "restore  of %s is unfinished: %s so far, at chunk %d of %d. No key is evicted until it ends\n",
			printable(r.Name), plural(r.Stored, "key"), r.Chunk+1, r.Chunks)
	}
}
