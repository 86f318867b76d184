package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/visible"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/writerkey"
)

func (a *app) ledger() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ledger",
		Short: "Prefixes whose keys take only signed writes",
		Long: "A ledger keeps all versions of its keys, each signed by its writer. `quord sign` writes one, `quord history` lists them,\n" +
			"`quord receipt` issues a proof, and `quord verify` checks that without the cluster.",
		Args: unknownVerb,
		RunE: missingVerb,
	}
	cmd.AddCommand(a.ledgerAdd(), a.ledgerList(), a.ledgerKeygen(), a.ledgerTrust(),
		a.ledgerWriter("allow", "Allow a writer, by the file of its public key", "is allowed"),
		a.ledgerWriter("revoke", "Refuse further versions of a writer; its receipts stay valid", "is not allowed"))
	return cmd
}

func (a *app) ledgerAdd() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "add PREFIX",
		Short:   "Make an empty prefix a ledger, for good",
		Example: "  quord ledger add invoice:",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	dryRun := cmd.Flags().Bool("dry-run", false, "only show which keys the ledger would have")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		effect := fmt.Sprintf("every key that begins with %s would take only signed writes, in all databases, provided that none exists yet", visible.Quoted(args[0]))
		if *dryRun {
			defer a.nameCost(ledgerStep, "")
			if t.asJSON {
				return printJSON(a.out, map[string]any{"prefix": args[0], "dry_run": true})
			}
			_, err := fmt.Fprintln(a.out, effect)
			return err
		}
		if err := a.confirm(cmd.Context(), ledgerStep, func() (string, error) { return effect, nil }); err != nil {
			return err
		}
		c := t.dial(0) // all tablets count their keys
		defer c.Close()
		id, err := c.Do(cmd.Context(), "QUORD.LEDGER", "ADD", args[0])
		if err != nil {
			return err
		}
		if t.asJSON {
			return printJSON(a.out, map[string]any{"prefix": args[0], "id": id})
		}
		fmt.Fprintf(a.out, "%q is the ledger %s\n", args[0], id)
		return nil
	}
	return cmd
}

func (a *app) ledgerList() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "The ledgers and their writers",
		Example: "  quord ledger list --json",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		var all admin.Ledgers
		if err := c.Ask(cmd.Context(), &all, "QUORD.LEDGER", "LIST"); err != nil {
			return err
		}
		if t.asJSON {
			return printJSON(a.out, all)
		}
		rows := [][]string{{"PREFIX", "ID", "LEAVES", "WRITERS"}}
		for _, l := range all.Ledgers {
			for i, w := range l.Writers {
				l.Writers[i] = w[:min(len(w), shortWriter)]
			}
			rows = append(rows, []string{printable(l.Prefix), l.ID, fmt.Sprint(l.Leaves), orDash(strings.Join(l.Writers, " "))})
		}
		return table(a.out, rows)
	}
	return cmd
}

// shortWriter is the number of digits of a writer's key in tables.
const shortWriter = 16

func (a *app) ledgerKeygen() *cobra.Command {
	return &cobra.Command{
		Use:     "keygen NAME",
		Short:   "Make the files NAME.key and NAME.pub of a new writer",
		Long:    "Make the files NAME.key and NAME.pub of a new writer. They are like those of `openssl genpkey -algorithm ed25519`.",
		Example: "  quord ledger keygen writer",
		Args:    args(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			public, err := writerkey.Generate(args[0])
			if err == nil {
				fmt.Fprintf(a.out, "writer %x\n", public)
			}
			return err
		},
	}
}

func (a *app) ledgerWriter(verb, short, result string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     verb + " PREFIX WRITER",
		Short:   short,
		Example: "  quord ledger " + verb + " invoice: writer.pub",
		Args:    args(cobra.ExactArgs(2)),
	}
	cmd.Long = short + ".\nWRITER is a file such as bob.pub, or the 64 digits that `quord ledger list --json` shows."
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		public, err := writerkey.Public(args[1])
		if err != nil {
			return err
		}
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		changed, err := c.Do(cmd.Context(), "QUORD.WRITER", args[0], verb, []byte(public))
		if err != nil {
			return err
		}
		if t.asJSON {
			return printJSON(a.out, map[string]any{"writer": fmt.Sprintf("%x", public), "changed": changed == int64(1)})
		}
		if changed == int64(1) {
			fmt.Fprintf(a.out, "writer %x %s from now on\n", public, result)
		} else {
			fmt.Fprintf(a.out, "writer %x %s, as before\n", public, result)
		}
		return nil
	}
	return cmd
}

func (a *app) ledgerTrust() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "trust",
		Short: "Print the file with which receipts are verified: quord ledger trust > cluster.pub",
		Long: "Print the ids of the ledgers, the present and former members, and the number of signatures that a receipt needs.\n" +
			"Whoever verifies receipts must get this file from a source that they trust.",
		Example: "  quord ledger trust > cluster.pub",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		text, err := c.Do(cmd.Context(), "QUORD.LEDGER", "TRUST")
		if err != nil {
			return err
		}
		if t.asJSON {
			return printJSON(a.out, map[string]any{"file": text})
		}
		_, err = fmt.Fprint(a.out, text)
		return err
	}
	return cmd
}
