package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/durable"
	"github.com/quorddb/quord/internal/base/visible"
	"github.com/quorddb/quord/internal/cli/client"
)

func (a *app) hints() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "hints",
		Short: "Writes to always-writable keyspaces that could not be merged",
		Long: "A node without a leader acknowledges a write to an always-writable keyspace, and stores it as a hint. Its tablet rejects\n" +
			"the hint if it fails at the merge, for example with WRONGTYPE, or comes more than a week late. The tablet keeps it until\n" +
			"it is exported or dropped.",
		Args: unknownVerb,
		RunE: missingVerb,
	}
	cmd.AddCommand(a.hintsList(), a.hintsExport(), a.hintsDrop())
	return cmd
}

// eachRejected calls fn for each page of rejected hints. None is empty.
func eachRejected(ctx context.Context, c *client.Client, fn func(page []admin.RejectedHint) error) error {
	for after := (admin.RejectedHint{}); ; {
		var page admin.RejectedHints
		if err := c.Ask(ctx, &page, "QUORD.HINTS", "LIST", after.Tablet, after.Serial); err != nil || len(page.Hints) == 0 {
			return err
		}
		if err := fn(page.Hints); err != nil {
			return err
		}
		after = page.Hints[len(page.Hints)-1]
	}
}

func (a *app) hintsList() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "The rejected hints",
		Example: "  quord hints list --json",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c := t.dial(0) // all tablets are asked
		defer c.Close()
		all := admin.RejectedHints{Hints: []admin.RejectedHint{}}
		err := eachRejected(cmd.Context(), c, func(page []admin.RejectedHint) error {
			all.Hints = append(all.Hints, page...)
			return nil
		})
		switch {
		case err != nil:
			return err
		case t.asJSON:
			return printJSON(a.out, all)
		}
		rows := [][]string{{"TAKEN", "NODE", "DB", "COMMAND", "REASON"}}
		for _, h := range all.Hints {
			rows = append(rows, []string{time.UnixMilli(h.TakenAt).UTC().Format(time.RFC3339), short(h.Origin), fmt.Sprint(h.DB), shortCommand(&h), printable(h.Reason)})
		}
		return table(a.out, rows)
	}
	return cmd
}

// shownCommand is the number of characters of a command in the table.
const shownCommand = 60

func shortCommand(h *admin.RejectedHint) string {
	words := make([]string, len(h.Command))
	for i, arg := range h.Command {
		words[i] = visible.Word(visible.Prefix(arg, utf8.UTFMax*shownCommand))
	}
	text := []rune(strings.Join(words, " "))
	if h.Base64 {
		text = append([]rune("base64: "), text...)
	}
	if len(text) > shownCommand {
		text = append(text[:shownCommand-1], '…')
	}
	return string(text)
}

func (a *app) hintsExport() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "export FILE",
		Short:   "Move the rejected hints to a new file",
		Long:    "Write the rejected hints to a new file, one JSON object in each line. When the file is on disk, the tablets drop them.",
		Example: "  quord hints export rejected.jsonl",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	dryRun := cmd.Flags().Bool("dry-run", false, "only show how many hints would be moved")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c := t.dial(0)
		defer c.Close()
		if *dryRun {
			if err := checkNewFile(args[0]); err != nil {
				return err
			}
			n, err := countRejected(cmd.Context(), c)
			if err != nil {
				return err
			}
			return a.exportedHints(t, n, args[0], true)
		}
		n, last, err := writeRejected(cmd.Context(), c, args[0])
		if err != nil {
			return fmt.Errorf("%w; no hint was dropped", err)
		}
		for _, h := range last {
			if _, err := c.Do(cmd.Context(), "QUORD.HINTS", "DROP", h.Tablet, h.Serial); err != nil {
				return fmt.Errorf("%s has all rejected hints, but some tablets still keep theirs: %w", args[0], err)
			}
		}
		return a.exportedHints(t, n, args[0], false)
	}
	return cmd
}

// exportedHints prints the result of an export.
func (a *app) exportedHints(t *target, n int, file string, dryRun bool) error {
	if t.asJSON {
		return printJSON(a.out, struct {
			Exported int  `json:"exported"`
			DryRun   bool `json:"dry_run"`
		}{n, dryRun})
	}
	said := "moved"
	if dryRun {
		said = "would move"
	}
	_, err := fmt.Fprintf(a.out, "%s %s to %s\n", said, plural(n, "rejected hint"), file)
	return err
}

func countRejected(ctx context.Context, c *client.Client) (n int, err error) {
	err = eachRejected(ctx, c, func(page []admin.RejectedHint) error {
		n += len(page)
		return nil
	})
	return n, err
}

// checkNewFile returns an error if the file for hints exists, or its directory does not.
func checkNewFile(name string) error {
	_, err := os.Lstat(name)
	switch {
	case err == nil:
		return errHintsFile(name)
	case errors.Is(err, fs.ErrNotExist):
		_, err = os.Stat(filepath.Dir(name))
	}
	return err
}

func errHintsFile(name string) error {
	return fmt.Errorf("%s exists, and may have the only copy of earlier hints: choose another name", name)
}

// writeRejected writes the rejected hints to a new file, and syncs it. It returns their number, and the last one of each page. After an
// error, there is no new file.
func writeRejected(ctx context.Context, c *client.Client, name string) (n int, last []admin.RejectedHint, _ error) {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return 0, nil, errHintsFile(name)
	}
	if err != nil {
		return 0, nil, err
	}
	w := bufio.NewWriter(f)
	lines := json.NewEncoder(w)
	lines.SetEscapeHTML(false)
	err = eachRejected(ctx, c, func(page []admin.RejectedHint) error {
		for i := range page {
			if err := lines.Encode(&page[i]); err != nil {
				return err
			}
		}
		end := &page[len(page)-1]
		n, last = n+len(page), append(last, admin.RejectedHint{Tablet: end.Tablet, Serial: end.Serial})
		return nil
	})
	if err = errors.Join(err, w.Flush(), f.Sync(), f.Close(), durable.Sync(filepath.Dir(name))); err != nil {
		return 0, nil, errors.Join(err, os.Remove(name))
	}
	return n, last, nil
}

func (a *app) hintsDrop() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "drop",
		Short:   "Remove all rejected hints for good",
		Example: "  quord hints drop --dry-run",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	dryRun := cmd.Flags().Bool("dry-run", false, "only show how many hints would be dropped")
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		c := t.dial(0)
		defer c.Close()
		preview := func() (string, error) {
			n, err := countRejected(cmd.Context(), c)
			if n == 0 {
				return "", err
			}
			return "would drop " + plural(n, "rejected hint"), err
		}
		n, said := 0, "dropped"
		if *dryRun {
			said = "would drop"
			n, err = countRejected(cmd.Context(), c)
			if err == nil && n > 0 {
				defer a.nameCost(hintsStep, "")
			}
		} else if err = a.confirm(cmd.Context(), hintsStep, preview); err == nil {
			err = c.Ask(cmd.Context(), &n, "QUORD.HINTS", "DROP")
		}
		switch {
		case err != nil:
			return err
		case t.asJSON:
			return printJSON(a.out, struct {
				Dropped int  `json:"dropped"`
				DryRun  bool `json:"dry_run"`
			}{n, *dryRun})
		}
		_, err = fmt.Fprintf(a.out, "%s %s\n", said, plural(n, "rejected hint"))
		return err
	}
	return cmd
}
