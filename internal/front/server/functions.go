package server

import "github.com/quorddb/quord/internal/serving/definitions"

// functionRead executes a subcommand of FUNCTION that changes nothing.
func (c *session) functionRead(args [][]byte, out []byte) []byte {
	reply, err := definitions.ReadFunctions(c.besideLoop(), ownArgs(args[1:])...)
	return c.appendResult(out, reply, err)
}

// functionWrite executes a subcommand of FUNCTION that changes the libraries.
func (c *session) functionWrite(args [][]byte, out []byte) []byte {
	reply, err := definitions.ChangeFunctions(c.besideLoop(), ownArgs(args))
	return c.appendResult(out, reply, err)
}
