package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/duration"
	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/spf13/cobra"
)

const aboutS3 = "S3 storage is named as s3://bucket/prefix. It needs the variables AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and\n" +
	"AWS_SECRET_ACCESS_KEY, and uses AWS_REGION and AWS_SESSION_TOKEN. Credentials that expire can come from the file\n" +
	"AWS_SHARED_CREDENTIALS_FILE instead, with AWS_PROFILE."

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
	var follow, dryRun bool
	var every string
	var to []string
	cmd := &cobra.Command{
		Use:   "backup DEST",
		Short: "Copy one moment of the running cluster to a directory or to S3 storage",
		Long: "Copy the cluster as it is at one moment: its keys, scripts, functions, indexes, keyspaces and users. Clients go on meanwhile.\n" +
			"The backup has every write that was acknowledged before, and no half transaction. It is a new folder in DEST.\n\n" +
			"With --follow it goes on: it writes all changes to DEST, about once a second, and takes a backup each day.\n" +
			"Then `quord restore --at` brings back any moment. That needs `quord set history 1h`.\n\n" + aboutS3,
		Example: "  quord backup /var/backups/quord --keep 7\n  quord backup s3://backups/quord --to age1...\n  quord backup s3://backups/quord --keep 7 --follow",
		Args: func(cmd *cobra.Command, given []string) error {
			if len(given) == 2 && (given[0] == "list" || given[0] == "ls") {
				return usagef("this verb takes a backup: want `quord list-backups DEST`")
			}
			return args(cobra.ExactArgs(1))(cmd, given)
		},
	}
	t := a.targetFlags(cmd)
	cmd.Flags().IntVar(&keep, "keep", 0, "after a success, delete this cluster's older backups in DEST, until this `number` is left (0: delete none)")
	cmd.Flags().StringArrayVar(&to, "to", nil, "encrypt for this public `key` of age (age1...); may be repeated")
	match := matchFlag(cmd, "only keys")
	cmd.Flags().BoolVar(&follow, "follow", false, "go on writing all changes, and taking backups, until Ctrl-C or SIGTERM")
	cmd.Flags().StringVar(&every, "every", "24h", "with --follow: the `interval` of the backups")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "take no backup; only show its place, and whether --keep would delete others")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		dest, err := bucket.Open(args[0], a.variable)
		switch {
		case err != nil:
			return usageError{err}
		case keep < 0:
			return usagef("--keep %d: want 0 or more", keep)
		case follow && len(*match) > 0:
			return usagef("--follow: want no --match; `quord restore` can choose keys later")
		case !follow && cmd.Flags().Changed("every"):
			return usagef("--every: want --follow too")
		}
		interval, err := duration.Parse(every)
		if err != nil || interval < time.Second {
			return usagef("--every %q: want a second or more, such as 6h or 7d", every)
		}
		if o.Match, err = parseMatch(*match); err != nil {
			return err
		}
		if o.To, err = backup.ParseRecipients(to); err != nil {
			return usagef("--to: %w", err)
		}
		if err := a.confirmFound(cmd.Context(), strayStep, dryRun, func() string { return strayDirectory(args[0]) }); err != nil {
			return err
		}
		if err := a.confirmFound(cmd.Context(), pruneStep, dryRun, func() string { return surplusBackups(cmd.Context(), dest, keep) }); err != nil {
			return err
		}
		if dryRun && t.asJSON {
			return printJSON(a.out, map[string]any{"path": dest.Path(""), "dry_run": true})
		}
		if dryRun {
			_, err := fmt.Fprintf(a.out, "would take a backup of %s into %s\n", t.addr, dest.Path(""))
			return err
		}
		status := newProgress(a.err)
		o.Version, o.Progress = thisBuild().Version, backup.Progress{Log: status, Show: status.show}
		if follow {
			defer status.show("")
			return archive.Follow(cmd.Context(), t.login(3), dest, archive.FollowOptions{
				Every: interval, Keep: keep, To: o.To, Version: o.Version, Progress: o.Progress,
				Taken: func(b *backup.Backup, deleted int) {
					status.show("")
					_ = a.taken(t, b, deleted) // the archive matters more than its report
				},
			})
		}
		b, err := backup.Take(cmd.Context(), t.login(3), dest, o)
		status.show("")
		if b == nil {
			return err
		}
		o.Match.Warn(status)
		deleted := 0
		if keep > 0 && err == nil { // a supervisor repeats a failed command, and each run would delete another backup
			deleted, err = b.Prune(cmd.Context(), keep, status)
		}
		return errors.Join(err, a.taken(t, b, deleted))
	}
	return cmd
}

