package main

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/front/authority"
	"github.com/quorddb/quord/internal/node/config"
)

func (a *app) ca() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "Print the certificate with which clients verify the nodes",
		Long: "Print the certificate of the cluster's authority, and its fingerprint on standard error. During a rotation there are two.\n\n" +
			"Run this on a node, or compare the fingerprint with the one in a node's log. If the node requires TLS, the certificate comes from\n" +
			"its directory: that of the YAML file in --addr, of QUORD_DIR, or the default one. --dir names another, and needs no connection.",
		Example: "  quord ca > ca.pem\n  redis-cli --tls --cacert ca.pem",
		Args:    unknownVerb,
	}
	t := a.targetFlags(cmd)
	var dir string
	cmd.Flags().StringVar(&dir, "dir", "", "read the certificate from this `directory` of a node, instead of asking one")
	prepare := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, given []string) error {
		if dir != "" {
			return nil // QUORD_CACERT may name the file that this command is about to write
		}
		return prepare(cmd, given)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		var all admin.Authorities
		if dir != "" {
			all, err = authority.Read(dir)
		} else if all, err = askAuthorities(cmd, t, "QUORD.CA"); client.LacksAuthority(err) && (t.url.TLS == nil || t.url.TLS.RootCAs == nil) {
			all, err = a.askWithOwnAuthority(cmd, t)
		}
		if err != nil {
			return err
		}
		return a.printAuthorities(t, all)
	}
	cmd.AddCommand(a.caRotate())
	return cmd
}

// askWithOwnAuthority asks a node with TLS, and trusts the authority in the directory of this machine's node. The connection shows that
// the directory is not that of another cluster.
func (a *app) askWithOwnAuthority(cmd *cobra.Command, t *target) (all admin.Authorities, err error) {
	const remedy = "on the node's machine, run `quord ca --dir` with its directory"
	dir, err := config.DirOf(t.settings, a.environ)
	if err == nil {
		err = t.url.UseTLS(filepath.Join(dir, authority.File))
	}
	if err != nil {
		return all, fmt.Errorf("%s requires TLS, and its authority is unknown here (%w): %s", t.addr, err, remedy)
	}
	if all, err = askAuthorities(cmd, t, "QUORD.CA"); client.LacksAuthority(err) {
		err = fmt.Errorf("%s requires TLS, and has --tls-cert or another authority than that in %s: %s", t.addr, dir, remedy)
	}
	return all, err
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
		step := "ROTATE"
		switch {
		case finish && cancel:
			return usagef("--finish and --cancel: want one of them")
		case finish:
			a.mention("the old authority is dropped, and clients that trust only that one can no longer connect")
			step = "FINISH"
		case cancel:
			step = "CANCEL"
		}
		all, err := askAuthorities(cmd, t, "QUORD.CA", step)
		if err != nil {
			return err
		}
		return a.printAuthorities(t, all)
	}
	return cmd
}

// askAuthorities sends a command, and returns the authorities in its reply.
func askAuthorities(cmd *cobra.Command, t *target, command ...any) (all admin.Authorities, err error) {
	c := t.dial(client.ReplyTimeout)
	defer c.Close()
	err = c.Ask(cmd.Context(), &all, command...)
	return all, err
}

func (a *app) printAuthorities(t *target, all admin.Authorities) error {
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
