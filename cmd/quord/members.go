package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

// progressEvery is the interval at which a waiting subcommand queries the progress.
const progressEvery = 500 * time.Millisecond

// memberChange is the output of leave, remove and replace with --json.
type memberChange struct {
	Node   string `json:"node"`
	DryRun bool   `json:"dry_run"`
	Answer string `json:"answer"`
}

func (a *app) leave() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "leave",
		Short: "The node at --addr hands everything over and stops",
		Long: "The node at --addr moves all its replicas to other nodes, leaves the ring, and stops for good.\n" +
			"The command waits until that is done. Interrupting the command does not interrupt the node; `quord status` and\n" +
			"`quord ring` show the progress.",
		Example: "  quord leave --addr 10.0.0.3:6379 --dry-run",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be moved")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c := t.dial(0)
		defer c.Close()
		ctx := cmd.Context()
		var r admin.Ring
		if err := c.Ask(ctx, &r, "QUORD.RING"); err != nil {
			return err
		}
		self, err := ownEntry(ctx, c, r)
		if err != nil {
			return err
		}
		result := memberChange{Node: self.ID, DryRun: dryRun}
		if dryRun {
			if result.Answer, err = sentence(ctx, c, "QUORD.LEAVE", "DRYRUN"); err != nil {
				return err
			}
			defer a.nameCost(leaveStep, "")
		} else {
			err := a.confirm(ctx, leaveStep, func() (string, error) {
				answer, err := sentence(ctx, c, "QUORD.LEAVE", "DRYRUN")
				return fmt.Sprintf("%s: %s", t.described(), answer), err
			})
			if err != nil {
				return err
			}
			a.warnOfFewCopies(&r, self.ID)
			result.Answer, err = a.leaveNow(ctx, t, c, self)
			if err != nil {
				return err
			}
		}
		return a.printMemberChange(t, result)
	}
	return cmd
}

// sentence returns the reply to a command that describes its effect.
func sentence(ctx context.Context, c *client.Client, command ...any) (string, error) {
	reply, err := c.Do(ctx, command...)
	return fmt.Sprint(reply), err
}

// warnOfFewCopies prints a warning if the other nodes are too few for the wanted replicas.
func (a *app) warnOfFewCopies(r *admin.Ring, id string) {
	if few := admin.FewCopies(r.Remaining(id), r.Replicas); few != "" {
		fmt.Fprintf(a.err, "warning: without node %s, %s\n", short(id), few)
	}
}

// ownEntry returns the entry of the node that c talks to. It reads the id of the node from INFO.
func ownEntry(ctx context.Context, c *client.Client, r admin.Ring) (admin.Node, error) {
	reply, err := c.Do(ctx, "INFO", "quord")
	if err != nil {
		return admin.Node{}, err
	}
	text, _ := reply.(string)
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		if name != infoNodeID {
			continue
		}
		for _, n := range r.Nodes {
			if n.ID == value {
				return n, nil
			}
		}
		return admin.Node{}, fmt.Errorf("the node at %s (%s) is not a member of the ring", c.Addr, value)
	}
	return admin.Node{}, fmt.Errorf("%s does not tell its node id (no %s in INFO quord)", c.Addr, infoNodeID)
}

// infoNodeID is the name of the line in INFO with the id of the node.
const infoNodeID = "node_id"

// leaveNow sends QUORD.LEAVE and shows the progress until the node has left.
func (a *app) leaveNow(ctx context.Context, t *target, c *client.Client, self admin.Node) (string, error) {
	watch := t.dial(client.DialTimeout)
	defer watch.Close()
	type outcome struct {
		reply any
		err   error
	}
	done := make(chan outcome, 1)
	go func() {
		reply, err := c.Do(ctx, "QUORD.LEAVE")
		done <- outcome{reply, err}
	}()
	p := newProgress(a.err)
	began, told := time.Now(), ""
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	for {
		select {
		case o := <-done:
			p.show("")
			switch {
			case errors.Is(o.err, client.ErrClosed):
				return "", fmt.Errorf("%w; `quord ring --addr` with another node shows whether it has left", o.err)
			case o.err != nil:
				return "", o.err
			}
			return fmt.Sprintf("node %s has left", short(self.ID)), nil
		case <-tick.C:
			var s admin.Status
			_ = watch.Ask(ctx, &s, "QUORD.STATUS") // without it, the progress has fewer details
			why := leaveAwaits(&s)
			if why != "" && why != told {
				p.show("")
				fmt.Fprintln(a.err, "waiting for "+why)
			}
			if told = why; p.live {
				p.show(leaving(ctx, watch, self, &s, time.Since(began)))
			}
		}
	}
}

// leaveAwaits returns what keeps a node from leaving, by its own status, or "".
func leaveAwaits(s *admin.Status) string {
	if i := slices.IndexFunc(s.Workers, func(w admin.Worker) bool { return w.Name == "leave" }); i >= 0 {
		return s.Workers[i].Why
	}
	return ""
}

