package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

func (a *app) ca() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "Print the certificate with which clients verify the nodes",
		Long: "Print the certificate of the cluster's authority, and its fingerprint on standard error. During a rotation there are two.\n\n" +
			"Run this on a node, or compare the fingerprint with the one in a node's log.",
		Example: "  quord ca > ca.pem\n  redis-cli --tls --cacert ca.pem",
		Args: func(cmd *cobra.Command, given []string) error {
			if len(given) > 0 {
				return usagef("unknown verb %q: allowed are %s", given[0], verbs(cmd))
			}
			return nil
		},
	}
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return a.printAuthorities(cmd, t, "QUORD.CA") }
	cmd.AddCommand(a.caRotate())
	return cmd
}

func (a *app) caRotate() *cobra.Command {
	var finish, cancel bool
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Replace the cluster's certificate authority, in two steps",
		Long: "Add a new authority, and print both certificates. The old one still signs. When all clients have both, --finish lets the\n" +
			"new one sign and drops the old one. Open connections stay.",
		Example: "  quord ca rotate > both.pem          give this file to all clients\n" +
			"  quord ca rotate --finish > new.pem  then this one, so that they trust the old authority no more",
		Args: args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().BoolVar(&finish, "finish", false, "switch to the new authority, and drop the old one")
	cmd.Flags().BoolVar(&cancel, "cancel", false, "drop the new authority")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case finish && cancel:
			return usagef("--finish and --cancel: want one of them")
		case finish:
			a.mention("the old authority is dropped, and clients that trust only that one can no longer connect")
			return a.printAuthorities(cmd, t, "QUORD.CA", "FINISH")
		case cancel:
			return a.printAuthorities(cmd, t, "QUORD.CA", "CANCEL")
		}
		return a.printAuthorities(cmd, t, "QUORD.CA", "ROTATE")
	}
	return cmd
}

// printAuthorities sends a command, and prints the authorities in its reply.
func (a *app) printAuthorities(cmd *cobra.Command, t *target, command ...any) error {
	c := t.dial(client.ReplyTimeout)
	defer c.Close()
	var all admin.Authorities
	if err := c.Ask(cmd.Context(), &all, command...); err != nil {
		return err
	}
	if t.asJSON {
		return printJSON(a.out, all)
	}
	text := ""
	describe := func(role string, one *admin.Authority) {
		text += one.Certificate
		fmt.Fprintf(a.err, "%s  SHA-256 %s, until %s\n", role, printable(one.Fingerprint), time.UnixMilli(one.ExpiresMillis).UTC().Format(time.DateOnly))
	}
	describe("current", &all.Current)
	if all.Next != nil {
		describe("next   ", all.Next)
		fmt.Fprintln(a.err, "Give both certificates to all clients. Then run `quord ca rotate --finish`.")
	}
	if all.Unused {
		fmt.Fprintln(a.err, "This node shows the certificate of its --tls-cert instead: its clients need the authority of that one.")
	}
	_, err := fmt.Fprint(a.out, text)
	return err
}
