package server

import (
	"sync"

	"github.com/quorddb/quord/internal/redis/command"
)

// Some clients ask for COMMAND or COMMAND DOCS at each connect. These replies are long and never change, so each is built once.
var allInfos, allDocs = describeAll("info"), describeAll("docs")

// description holds a reply in both versions of the protocol.
type description struct{ resp2, resp3 func() []byte }

func describeAll(subcommand string) description {
	build := func() []byte { return command.AppendCommand(nil, [][]byte{[]byte("command"), []byte(subcommand)}) }
	return description{resp2: sync.OnceValue(func() []byte { return appendRESP2(nil, build()) }), resp3: sync.OnceValue(build)}
}

func (d description) in(proto uint8) []byte {
	if proto == 3 {
		return d.resp3()
	}
	return d.resp2()
}

// describeCommands implements COMMAND and its subcommands. The reply is already in the protocol of the session.
func describeCommands(c *session, args [][]byte, out []byte) []byte {
	switch {
	case len(args) == 1 || len(args) == 2 && is(args[1], "info"):
		return append(out, allInfos.in(c.proto)...)
	case len(args) == 2 && is(args[1], "docs"):
		return append(out, allDocs.in(c.proto)...)
	case c.proto == 3:
		return command.AppendCommand(out, args)
	}
	return appendRESP2(out, command.AppendCommand(nil, args))
}
