package main

import (
	"crypto/rand"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cluster/jointoken"
	"github.com/quorddb/quord/internal/node/config"
)

// newToken is the output of token new with --json.
type newToken struct {
	Token string `json:"token"`
	admin.JoinToken
}

func (a *app) token() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Tokens with which new nodes join",
		Long: "A new node needs a join token, unless it is on loopback and there is no password: `quord serve --join ... --token-file FILE`,\n" +
			"or QUORD_TOKEN. Nodes that have joined do not need it any more.",
		Args: unknownVerb,
		RunE: missingVerb,
	}
	cmd.AddCommand(a.tokenNew(), a.tokenList(), a.tokenRevoke())
	return cmd
}

func (a *app) tokenNew() *cobra.Command {
	var ttl time.Duration
	var uses int
	cmd := &cobra.Command{
		Use:   "new",
		Short: "Make a token and print it",
		Long: "Make a token and print it. The token is made here, and the cluster gets only the part with which it can check the token.\n" +
			"So the token itself is not sent, and cannot be shown again.",
		Example: "  quord token new --ttl 10m --uses 1 > token",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().DurationVar(&ttl, "ttl", time.Hour, "how long nodes can join with it; 0 means until it is revoked")
	config.AcceptDays(cmd.Flags())
	cmd.Flags().IntVar(&uses, "uses", 0, "how many nodes can join with it; 0 means any number")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if ttl < 0 || ttl > 0 && ttl < time.Second || uses < 0 {
			return usagef("--ttl %v --uses %d: want 0 or at least 1s, and a number from 0", ttl, uses)
		}
		var token jointoken.Token
		rand.Read(token[:]) //nolint:errcheck // never fails
		v := token.Verifier()
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		var all admin.JoinTokens
		if err := c.Ask(cmd.Context(), &all, "QUORD.TOKEN", "ADD", v.Text(), ttl.Milliseconds(), uses); err != nil {
			return err
		}
		made := newToken{Token: token.Text(), JoinToken: admin.JoinToken{ID: v.ID(), UsesLeft: uses}}
		for _, other := range all.Tokens {
			if other.ID == made.ID {
				made.JoinToken = other
			}
		}
		if t.asJSON {
			return printJSON(a.out, made)
		}
		fmt.Fprintln(a.out, made.Token)
		return nil
	}
	return cmd
}

func (a *app) tokenList() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "The tokens that are valid",
		Example: "  quord token list --json",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		var all admin.JoinTokens
		if err := c.Ask(cmd.Context(), &all, "QUORD.TOKEN", "LIST"); err != nil {
			return err
		}
		if t.asJSON {
			return printJSON(a.out, all)
		}
		rows := [][]string{{"TOKEN", "EXPIRES", "NODES LEFT"}}
		for _, token := range all.Tokens {
			row := []string{token.ID, "never", "any"}
			if token.ExpiresMillis != 0 {
				row[1] = time.UnixMilli(token.ExpiresMillis).UTC().Format(time.RFC3339)
			}
			if token.UsesLeft != 0 {
				row[2] = fmt.Sprint(token.UsesLeft)
			}
			rows = append(rows, row)
		}
		return table(a.out, rows)
	}
	return cmd
}

func (a *app) tokenRevoke() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revoke TOKEN",
		Short: "End a token",
		Long: "No further node can join with the token. Nodes that have joined with it stay.\n\n" +
			"TOKEN is the id that `quord token list` shows, a unique prefix of it, or the token itself.",
		Example: "  quord token revoke 5f3a",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		id := args[0]
		if token, err := jointoken.Parse(id); err == nil {
			id = token.String()
		}
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		reply, err := c.Do(cmd.Context(), "QUORD.TOKEN", "REVOKE", id)
		if err != nil {
			return err
		}
		if t.asJSON {
			return printJSON(a.out, map[string]any{"id": id, "answer": reply})
		}
		fmt.Fprintln(a.out, reply)
		return nil
	}
	return cmd
}
