package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
)

func (a *app) users() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "users",
		Short: "The users with their loads and limits",
		Long: "Show each user's load in the last 10 to 20 seconds, summed over all nodes, and its limits on each node. Work is a share of one core.\n" +
			"The exit code is 1 if a node has not answered. ACL SETUSER and ACL DELUSER change single users.",
		Example: "  quord users --addr 10.0.0.1:6379",
		Args:    unknownVerb,
	}
	a.showUsers(cmd)
	cmd.AddCommand(a.usersLimit(), a.usersLoad(), a.usersDump())
	return cmd
}

func (a *app) usersLoad() *cobra.Command {
	var replace, dryRun bool
	cmd := &cobra.Command{
		Use:   "load FILE",
		Short: "Store the users of a users.acl",
		Long: "Store the users of a users.acl in the place of those with the same names: all of them, or none after an error.\n" +
			"The passwords are hashed here, and are not sent. FILE may be - for the standard input.",
		Example: "  quord users load users.acl --replace --dry-run",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().BoolVar(&replace, "replace", false, "delete the users that the file lacks, except for the default user")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "say what would happen, and change nothing")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		text, err := a.hashedUsers(args[0])
		if err != nil {
			return err
		}
		load := []any{"QUORD.USERS", "LOAD", text}
		if replace {
			load = append(load, "REPLACE")
		}
		verbs := [2]string{"stored", "deleted"}
		if dryRun {
			load, verbs = append(load, "DRYRUN"), [2]string{"would store", "would delete"}
		}
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		if replace && !dryRun {
			err := a.confirm(cmd.Context(), usersStep, func() (string, error) {
				var would admin.LoadedUsers
				if err := c.Ask(cmd.Context(), &would, append(load, "DRYRUN")...); err != nil || len(would.Deleted) == 0 {
					return "", err
				}
				return "would delete " + strings.Join(would.Deleted, ", "), nil
			})
			if err != nil {
				return err
			}
		}
		done := admin.LoadedUsers{Stored: []string{}, Deleted: []string{}}
		if err := c.Ask(cmd.Context(), &done, load...); err != nil {
			return err
		}
		if dryRun && len(done.Deleted) > 0 {
			defer a.nameCost(usersStep, "")
		}
		warnOfOpenUsers(a.err, text)
		if t.asJSON {
			return printJSON(a.out, done)
		}
		for i, names := range [][]string{done.Stored, done.Deleted} {
			for _, name := range names {
				fmt.Fprintln(a.out, verbs[i], escaped(name))
			}
		}
		return nil
	}
	return cmd
}

// warnOfOpenUsers warns of the users in a file that need no password.
func warnOfOpenUsers(w io.Writer, file string) {
	users, _ := command.RuleTable().ParseFile(file, auth.HashLike) // a node has accepted the file
	for _, u := range users {
		switch {
		case !u.Enabled || !u.NoPassword:
		case u.Name == acl.Default:
			fmt.Fprintln(w, "quord: warning: the user default has `nopass`, which takes the place of its password: "+
				"anybody can then connect to the nodes that run without --password")
		default:
			fmt.Fprintf(w, "quord: warning: the user %s has `nopass`: anybody can then connect under this name\n", escaped(u.Name))
		}
	}
}

// hashedUsers returns the users of a file with slow hashes in the place of their passwords.
func (a *app) hashedUsers(name string) (string, error) {
	in := a.in
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return "", err
		}
		defer f.Close()
		in = f
	}
	text, err := io.ReadAll(io.LimitReader(in, acl.MaxFile+1))
	if err != nil {
		return "", err
	}
	users, err := command.RuleTable().ParseFile(string(text), auth.HashLike)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	if len(users) == 0 {
		return "", fmt.Errorf("%s has no users: want lines such as `user NAME on >PASSWORD ~* +@all`", name)
	}
	var hashed strings.Builder
	for _, u := range users {
		hashed.WriteString(u.Lines())
	}
	return hashed.String(), nil
}

func (a *app) usersDump() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "dump",
		Short: "Print the users as a file for load",
		Long: "Print the users as a file for `quord users load`. It has the hashes of their passwords, and lacks the default user until that is changed.\n" +
			"Redis can read the file, so it lacks the limits of users.",
		Example: "  quord users dump > users.acl",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		reply, err := c.Do(cmd.Context(), "QUORD.USERS", "DUMP")
		if err != nil {
			return err
		}
		lines := strings.FieldsFunc(fmt.Sprint(reply), func(r rune) bool { return r == '\n' })
		all := len(lines)
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, acl.LimitWord+" ") })
		if len(lines) < all {
			fmt.Fprintf(a.err, "quord: the file lacks the limits of %s, which `quord users` shows\n", plural(all-len(lines), "user"))
		}
		if t.asJSON {
			return printJSON(a.out, map[string]any{"users": lines})
		}
		for _, line := range lines {
			if _, err := fmt.Fprintln(a.out, line); err != nil {
				return err
			}
		}
		return nil
	}
	return cmd
}
