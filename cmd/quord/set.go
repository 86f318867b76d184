package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cluster/upgrade"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/node/config"
)

// settable contains the settings that `quord set` can change in a running cluster.
var settable = []struct {
	name, value, does string
	check             func(value string) error
	copies            bool // replicas are copied or removed afterwards
}{
	{
		name: "replicas", value: "N", does: "nodes that store each key", copies: true,
		check: func(value string) error { return config.Check("replicas", value) },
	},
	{
		name: "replace-after", value: "DURATION", does: "time after which the replicas of an unreachable node are copied to other nodes",
		check: func(value string) error { return config.Check("replace-after", value) },
	},
	{
		name: "format", value: "N", does: "format of the data, after all nodes have a version that knows it; there is no way back",
		check: checkFormat,
	},
	{
		name: "raise-after", value: "DURATION|never", does: "time after which the format rises by itself, once all nodes know a newer one",
		check: func(value string) error { _, err := upgrade.ParseAfter(value); return err },
	},
	{
		name: "multi-key", value: "atomic|split", does: "whether MSET, MGET, DEL and the like are atomic over all tablets, or in each one",
		check: either("atomic", "split"),
	},
	{
		name: "pipelines", value: "ordered|independent|parallel|unordered", does: "which writes in a pipeline may overtake commands on other tablets",
		check: either("parallel", "ordered", "independent", "unordered"),
	},
	{name: "split", value: "auto|never", does: "whether tablets are split as the cluster grows", check: either("auto", "never")},
	{
		name: "cluster-events", value: "all|own", does: "whether a subscriber at --cluster-addr gets all keyspace notifications, or those of its master",
		check: either("all", "own"),
	},
	{name: "clients", value: "all|own", does: "whether CLIENT LIST also shows the named clients of other nodes", check: either("all", "own")},
	{name: "together", value: "auto|manual", does: "whether the cluster finds prefixes to keep in one slot by itself", check: either("auto", "manual")},
	{
		name: "history", value: "DURATION|off", does: "how long tablets keep their changes, for QUORD.CHANGES and a continuous backup",
		check: func(value string) error { _, err := operator.ParseHistory(value); return err },
	},
	{
		name: "leader-zones", value: "ZONE,...|any", does: "the zones in which the leaders should be",
		check: func(value string) error { _, err := operator.ParseLeaderZones(value); return err },
	},
	{
		name: "weight", value: "NODE=NUMBER", does: "a node's share of the data in proportion to other nodes; `quord ring` shows the weights",
		check: func(value string) error { _, _, err := operator.ParseWeight(value); return err },
	},
	{
		name: "time", value: "now", does: "sets the tablets' time, by which keys expire, to the clocks of a majority of their replicas",
		check: func(value string) error {
			if value != "now" {
				return errors.New("want now")
			}
			return nil
		},
	},
}

// either returns the check of a setting with two values.
func either(allowed ...string) func(value string) error {
	return func(value string) error {
		if last := len(allowed) - 1; !slices.Contains(allowed, value) {
			return fmt.Errorf("want %s or %s", strings.Join(allowed[:last], ", "), allowed[last])
		}
		return nil
	}
}

// settingChange is the output of set with --json.
type settingChange struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	DryRun bool   `json:"dry_run"`
	Answer string `json:"answer"`
}

