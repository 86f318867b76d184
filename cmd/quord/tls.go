package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

// tlsFlags adds --tls and --cacert to a subcommand that has the target's other flags.
func (a *app) tlsFlags(cmd *cobra.Command, t *target) {
	var enabled bool
	var cacert string
	cmd.Flags().BoolVar(&enabled, "tls", false, "connect with TLS")
	cmd.Flags().StringVar(&cacert, "cacert", "", "connect with TLS, and trust the authorities in this `file`, as of \"quord ca\" (default QUORD_CACERT, or else the system's)")
	checkTarget := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if err := checkTarget(cmd, args); err != nil {
			return err
		}
		if t.plain {
			return nil
		}
		if !enabled && cmd.Flags().Changed("tls") {
			if cacert != "" || t.url.TLS != nil {
				return usagef("--tls=false: want neither --cacert nor rediss://")
			}
			return nil
		}
		if t.url.TLS != nil && t.url.TLS.RootCAs != nil {
			if cacert != "" {
				return usagef("--addr and --cacert both name authorities: want one")
			}
			return nil
		}
		if cacert = cmp.Or(cacert, a.variable("QUORD_CACERT")); enabled || cacert != "" {
			if err := t.url.UseTLS(cacert); err != nil {
				return usageError{err}
			}
		}
		return nil
	}
	a.certificateFlags(cmd, t)
	readFiles := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if err := readFiles(cmd, args); err != nil {
			return err
		}
		a.warnOfDamage(&t.url)
		return nil
	}
}

// warnOfDamage names the damaged blocks in the files of a login. The intact ones may work only until the next rotation.
func (a *app) warnOfDamage(l *client.Login) {
	for _, problem := range l.FileProblems() {
		fmt.Fprintf(a.err, "quord: only the intact blocks of a file are in use: %v\n", problem)
	}
}

// plainAdvice is the client.Login.PasswordAdvice for a target that keepsPlain.
const plainAdvice = "write it into the URL, or write rediss://; beside QUORD_CACERT or QUORD_CLIENT_CERT, QUORD_PASSWORD is sent only with TLS"

// keepsPlain reports whether the URL of --addr turns off the TLS that only variables ask for. It then names another server than they do, such
// as a Redis.
func (a *app) keepsPlain(cmd *cobra.Command, t *target) bool {
	return t.url.TLS == nil && !slices.ContainsFunc([]string{"tls", "cacert", "client-cert", "client-key"}, cmd.Flags().Changed) &&
		a.variable("QUORD_CACERT")+a.variable("QUORD_CLIENT_CERT") != ""
}

// certificateFlags adds --client-cert and --client-key to a subcommand that has --tls.
func (a *app) certificateFlags(cmd *cobra.Command, t *target) {
	var cert, key string
	cmd.Flags().StringVar(&cert, "client-cert", "", "connect with TLS, and show the certificate in this `file` (default QUORD_CLIENT_CERT)")
	cmd.Flags().StringVar(&key, "client-key", "", "the `file` with the key of --client-cert (default: the same file; QUORD_CLIENT_KEY beside QUORD_CLIENT_CERT)")
	checkTLS := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if err := checkTLS(cmd, args); err != nil {
			return err
		}
		enabled, _ := cmd.Flags().GetBool("tls") // the flag exists
		plain, inURL := !enabled && cmd.Flags().Changed("tls"), t.url.TLS != nil && t.url.TLS.GetClientCertificate != nil
		switch given := cert != "" || key != ""; {
		case given && plain:
			return usagef("--tls=false: want neither --client-cert nor --client-key")
		case given && inURL:
			return usagef("--addr and --client-cert both name a certificate: want one")
		case plain || inURL || t.plain:
			return nil
		case cert == "": // the variable's key belongs to its certificate
			cert, key = a.variable("QUORD_CLIENT_CERT"), cmp.Or(key, a.variable("QUORD_CLIENT_KEY"))
		}
		if cert == "" && key != "" {
			return usagef("--client-key %s: want --client-cert too", key)
		}
		if cert != "" {
			if err := t.url.UseCertificate(cert, key); err != nil {
				return usagef("--client-cert %s: %w", cert, err)
			}
		}
		return nil
	}
}

// connect connects to any node as the flags say, without logging in.
func (t *target) connect(ctx context.Context, addr string) (net.Conn, error) {
	l := t.url.At(addr)
	conn, err := l.Dial(ctx)
	if err != nil && l.TLS != nil {
		err = client.New(l, 0).Explain(ctx, err)
	}
	return conn, err
}

// printPlainClients prints the line of `quord status` about the clients that --require-tls would refuse, if there were any.
func printPlainClients(w io.Writer, p *admin.PlainClients) {
	switch {
	case p == nil || p.LastSeenSeconds < 0:
	case p.Connections > 0:
		fmt.Fprintf(w, "plain    %s without TLS from other machines, which --require-tls would refuse\n", plural(p.Connections, "connection"))
	default:
		fmt.Fprintf(w, "plain    no connection without TLS from other machines for %s\n", time.Duration(p.LastSeenSeconds)*time.Second)
	}
}