// taken prints the result of a backup.
func (a *app) taken(t *target, b *backup.Backup, deleted int) error {
	if t.asJSON {
		return printJSON(a.out, struct {
			backupJSON
			Deleted int `json:"deleted"`
		}{describeBackup(b), deleted})
	}
	fmt.Fprintf(a.out, "%s has %s\n", b.Path(), backupText(b))
	if deleted > 0 {
		fmt.Fprintf(a.out, "deleted %s\n", plural(deleted, "older backup"))
	}
	return nil
}

// source is the SRC of a verb.
type source struct {
	bucket bucket.Bucket
	keys   backup.Identities
	// If SRC is the folder of a backup or of an archive, folder is its name, and dest has it. Otherwise dest is bucket.
	dest   bucket.Bucket
	folder string
}

// backupSource adds --identity to a verb, and returns the function that opens a place.
func (a *app) backupSource(cmd *cobra.Command) func(place string) (*source, error) {
	identities := cmd.Flags().StringArray("identity", nil, "decrypt with the private key in this `file` of age-keygen; may be repeated")
	return func(place string) (s *source, err error) {
		s = new(source)
		if s.bucket, err = bucket.Open(place, a.variable); err != nil {
			return nil, usageError{err}
		}
		for _, file := range *identities {
			if file == "" {
				continue
			}
			keys, err := backup.ReadIdentities(file)
			if err != nil {
				return nil, usagef("--identity: %w", err)
			}
			s.keys = append(s.keys, keys...)
		}
		s.dest = s.bucket
		if parent, name := path.Split(strings.TrimRight(filepath.ToSlash(place), "/")); archive.IsFolder(name) && parent != "s3://" {
			s.folder = name
			s.dest, err = bucket.Open(cmp.Or(parent, "."), a.variable)
		}
		return s, err
	}
}

func (s *source) archive(ctx context.Context) (*archive.Archive, error) {
	return archive.Open(ctx, s.dest, s.folder, s.keys)
}

// verify verifies a backup in SRC. If that has only some keys, a restore takes another one, so it is verified too.
func (s *source) verify(ctx context.Context, b *backup.Backup, replay bool, p backup.Progress) (*backup.Content, error) {
	check := func(b *backup.Backup) (*backup.Content, error) {
		if replay {
			return archive.Rehearse(ctx, b, p)
		}
		return b.Verify(ctx, p)
	}
	if b.Match != "" {
		if chosen, err := backup.Choose(ctx, s.bucket, s.keys, io.Discard); err == nil && chosen.Name != b.Name {
			if _, err := check(chosen); err != nil {
				return nil, err
			}
		}
	}
	return check(b)
}

// verifyArchives reads the archives in SRC, and returns their moments.
func (s *source) verifyArchives(ctx context.Context, replay bool, p backup.Progress) (moments []archive.Range, err error) {
	all, err := archive.All(ctx, s.bucket, s.keys)
	for i := 0; i < len(all) && err == nil; i++ {
		var some []archive.Range
		some, err = all[i].Verify(ctx, replay, p)
		moments = append(moments, some...)
	}
	return moments, err
}