// leaving describes the progress of leaving. It omits information that it cannot query.
func leaving(ctx context.Context, c *client.Client, self admin.Node, s *admin.Status, took time.Duration) string {
	line, what := "leaving", busy(*s)
	if leaveAwaits(s) != "" {
		took, what = 0, "waits for another node" // the rate so far tells nothing of the time left
	}
	var r admin.Ring
	if c.Ask(ctx, &r, "QUORD.RING") == nil {
		for _, n := range r.Nodes {
			if n.ID == self.ID {
				line += ": " + handedOver(max(self.Holds-n.Holds, 0), self.Holds, took)
			}
		}
	}
	if what != "" {
		line += "; " + what
	}
	return line
}

// handedOver describes how many tablets were moved, at which rate, and how long the rest will take at that rate.
func handedOver(done, total int, took time.Duration) string {
	line := fmt.Sprintf("%d of %d tablets handed over", done, total)
	if done == 0 || took <= 0 {
		return line
	}
	if pace := float64(done) / took.Seconds(); pace >= 1 {
		line += fmt.Sprintf(", %.1f/s", pace)
	} else {
		line += fmt.Sprintf(", %.1f/min", 60*pace)
	}
	if done < total {
		line += ", " + seconds(int64(math.Ceil(took.Seconds()*float64(total-done)/float64(done)))) + " left"
	}
	return line
}

func (a *app) remove() *cobra.Command {
	return a.removalCommand(removeStep, "QUORD.REMOVE", "Remove a dead node for good",
		"Remove a dead node for good. Its replicas are copied to other nodes now, without waiting for --replace-after, and the\n"+
			"node can never come back. To remove a running node, use `quord leave`.")
}

func (a *app) replace() *cobra.Command {
	return a.removalCommand(replaceStep, "QUORD.REPLACE", "Replace a dead node by a new one",
		"Remove a dead node for good, like `quord remove`, and give its place on the ring to the node at --addr. The replicas\n"+
			"of the dead node are copied to that node only. It must be a new node, which joined after the dead one, because it\n"+
			"gives up its own place on the ring.")
}

// removalCommand returns the subcommand remove or replace, which removes a dead node from the cluster.
func (a *app) removalCommand(s *step, command, shortly, long string) *cobra.Command {
	verb := s.verb
	var dryRun, force bool
	cmd := &cobra.Command{
		Use:   verb + " NODE",
		Short: shortly,
		Long: long + "\n\nThe command fails if a tablet has no leader, or would lose its majority; the error lists the nodes whose\n" +
			"return would help. --force shows the losses and continues.\n\n" +
			"NODE is the id of the node, or a unique prefix of it.",
		Example: "  quord " + verb + " c3b6fd34 --addr 10.0.0.4:6379 --dry-run",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would happen")
	cmd.Flags().BoolVar(&force, "force", false, "remove the node even if tablets lose their majority; shows the losses")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		ctx := cmd.Context()
		var r admin.Ring
		if err := c.Ask(ctx, &r, "QUORD.RING"); err != nil {
			return err
		}
		id, err := resolve(r, args[0])
		if err != nil {
			return err
		}
		a.warnOfFewCopies(&r, id)
		request := []any{command, id}
		if force {
			request = append(request, "FORCE")
		}
		preview := func() (string, error) { return sentence(ctx, c, append(slices.Clone(request), "DRYRUN")...) }
		switch {
		case dryRun:
			request = append(request, "DRYRUN")
		case a.asks():
			if err := a.confirm(ctx, s, preview); err != nil {
				return err
			}
		case force: // print the losses before causing them
			losses, err := preview()
			if err != nil {
				return err
			}
			fmt.Fprintln(a.err, losses)
		}
		reply, err := c.Do(ctx, request...)
		if err != nil {
			return err
		}
		if dryRun {
			defer a.nameCost(s, "")
		}
		return a.printMemberChange(t, memberChange{Node: id, DryRun: dryRun, Answer: fmt.Sprint(reply)})
	}
	return cmd
}

// resolve returns the id of the only node whose id starts with prefix.
func resolve(r admin.Ring, prefix string) (string, error) {
	prefix = strings.ToLower(prefix)
	if prefix == "" || strings.Trim(prefix, "0123456789abcdef") != "" {
		return "", usagef("node %q: want the beginning of a node's id, hexadecimal digits as `quord ring` shows them", prefix)
	}
	var known, found []string
	for _, n := range r.Nodes {
		known = append(known, short(n.ID))
		if strings.HasPrefix(n.ID, prefix) {
			found = append(found, n.ID)
		}
	}
	slices.Sort(known)
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return "", fmt.Errorf("no node has an id that begins with %s: there are %s", prefix, strings.Join(known, " "))
	}
	slices.Sort(found)
	return "", fmt.Errorf("%s begins the ids of several nodes: %s", prefix, strings.Join(found, " "))
}

func (a *app) printMemberChange(t *target, m memberChange) error {
	if t.asJSON {
		return printJSON(a.out, m)
	}
	fmt.Fprintln(a.out, m.Answer)
	return nil
}
