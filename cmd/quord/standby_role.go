package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/standby"
	"github.com/quorddb/quord/internal/serving/promotion"
)

func (a *app) standbyRole() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "standby",
		Short: "Keep a second cluster ready, and switch over to it",
		Long: "A standby follows the archive that `quord backup --follow` writes, and answers READONLY to the writes of clients\n" +
			"until it is promoted.",
		Args: unknownVerb,
		RunE: missingVerb,
	}
	cmd.AddCommand(a.standbyFollow(), a.standbyPromote())
	return cmd
}

// firstDiscard is the value of --discard-writes without a number.
const firstDiscard = "first"

func parseDiscard(text string) (promotion.Discard, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case text == "":
		return 0, nil
	case text == firstDiscard:
		return promotion.FirstDiscard, nil
	case err != nil || n < 1:
		return 0, usagef("--discard-writes=%.40s: want no value, or the number that a refusal has named", text)
	}
	return promotion.Discard(n), nil
}

func (a *app) standbyFollow() *cobra.Command {
	r := &restoring{app: a}
	var discard string
	cmd := &cobra.Command{
		Use:   "follow SOURCE",
		Short: "Make an empty cluster a standby, and keep it at the latest moment of an archive",
		Long: "Make an empty cluster a standby, and keep it at the latest moment of the archive in SOURCE. A signal or a crash only\n" +
			"pauses that, and the same command line continues. After the promotion, it changes nothing.\n\n" + aboutS3,
		Example: "  quord standby follow s3://backups/quord --users --keyspaces --addr standby:6379",
		Args:    args(cobra.ExactArgs(1)),
	}
	r.to = a.targetFlags(cmd)
	open := a.backupSource(cmd)
	cmd.Flags().BoolVar(&r.Users, "users", false, "copy the users too")
	cmd.Flags().BoolVar(&r.keyspaces, "keyspaces", false, "copy the keyspaces too")
	noIndexesFlag(cmd, &r.Only.NoIndexes)
	cmd.Flags().StringVar(&discard, "discard-writes", "", "replace the keys of a cluster that programs have used. A cluster accepts this only once, so that a restarted follower cannot delete new data. To use it again, give the `number` that the error names")
	cmd.Flags().Lookup("discard-writes").NoOptDefVal = firstDiscard
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "change nothing; compare once, and name the keys that would be deleted or overwritten")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		d, err := parseDiscard(discard)
		if err != nil {
			return err
		}
		if d != 0 {
			err = a.confirmFound(cmd.Context(), discardStep, r.DryRun, func() string { return presentKeys(cmd.Context(), r.to, r.Only) })
			if err != nil {
				return err
			}
			d, err = standby.UseDiscard(cmd.Context(), r.to.login(2), d, r.DryRun, a.err)
		}
		if err == nil {
			r.from, err = open(args[0])
		}
		var result standby.Result
		if err == nil {
			result, err = r.followAsStandby(cmd.Context(), d)
		}
		switch {
		case err != nil && d != 0 && !r.DryRun && !result.Followed:
			return fmt.Errorf("%w\nthis try has used up %s: the next one needs %s", err, d, d+1)
		case result.At.IsZero():
			return err
		case r.DryRun:
			return errors.Join(err, r.copied(r.to, "copied", result.Counts, true))
		}
		return errors.Join(err, r.printStandby(result.Result))
	}
	return cmd
}

func (r *restoring) followAsStandby(ctx context.Context, d promotion.Discard) (standby.Result, error) {
	r.status = newProgress(r.err)
	defer r.status.show("")
	r.Progress = backup.Progress{Log: r.status, Show: r.status.show}
	p, err := r.plan(ctx, archive.Moment{})
	if err != nil {
		return standby.Result{}, err
	}
	fmt.Fprintf(r.Log, "quord: the standby gets no %s\n", r.leftOut())
	return standby.Follow(ctx, r.to.login(2), p, standby.Options{
		Only: r.Only, DryRun: r.DryRun, Progress: r.Progress, Users: r.Users, Keyspaces: r.keyspaces,
		Loaded: func(users string) { warnOfOpenUsers(r.Log, users) },
	}, d)
}