func (a *app) set() *cobra.Command {
	var dryRun bool
	var lines, names []string
	for _, s := range settable {
		lines = append(lines, fmt.Sprintf("  %-27s %s", s.name+" "+s.value, s.does))
		names = append(names, s.name+" "+s.value)
	}
	allowed := strings.Join(names, ", ")
	cmd := &cobra.Command{
		Use:   "set [NAME VALUE]",
		Short: "Show the settings of the running cluster, or change one",
		Long: "Without arguments, prints all settings of the running cluster. Otherwise it changes one:\n" + strings.Join(lines, "\n") +
			"\n\nAfter a change of replicas, it waits until all copies are made. Ctrl-C ends only the wait.",
		Example: "  quord set\n  quord set replicas 5 --dry-run\n  quord set replace-after 30m",
		Args: func(cmd *cobra.Command, given []string) error {
			if len(given) == 0 {
				return nil
			}
			return args(cobra.ExactArgs(2))(cmd, given)
		},
	}
	t := a.targetFlags(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would change")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return a.showSettings(cmd.Context(), t)
		}
		name, value := args[0], args[1]
		known, copies := false, false
		for _, s := range settable {
			if s.name != name {
				continue
			}
			if err := s.check(value); err != nil {
				return usagef("%s %q: %w", name, value, err)
			}
			known, copies = true, s.copies
		}
		if !known {
			return usagef("there is no setting %q: allowed is %s", name, allowed)
		}
		request := []any{"QUORD.SETTING", name, value}
		if dryRun {
			request = append(request, "DRYRUN")
		}
		c := t.dial(0)
		defer c.Close()
		if err := a.confirmSetting(cmd.Context(), c, name, value, dryRun); err != nil {
			return err
		}
		reply, err := c.Do(cmd.Context(), request...)
		if err != nil {
			return err
		}
		if copies && !dryRun {
			if _, err := a.awaitHealthy(cmd.Context(), c, 0); err != nil {
				return fmt.Errorf("%s is set to %s, but the replicas are not complete yet: %w", name, value, err)
			}
		}
		result := settingChange{Name: name, Value: value, DryRun: dryRun, Answer: fmt.Sprint(reply)}
		if t.asJSON {
			return printJSON(a.out, result)
		}
		fmt.Fprintln(a.out, result.Answer)
		return nil
	}
	return cmd
}

// confirmSetting returns nil if a setting may get a valid value.
func (a *app) confirmSetting(ctx context.Context, c *client.Client, name, value string, dryRun bool) error {
	switch name {
	case "format":
		wanted, _ := strconv.Atoi(value)
		return a.confirmFound(ctx, formatStep, dryRun, func() string { return raisedFormat(ctx, c, wanted) })
	case "raise-after":
		wanted, _ := upgrade.ParseAfter(value)
		return a.confirmFound(ctx, formatStep, dryRun, func() string { return overdueRaise(ctx, c, wanted) })
	case "history":
		wanted, _ := operator.ParseHistory(value)
		return a.confirmFound(ctx, historyStep, dryRun, func() string { return keptHistory(ctx, c, wanted) })
	case "time":
		if dryRun {
			a.nameCost(timeStep, "")
			return nil
		}
		return a.confirm(ctx, timeStep, func() (string, error) { return sentence(ctx, c, "QUORD.SETTING", name, value, "DRYRUN") })
	}
	return nil
}

// showSettings prints the settings that the node knows. Its status has some, and CONFIG GET the others.
func (a *app) showSettings(ctx context.Context, t *target) error {
	c := t.dial(client.ReplyTimeout)
	defer c.Close()
	var status struct { // of an admin.Status
		Settings map[string]string
		Upgrade  admin.Upgrade
	}
	if err := c.Ask(ctx, &status, "QUORD.STATUS"); err != nil {
		return err
	}
	values, get := map[string]string{}, []any{"CONFIG", "GET"}
	for _, s := range settable {
		get = append(get, s.name)
	}
	if err := c.Ask(ctx, &values, get...); err != nil {
		return err
	}
	for name, value := range status.Settings {
		values[strings.ReplaceAll(name, "_", "-")] = value
	}
	values["format"] = strconv.Itoa(max(status.Upgrade.Format, 1))
	if t.asJSON {
		return printJSON(a.out, values)
	}
	rows := [][]string{{"SETTING", "VALUE", "MEANING"}}
	for _, s := range settable {
		if value, known := values[s.name]; known {
			rows = append(rows, []string{s.name, orDash(printableLine(value)), s.does})
		}
	}
	return table(a.out, rows)
}