func (a *app) verifyBackup() *cobra.Command {
	var asJSON, noReplay bool
	cmd := &cobra.Command{
		Use:   "verify-backup SRC",
		Short: "Read all of a backup, and say whether it is intact",
		Long: "Read all files of a backup, compare their checksums, and try its keys and indexes in a temporary store. It needs no cluster.\n" +
			"SRC is one backup, or the DEST of `quord backup`, which stands for the latest one there, and its archive of changes.\n" +
			"The changes are replayed from each backup up to the next one, as a restore would do it.\n\n" + aboutS3,
		Example: "  quord verify-backup /var/backups/quord",
		Args:    args(cobra.ExactArgs(1)),
	}
	jsonFlag(cmd, &asJSON)
	cmd.Flags().BoolVar(&noReplay, "no-replay", false, "only read and decode the files; that is faster, and needs no room in TMPDIR")
	open := a.backupSource(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		from, err := open(args[0])
		if err != nil {
			return err
		}
		b, err := backup.Open(cmd.Context(), from.bucket, from.keys, a.err)
		if err != nil {
			return err
		}
		status := newProgress(a.err)
		progress := backup.Progress{Log: status, Show: status.show}
		var moments []archive.Range
		content, err := from.verify(cmd.Context(), b, !noReplay, progress)
		if err == nil {
			moments, err = from.verifyArchives(cmd.Context(), !noReplay, progress)
		}
		status.show("")
		switch {
		case err != nil:
			return err
		case asJSON:
			return printJSON(a.out, struct {
				backupJSON
				Decoded bool            `json:"decoded"`
				Indexes int64           `json:"indexes,omitempty"`
				Moments []archive.Range `json:"moments,omitempty"`
			}{describeBackup(b), !b.Locked(), content.Indexes, moments})
		}
		fmt.Fprintf(a.out, "%s is intact: %s\n", b.Path(), backupText(b))
		if content.Indexes > 0 {
			fmt.Fprintf(a.out, "it defines %s\n", plural(content.Indexes, "index"))
		}
		for _, r := range moments {
			fmt.Fprintf(a.out, "the changes are intact from %v\n", r)
		}
		if b.Locked() {
			fmt.Fprintln(a.out, "only the checksums were compared; with --identity, the keys are decrypted and decoded, too")
		}
		return nil
	}
	return cmd
}

// printBackups prints the lines of `quord status` about backups and restores.
func printBackups(w io.Writer, all admin.Backups, now time.Time) {
	since := func(millis int64) time.Duration { return max(now.Sub(time.UnixMilli(millis)), 0).Round(time.Second) }
	text := "none yet"
	if b := all.Latest; b != nil {
		text = fmt.Sprintf("%v old: %s, %s, %s", since(b.TimeMillis), printable(b.Name), plural(b.Keys, "key"), bytesText(b.Bytes))
	}
	if all.Failed != nil {
		text += fmt.Sprintf("; an attempt %v ago has failed", since(all.Failed.TimeMillis))
	}
	fmt.Fprintf(w, "backup   %s\n", text)
	if a := all.Archive; a != nil {
		text := "no moment can be restored yet"
		if a.TimeMillis != 0 {
			text = fmt.Sprintf("%v old", since(a.TimeMillis))
		}
		if a.GapMillis != 0 {
			text += fmt.Sprintf("; its latest gap was %v ago", since(a.GapMillis))
		}
		fmt.Fprintf(w, "archive  %s\n", text)
	}
	for r := all.Restore; r != nil; r = r.Earlier {
		fmt.Fprintf(w, "restore  of %s is unfinished: %s so far, at chunk %d of %d\n",
			printable(r.Name), plural(r.Stored, "key"), r.Chunk+1, r.Chunks)
	}
	if s := all.Standby; s != nil {
		fmt.Fprintf(w, "standby  %s\n", standbyText(s, since(s.TimeMillis)))
	}
}
