package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/standby"
)

// standby keeps the target at the end of the archive.
func (r *restoring) standby(ctx context.Context) error {
	p, err := r.plan(ctx, archive.Moment{})
	if err != nil {
		return err
	}
	to, err := standby.Open(ctx, r.to.login(2), standby.Options{
		Source: p.Backup().Cluster, Only: r.Only, Replace: r.Replace, DeleteSurplus: r.deleteSurplus, DryRun: r.DryRun, Progress: r.Progress,
		Users: r.Users, Keyspaces: r.keyspaces, Loaded: func(users string) { warnOfOpenUsers(r.Log, users) },
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(r.Log, "quord: the standby gets no %s\n", r.leftOut())
	at, err := p.Standby(ctx, to, r.DryRun, r.Progress)
	err = errors.Join(err, to.Close(ctx, err))
	r.status.show("")
	switch {
	case at.IsZero():
	case r.DryRun:
		err = errors.Join(err, r.copied(r.to, "restored", to.Counts, true))
	case r.to.asJSON:
		err = errors.Join(err, printJSON(r.out, restoredJSON{backupJSON: describeBackup(p.Backup()), AtMillis: at.UnixMilli()}))
	default:
		fmt.Fprintf(r.out, "%s has the keys as of %s\n", r.to.addr, momentText(at))
	}
	return err
}

// leftOut names what a standby does not get.
func (r *restoring) leftOut() (text string) {
	if !r.Users {
		text += "users (see --users), "
	}
	if !r.keyspaces {
		text += "keyspaces (see --keyspaces), "
	}
	return text + "scripts or settings"
}

// standbyText describes a standby for `quord status`.
func standbyText(s *admin.Standby, lag time.Duration) string {
	text := fmt.Sprintf("%v behind the cluster %s", lag, printable(s.Source))
	if s.TimeMillis == 0 {
		text = "the first copy from the cluster " + printable(s.Source) + " is unfinished"
	}
	if s.Waits(time.Now().UnixMilli()) {
		text += "; " + admin.StaleArchive
	}
	if s.Problem != "" {
		text += "; " + printable(s.Problem)
	}
	if s.IsRole() {
		text += "; read-only"
	}
	switch {
	case s.Paused:
		text += "; its follower is paused"
	case s.Ended:
		text += "; its command has failed"
	case s.IsRole():
		text += "; maxmemory and the limits of keyspaces hold from the promotion on"
	case s.Keyspaces:
		text += "; limits of keyspaces hold from the switch-over on"
	}
	return text
}
