package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// habits maps the flags of redis-cli to ours.
var habits = []struct {
	flags string
	ours  string // the flag that a verb needs for the advice
	write string
}{
	{"-h -p --host --hostname --port", "addr", "--addr HOST:PORT"},
	{"-a --pass --auth --askpass", "addr", "--password PASSWORD, or set QUORD_PASSWORD"},
	{"--user --username", "addr", "--user USER"},
	{"-u --uri --url", "addr", "--addr redis://USER:PASSWORD@HOST:PORT"},
	{"-s --socket", "addr", "--addr unix:///PATH"},
	{"-c --cluster", "addr", "only --addr: the other nodes are found"},
	{"--cert --key --insecure --sni", "addr", "a URL such as rediss://HOST:PORT?cacert=FILE&cert=FILE&key=FILE"},
	{"-n --database", "db", "--db NUMBER"},
	{"--pattern", "match", "--match PATTERN"},
}

// habit returns an error that names our flag for one of redis-cli, or nil if it is none.
func habit(cmd *cobra.Command, flag string) error {
	if cmd.Name() == "serve" || cmd.Name() == "bench" && (flag == "-c" || flag == "-n") { // these mean something else there
		return nil
	}
	for _, h := range habits {
		switch {
		case !slices.Contains(strings.Fields(h.flags), flag):
		case !cmd.HasParent():
			return usagef("unknown flag: %s: after the verb, write %s", flag, h.write)
		case cmd.Flags().Lookup(h.ours) != nil:
			return usagef("unknown flag: %s: write %s", flag, h.write)
		}
	}
	return nil
}

// typedFlag returns an unknown flag without the letters after it, which may be a password.
func typedFlag(unknown *pflag.NotExistError) string {
	if unknown.GetSpecifiedShortnames() != "" {
		return "-" + unknown.GetSpecifiedName()
	}
	return "--" + unknown.GetSpecifiedName()
}

// hostAfterH returns an error if -h is followed by a host. Otherwise the command would print its help, and succeed.
func hostAfterH(root *cobra.Command, args []string) (*cobra.Command, error) {
	at, end := slices.Index(args, "-h"), slices.Index(args, "--")
	if at < 0 || at == len(args)-1 || end >= 0 && end < at || strings.HasPrefix(args[at+1], "-") {
		return nil, nil
	}
	cmd, _, err := root.Find(args[:at])
	if err != nil {
		return nil, nil // the command reports that
	}
	if next, _, _ := cmd.Find(args[at+1 : at+2]); next != cmd { // the help of a verb
		return nil, nil
	}
	return cmd, habit(cmd, "-h")
}
