package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/visible"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/moment"
	"github.com/quorddb/quord/internal/front/report"
)

func (a *app) slowlog() *cobra.Command {
	var count int
	var slowest bool
	cmd := &cobra.Command{
		Use:   "slowlog",
		Short: "The slow commands of all nodes",
		Long: "Show the latest entries of the slow logs of all nodes. A command is slow from `slowlog-log-slower-than` on, by default 10 ms.\n" +
			"TOOK is the time until the reply, and WORK an estimate of the processor time. The culprits come first:\n" +
			"the commands that were slow by their own work.\n" +
			"Arguments are hidden unless the user may read the command's keys. The exit code is 1 if a node has not answered.",
		Example: "  quord slowlog --addr 10.0.0.1:6379\n  quord slowlog --slowest --count 5",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().IntVar(&count, "count", report.DefaultCount, "the number of commands")
	cmd.Flags().BoolVar(&slowest, "slowest", false, "show the slowest commands instead of the latest")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkRange("--count", count, report.MaxCount); err != nil {
			return err
		}
		command := []any{"QUORD.SLOWLOG", "COUNT", count}
		if slowest {
			command = append(command, "SLOWEST")
		}
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		var log admin.Slowlog
		err := c.Ask(cmd.Context(), &log, command...)
		switch {
		case err != nil:
		case t.asJSON:
			err = printJSON(a.out, log)
		default:
			err = printSlowlog(a.out, log)
		}
		if err != nil {
			return err
		}
		return incomplete(log.Missing)
	}
	return cmd
}

// checkRange returns a usage error unless the value of a flag is from 1 to most.
func checkRange(flag string, value, most int) error {
	if value < 1 || value > most {
		return usagef("%s %d: want 1 to %d", flag, value, most)
	}
	return nil
}

func printSlowlog(w io.Writer, log admin.Slowlog) error {
	if len(log.Commands) == 0 {
		_, err := fmt.Fprintln(w, "no command has been slow")
		return err
	}
	if len(log.Culprits) > 0 && !slices.EqualFunc(log.Culprits, log.Commands, sameEntry) {
		fmt.Fprintf(w, "%s, for which others may have waited\n\n", plural(len(log.Culprits), "culprit"))
		if err := slowTable(w, log.Culprits); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintf(w, "%d of %s\n\n", len(log.Commands), plural(log.Total, "slow command"))
	return slowTable(w, log.Commands)
}

func sameEntry(a, b admin.SlowCommand) bool {
	return a.Node == b.Node && a.Addr == b.Addr && a.TimeMillis == b.TimeMillis && a.Micros == b.Micros
}

func slowTable(w io.Writer, commands []admin.SlowCommand) error {
	rows := [][]string{{"TIME", "TOOK", "WORK", "NODE", "USER", "CLIENT", "NAME", "COMMAND"}}
	for _, c := range commands {
		work := "-"
		if c.WorkMicros > 0 {
			work = millisText(c.WorkMicros)
		}
		rows = append(rows, []string{
			moment.Format(time.UnixMilli(c.TimeMillis)), millisText(c.Micros), work, short(c.Node),
			printable(c.User), printable(c.Addr), printable(orDash(c.Name)), commandText(c),
		})
	}
	return table(w, rows)
}

// millisText formats microseconds as milliseconds.
func millisText(micros int64) string { return fmt.Sprintf("%.1f ms", float64(micros)/1000) }

// commandText returns a slow command in one line. It quotes the arguments that are no plain words.
func commandText(c admin.SlowCommand) string {
	var words []string
	for _, arg := range c.Args {
		words = append(words, visible.Word(arg))
	}
	if c.Hidden {
		words = append(words, "(arguments hidden)")
	}
	if c.Pipelined > 0 {
		words = append(words, fmt.Sprintf("(and %d more in its pipeline)", c.Pipelined))
	}
	return strings.Join(words, " ")
}
