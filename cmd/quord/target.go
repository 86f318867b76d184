package main

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/spf13/cobra"
)

// nodeVariable stands for --addr. QUORD_ADDR cannot: it is the address at which `quord serve` listens, and set for that in many environments.
const nodeVariable = "QUORD_NODE"

// target is the node that a subcommand talks to, and the output format.
type target struct {
	addr     string // host:port, once the flags are checked
	user     string
	password string
	asJSON   bool

	url      client.Login // all that --addr says
	named    bool         // --addr names a database
	database int          // see databaseFlag
	source   string       // "--addr" or nodeVariable
	settings string       // the node's YAML file, if the address is from there
	plain    bool         // see keepsPlain
}

// targetFlags adds the flags for talking to a node to cmd.
func (a *app) targetFlags(cmd *cobra.Command) *target {
	t := &target{}
	cmd.Flags().StringVar(&t.addr, "addr", "127.0.0.1:6379", "the node's address for Redis clients: `host:port`, a host, a redis:// URL, or the path of the node's YAML file; without it, "+nodeVariable+" counts")
	cmd.Flags().StringVar(&t.user, "user", "", "log in as this user (default QUORD_USER, or else the default user)")
	cmd.Flags().StringVar(&t.password, "password", "", "the user's password (default QUORD_PASSWORD)")
	jsonFlag(cmd, &t.asJSON)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		t.source = "--addr"
		if addr := a.variable(nodeVariable); addr != "" && !cmd.Flags().Changed("addr") {
			t.source, t.addr = nodeVariable, addr
		}
		if settingsFile.MatchString(t.addr) {
			t.settings = t.addr
		}
		if t.url, t.named, err = a.parseAddress(t.addr); err != nil {
			return usagef("%s: %w", t.source, err) // without the value, which may contain a password
		}
		if t.source == nodeVariable {
			t.yieldToFlags(cmd)
		}
		ownURL := t.source != nodeVariable && t.settings == "" && strings.Contains(t.addr, ":/")
		t.addr = t.url.Addr
		user, password := a.variable("QUORD_USER"), a.variable("QUORD_PASSWORD")
		if ownURL && t.url.Password != "" {
			user = ""
		}
		if t.plain = ownURL && a.keepsPlain(cmd, t); t.plain { // the password of the variables is meant for TLS
			user, password, t.url.PasswordAdvice = "", "", plainAdvice
		}
		if t.user != "" && t.url.User != "" && t.user != t.url.User {
			return usagef("--addr and --user have different users: want one")
		}
		t.url.User = cmp.Or(t.user, t.url.User, user)
		switch given := cmd.Flags().Changed("password"); {
		case given && t.url.Password != "" && t.url.Password != t.password:
			return usagef("--addr and --password have different passwords: want one")
		case t.url.Password != "":
			t.password = t.url.Password
		case !given:
			t.password = password
		}
		return nil
	}
	a.tlsFlags(cmd, t)
	return t
}

// settingsFile matches the path of a node's settings. No host has a slash, and every URL has a colon.
var settingsFile = regexp.MustCompile(`^[^:@]*/[^:@]*\.ya?ml$`)

// parseAddress is like client.ParseAddress, but also takes the path of a node's settings. So the units of the packages find their node.
func (a *app) parseAddress(text string) (l client.Login, named bool, err error) {
	if settingsFile.MatchString(text) {
		if text, err = config.AddrOf(text, a.environ); err != nil {
			return client.Login{}, false, err
		}
	}
	return client.ParseAddress(text)
}

// described returns the address, and says if it comes from the environment.
func (t *target) described() string {
	if t.source == nodeVariable {
		return t.addr + ", which " + nodeVariable + " names"
	}
	return t.addr
}

// yieldToFlags drops the parts of the URL for which the command line has flags, because a flag overrides a variable. The URL's password
// is not sent for another user.
func (t *target) yieldToFlags(cmd *cobra.Command) {
	if t.user != "" && t.user != cmp.Or(t.url.User, "default") {
		t.url.User, t.url.Password = "", ""
	}
	if cmd.Flags().Changed("password") {
		t.url.Password = ""
	}
	if cmd.Flags().Changed("db") {
		t.url.Database, t.named = 0, false
	}
}

// databaseFlag adds --db to a subcommand that has the target's flags. Without it, t.database is the database that --addr
// names, or else the default. A default of -1 stands for all databases.
func (t *target) databaseFlag(cmd *cobra.Command, byDefault int, usage string) {
	cmd.Flags().IntVar(&t.database, "db", byDefault, usage)
	checkTarget := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if err := checkTarget(cmd, args); err != nil {
			return err
		}
		switch given := cmd.Flags().Changed("db"); {
		case t.database < byDefault:
			return usagef("--db %d: want the number of a database, from 0", t.database)
		case t.named && given && t.database != t.url.Database:
			return usagef("--db %d: --addr names the database %d: want one", t.database, t.url.Database)
		case t.named:
			t.database = t.url.Database
		}
		return nil
	}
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

// login returns how to log in at the node, with a version of the protocol.
func (t *target) login(protocol int) client.Login {
	l := t.url.At(t.addr)
	l.Password, l.Protocol = t.password, protocol
	return l
}

// dial returns a client for the node. within is the timeout for a reply; 0 means none.
func (t *target) dial(within time.Duration) *client.Client { return client.New(t.login(3), within) }

// data returns the servers that hold the keys.
func (t *target) data() *deployment.Deployment { return deployment.New(t.login(3)) }
