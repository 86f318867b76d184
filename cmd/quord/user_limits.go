package main

import (
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/redis/acl"
)

// showUsers makes a verb print the users with their loads and limits.
func (a *app) showUsers(cmd *cobra.Command) {
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		var all admin.Clients
		err := c.Ask(cmd.Context(), &all, "QUORD.CLIENTS", "COUNT", report.MaxCount)
		switch {
		case err != nil:
		case all.Users == nil:
			err = fmt.Errorf("%s runs an older version, which has no figures of users", c.Addr)
		case t.asJSON:
			err = printJSON(a.out, map[string]any{"users": all.Users, "missing_nodes": all.Missing})
		default:
			err = printUsers(a.out, all.Users)
		}
		if err != nil {
			return err
		}
		return incomplete(all.Missing)
	}
}

func printUsers(w io.Writer, users []admin.UserLoad) error {
	rows := [][]string{{"USER", "CONNECTIONS", "COMMANDS/S", "BYTES", "WORK", "HELD BACK", "REFUSED", "MAX CLIENTS", "MAX WORK"}}
	for _, u := range users {
		clients, work := limitTexts(u.Limits, "-")
		rows = append(rows, []string{
			printable(u.Name), strconv.Itoa(u.Connections), strconv.FormatInt(u.CommandsPerSecond, 10), bytesPerSecond(u.BytesPerSecond),
			fmt.Sprintf("%.1f%%", float64(u.WorkMicrosPerSecond)/1e4), millisText(u.HeldMicrosPerSecond) + "/s", strconv.FormatInt(u.Refused, 10), clients, work,
		})
	}
	return table(w, rows)
}

// limitTexts returns the values of --max-clients and --max-work, with a text in the place of 0.
func limitTexts(l admin.UserLimits, none string) (clients, work string) {
	clients, work = none, none
	if l.MaxClients > 0 {
		clients = strconv.Itoa(l.MaxClients)
	}
	if l.MaxWorkMicrosPerSecond > 0 {
		work = acl.WorkText(l.MaxWorkMicrosPerSecond)
	}
	return clients, work
}

func (a *app) usersLimit() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "limit NAME",
		Short: "Limit the connections and the work of a user",
		Long: "Limit what a user takes of each node. 0 ends a limit, and one that is left out stays as it is. Open connections stay open.\n" +
			"Beyond its work, the user's next pipeline waits. A costly one answers TRYAGAIN after 0.8 s.",
		Example: "  quord users limit reports --max-clients 100 --max-work 10%\n  quord users limit reports --max-work 0",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	clients := cmd.Flags().String("max-clients", "", "the `number` of connections")
	work := cmd.Flags().String("max-work", "", "the work as a `share` of one core, such as 10%")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		limit := []any{"QUORD.USERS", "LIMIT", args[0]}
		for _, o := range []struct{ flag, word, value string }{{"max-clients", "MAXCLIENTS", *clients}, {"max-work", "MAXWORK", *work}} {
			if !cmd.Flags().Changed(o.flag) {
				continue
			}
			if _, err := (acl.Limits{}).With([]string{o.word, o.value}); err != nil {
				return usagef("--%s: %v", o.flag, err)
			}
			limit = append(limit, o.word, o.value)
		}
		if len(limit) == 3 {
			return usagef("give --max-clients or --max-work; `quord users` shows the limits")
		}
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		var set admin.UserLimits
		if err := c.Ask(cmd.Context(), &set, limit...); err != nil {
			return err
		}
		if t.asJSON {
			return printJSON(a.out, set)
		}
		clients, work := limitTexts(set, "no limit")
		_, err := fmt.Fprintf(a.out, "%s on each node: connections %s, work %s\n", escaped(args[0]), clients, work)
		return err
	}
	return cmd
}
