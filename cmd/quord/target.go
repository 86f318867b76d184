package main

import (
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/client"
)

// target is the node that a subcommand talks to, and the output format.
type target struct {
	addr     string
	password string
	asJSON   bool
}

// targetFlags adds the flags for talking to a node to cmd.
func (a *app) targetFlags(cmd *cobra.Command) *target {
	t := &target{}
	cmd.Flags().StringVar(&t.addr, "addr", "127.0.0.1:6379", "the node's address for Redis clients, `host:port`")
	cmd.Flags().StringVar(&t.password, "password", "", "the default user's password (default QUORD_PASSWORD)")
	jsonFlag(cmd, &t.asJSON)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if _, _, err := net.SplitHostPort(t.addr); err != nil {
			return usagef("--addr %q: want host:port", t.addr)
		}
		if !cmd.Flags().Changed("password") {
			t.password = a.variable("QUORD_PASSWORD")
		}
		return nil
	}
	return t
}

func (a *app) variable(name string) string {
	value := ""
	for _, e := range a.environ {
		if v, ok := strings.CutPrefix(e, name+"="); ok {
			value = v
		}
	}
	return value
}

// dial returns a client for the node. within is the timeout for a reply; 0 means none.
func (t *target) dial(within time.Duration) *client.Client {
	return client.New(client.Login{Addr: t.addr, Password: t.password, Protocol: 3}, within)
}
