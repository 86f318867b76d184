package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/moment"
)

func (a *app) changes() *cobra.Command {
	var q archive.Query
	var since, until string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "changes SRC",
		Short: "List the changes in an archive, to find the moment for a restore",
		Long: "List the changes that `quord backup --follow` has written to SRC: the latest ones, or those from --since on. It needs no cluster.\n" +
			"A DEL tells if its key has expired or was evicted.\n" +
			"`quord restore --at POSITION` restores the moment just before a change.\n" + aboutTime + "\n\n" + aboutS3,
		Example: "  quord changes /var/backups/quord --command flushall,flushdb\n  quord changes /var/backups/quord --match user:7 --since \"2 hours ago\"",
		Args:    args(cobra.ExactArgs(1)),
	}
	jsonFlag(cmd, &asJSON)
	open, selection := a.backupSource(cmd), selectionFlags(cmd)
	cmd.Flags().StringVar(&since, "since", "", "only changes from this `TIME` on")
	cmd.Flags().StringVar(&until, "until", "", "only changes up to this `TIME`")
	cmd.Flags().StringSliceVar(&q.Commands, "command", nil, "only the commands with these `names`, such as del,flushall")
	cmd.Flags().IntVar(&q.Limit, "limit", 100, "the highest `number` of changes (0: all)")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if q.Only, err = selection(); err != nil {
			return err
		}
		if q.Since, err = a.timeFlag(cmd, "since", since); err != nil {
			return err
		}
		switch q.Until, err = a.timeFlag(cmd, "until", until); {
		case err != nil:
			return err
		case q.Limit < 0:
			return usagef("--limit %d: want 0 or more", q.Limit)
		case !q.Until.IsZero() && q.Until.Before(q.Since):
			return usagef("--until lies before --since")
		}
		from, err := open(args[0])
		if err != nil {
			return err
		}
		changes, err := from.archive(cmd.Context())
		if err != nil {
			return err
		}
		status, out, listed := newProgress(a.err), bufio.NewWriter(a.out), 0
		defer status.show("")
		cut, err := changes.Changes(cmd.Context(), q, backup.Progress{Log: status, Show: status.show}, func(c *archive.Change) error {
			if listed++; asJSON {
				return printChangeJSON(out, c)
			}
			return printChange(out, c, listed == 1)
		})
		switch err = errors.Join(err, out.Flush()); {
		case cut:
			fmt.Fprintln(status, "quord: there are more changes; --limit, --since and --until choose others")
		case listed == 0 && err == nil:
			fmt.Fprintln(status, "quord: there is no such change")
		}
		return err
	}
	return cmd
}

// timeFlag parses the value of a flag, and says which moment it is. It returns zero without the flag.
func (a *app) timeFlag(cmd *cobra.Command, name, value string) (time.Time, error) {
	if !cmd.Flags().Changed(name) {
		return time.Time{}, nil
	}
	t, err := moment.ParseLocal(value, time.Now(), os.LookupEnv)
	if err != nil {
		return t, usagef("--%s %.100q: %w", name, value, err)
	}
	fmt.Fprintf(a.err, "quord: --%s is %s\n", name, momentText(t))
	return t, nil
}

// A line of a change shows this many words, and this many bytes of each.
const shownWords, shownBytes = 12, 80

// shownWord returns a key or a value as one word in a line, which may be cut off.
func shownWord(word []byte) string {
	text := string(word[:min(len(word), shownBytes)])
	if len(word) > shownBytes {
		return fmt.Sprintf("%q... (%s)", text, bytesText(int64(len(word))))
	}
	if quoted := strconv.Quote(text); text == "" || len(quoted) != len(text)+2 || strings.Contains(text, " ") {
		return quoted
	}
	return text
}

func printChange(w io.Writer, c *archive.Change, first bool) error {
	const row = "%-*s  %-14s  %2s  %s\n"
	at := moment.Format(time.UnixMilli(c.Time))
	if first {
		fmt.Fprintf(w, row, len(at), "TIME", "POSITION", "DB", "COMMAND")
	}
	var words []string
	for _, word := range c.Args[:min(len(c.Args), shownWords)] {
		words = append(words, shownWord(word))
	}
	if more := len(c.Args) - len(words); more > 0 {
		words = append(words, fmt.Sprintf("... (%d more)", more))
	}
	if cause := c.Cause.String(); cause != "" {
		words = append(words, "("+cause+")")
	}
	_, err := fmt.Fprintf(w, row, len(at), at, c.Position, strconv.Itoa(int(c.Database)), strings.Join(words, " "))
	return err
}

// printChangeJSON prints a line with the whole command. If a word is not UTF-8, all are in base64.
func printChangeJSON(w io.Writer, c *archive.Change) error {
	line := struct {
		TimeMillis int64    `json:"time_ms"`
		Position   string   `json:"position"`
		Database   uint8    `json:"db"`
		Command    []string `json:"command,omitempty"`
		Base64     [][]byte `json:"command_base64,omitempty"`
		Cause      string   `json:"cause,omitempty"`
	}{TimeMillis: c.Time, Position: c.Position.String(), Database: c.Database, Cause: c.Cause.String()}
	if slices.ContainsFunc(c.Args, func(word []byte) bool { return !utf8.Valid(word) }) {
		line.Base64 = c.Args
		return printJSON(w, line)
	}
	for _, word := range c.Args {
		line.Command = append(line.Command, string(word))
	}
	return printJSON(w, line)
}
