package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
)

// backupList is the output of list-backups with --json.
type backupList struct {
	Backups  []listedBackup `json:"backups"`
	Archives []string       `json:"archives"`
}

// listedBackup has only a path, a name and a problem if its manifest cannot be read.
type listedBackup struct {
	backupJSON
	Match   string `json:"match,omitempty"`
	Problem string `json:"problem,omitempty"`
}

func (a *app) listBackups() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "list-backups DEST",
		Short: "The backups and archives of changes in a directory or in S3 storage",
		Long: "List the backups in the DEST of `quord backup`, the latest first, and name its archives of changes. It needs no cluster\n" +
			"and no key, and reads only the manifests. `quord verify-backup` reads all files.\n\n" + aboutS3,
		Example: "  quord list-backups /var/backups/quord",
		Args:    args(cobra.ExactArgs(1)),
	}
	jsonFlag(cmd, &asJSON)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		dest, err := bucket.Open(args[0], a.variable)
		if err != nil {
			return usageError{err}
		}
		names, err := backup.Names(ctx, dest)
		if err != nil {
			return err
		}
		archives, err := archive.All(ctx, dest, nil)
		if err != nil {
			return err
		}
		list := backupList{Backups: []listedBackup{}, Archives: []string{}}
		for _, name := range names {
			b, err := backup.Named(ctx, dest, name)
			switch {
			case ctx.Err() != nil:
				return ctx.Err()
			case err != nil:
				list.Backups = append(list.Backups, listedBackup{backupJSON: backupJSON{Path: dest.Path(name), Name: name}, Problem: err.Error()})
			default:
				list.Backups = append(list.Backups, listedBackup{backupJSON: describeBackup(b), Match: b.Match})
			}
		}
		for _, changes := range archives {
			list.Archives = append(list.Archives, changes.Path())
		}
		if asJSON {
			return printJSON(a.out, list)
		}
		return a.printBackupList(dest, list)
	}
	return cmd
}

func (a *app) printBackupList(dest bucket.Bucket, list backupList) error {
	rows := [][]string{{"BACKUP", "TIME (UTC)", "KEYS", "SIZE", "NOTES"}}
	for _, b := range list.Backups {
		if b.Problem != "" {
			rows = append(rows, []string{b.Name, "-", "-", "-", printable(b.Problem)})
			continue
		}
		var notes []string
		if b.Encrypted {
			notes = append(notes, "encrypted")
		}
		if b.Match != "" {
			notes = append(notes, "only keys that match "+printable(b.Match))
		}
		rows = append(rows, []string{b.Name, time.UnixMilli(b.TimeMillis).UTC().Format(time.DateTime), fmt.Sprint(b.Keys), bytesText(b.Bytes), orDash(strings.Join(notes, ", "))})
	}
	if len(rows) == 1 {
		fmt.Fprintf(a.out, "%s has no backups\n", dest.Path(""))
	} else if err := table(a.out, rows); err != nil {
		return err
	}
	for _, path := range list.Archives {
		fmt.Fprintf(a.out, "%s is an archive of changes, for `quord restore --at`\n", path)
	}
	return nil
}
