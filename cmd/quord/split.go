package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

func (a *app) split() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "split TABLET",
		Short: "Split a tablet in two",
		Long: "Split a tablet in two halves of its slots, each with a leader and replicas of its own. No data moves at first, and no\n" +
			"client notices. Tablets are never merged.\n\n" +
			"TABLET is the number of the tablet, as `quord lookup KEY` shows it.",
		Example: "  quord split 0 --dry-run",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show how the tablet would be split")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		number, err := strconv.ParseUint(args[0], 10, 14)
		if err != nil {
			return usagef("tablet %q: want the number of a tablet, 0 to 16383, as `quord lookup KEY` shows it", args[0])
		}
		c := t.dial(0)
		defer c.Close()
		var s admin.Split
		preview := func() (string, error) {
			err := c.Ask(cmd.Context(), &s, "QUORD.SPLIT", number, "DRYRUN")
			return s.Answer, err
		}
		if dryRun {
			_, err = preview()
		} else if err = a.confirm(cmd.Context(), splitStep, preview); err == nil {
			s, err = a.splitNow(cmd.Context(), t, c, number)
		}
		if err != nil {
			return err
		}
		if dryRun {
			defer a.nameCost(splitStep, "")
		}
		if t.asJSON {
			return printJSON(a.out, s)
		}
		fmt.Fprintln(a.out, s.Answer)
		return nil
	}
	return cmd
}

// splitNow sends QUORD.SPLIT and shows the progress until the tablet is split.
func (a *app) splitNow(ctx context.Context, t *target, c *client.Client, number uint64) (s admin.Split, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = c.Ask(ctx, &s, "QUORD.SPLIT", number)
	}()
	watch := t.dial(client.DialTimeout)
	defer watch.Close()
	p := newProgress(a.err)
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	for {
		select {
		case <-done:
			p.show("")
			return s, err
		case <-tick.C:
			var now admin.Status
			if p.live && watch.Ask(ctx, &now, "QUORD.STATUS") == nil {
				p.show(fmt.Sprintf("splitting tablet %d: %s", number, busy(now)))
			}
		}
	}
}