func (a *app) standbyPromote() *cobra.Command {
	r := &restoring{app: a}
	var force bool
	cmd := &cobra.Command{
		Use:   "promote [SOURCE]",
		Short: "Take the rest of the archive, and make the standby writable for good",
		Long: "Have the follower copy the rest of the archive, and make the standby writable. If the follower is dead, the command\n" +
			"reads the archive in SOURCE itself, which takes longer. It says which moment the cluster has, and can be repeated.\n\n" + aboutS3,
		Example: "  quord standby promote --addr standby:6379\n  quord standby promote s3://backups/quord --addr standby:6379",
		Args:    args(cobra.MaximumNArgs(1)),
	}
	r.to = a.targetFlags(cmd)
	open := a.backupSource(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "promote a cluster that is not one whole moment of its source, or whose limits would evict keys")
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "change nothing; print the moment that the follower has recorded last, and the limits that are too low")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		r.status = newProgress(a.err)
		defer r.status.show("")
		r.Progress = backup.Progress{Log: r.status, Show: r.status.show}
		p := standby.Promotion{
			Login: r.to.login(2), Force: force, DryRun: r.DryRun, Progress: r.Progress, Loaded: func(users string) { warnOfOpenUsers(r.Log, users) },
		}
		if len(args) == 1 {
			if r.from, err = open(args[0]); err != nil {
				return err
			}
			p.Plan = func() (*archive.Plan, error) { return r.plan(cmd.Context(), archive.Moment{}) }
		}
		if err := a.confirmFound(cmd.Context(), promoteStep, r.DryRun, func() string { return promotedMoment(cmd.Context(), r.to) }); err != nil {
			return err
		}
		result, err := p.Promote(cmd.Context())
		if r.status.show(""); err != nil && !result.Promoted {
			return err
		}
		return errors.Join(err, r.printStandby(result))
	}
	return cmd
}

// promotedMoment names the moment with which a standby would take writes, as far as its follower has recorded that.
func promotedMoment(ctx context.Context, t *target) string {
	text := t.addr + " would take the writes of clients"
	c := t.dial(client.DialTimeout)
	defer c.Close()
	var status struct{ Backups admin.Backups }
	err := c.Ask(ctx, &status, "QUORD.STATUS")
	s := status.Backups.Standby
	switch {
	case err != nil:
		return text + "\n" + unknownCost("its moment", err)
	case !s.IsRole():
		return text
	case s.TimeMillis == 0:
		return text + "\nits first copy is unfinished"
	}
	text += "\nit was last known to be at " + momentText(time.UnixMilli(s.TimeMillis))
	if s.Waits(time.Now().UnixMilli()) {
		text += "\nall later writes would be missing, because " + admin.StaleArchive
	}
	return text
}

// standbyJSON is the output of `quord standby` with --json.
type standbyJSON struct {
	Promoted bool `json:"promoted"`
	// AtMillis is 0 if the moment is unknown. Whole tells that the cluster is known to have exactly the keys of that moment.
	AtMillis int64 `json:"at_ms"`
	Whole    bool  `json:"whole"`
	DryRun   bool  `json:"dry_run"`
	// AgeMillis is the time since that moment, if that is known. The cluster lacks the writes that the source has taken meanwhile.
	AgeMillis *int64 `json:"age_ms,omitempty"`
}

func (r *restoring) printStandby(result promotion.Result) error {
	out := standbyJSON{Promoted: result.Promoted, Whole: result.Whole, DryRun: r.DryRun}
	text := r.to.addr + " stays a standby"
	if result.Promoted {
		text = r.to.addr + " is promoted, and takes writes"
	}
	switch {
	case result.At.IsZero():
	case result.Whole:
		out.AtMillis, text = result.At.UnixMilli(), text+". It has the keys as of "+momentText(result.At)
	default:
		out.AtMillis, text = result.At.UnixMilli(), text+". It was last known to be at "+momentText(result.At)+", and may not be one whole moment"
	}
	if !result.At.IsZero() {
		out.AgeMillis = new(time.Since(result.At).Milliseconds())
	}
	if r.to.asJSON {
		return printJSON(r.out, out)
	}
	_, err := fmt.Fprintln(r.out, text)
	return err
}
