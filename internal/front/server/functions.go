package server

import (
	"bytes"
	"strconv"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// functionRead executes a subcommand of FUNCTION that changes nothing.
func (c *session) functionRead(args [][]byte, out []byte) []byte {
	return c.askDecider("_functionread", args, out)
}

// functionWrite changes the libraries of functions in all tablets. Without a coordinator, one tablet decides, and the others get a
// copy of the result.
func (c *session) functionWrite(args [][]byte, out []byte) []byte {
	before, together := len(out), c.srv.backend.Rules().Coordinator
	if together {
		out = appendAnswer(out, c.srv.fanout.ChangeTogether(c.functionCommand("_function", args)))
	} else {
		out = c.askDecider("_function", args, out)
	}
	if c.clusterAware && isError(out[before:]) {
		reply := command.RepeatedFunction(args, out[before:], func() []byte {
			payload, _, _ := resp.BulkAt(c.askDecider("_functionread", [][]byte{nil, []byte("dump")}, nil)) // nil after an error
			return payload
		})
		if reply != nil {
			out = append(out[:before], reply...)
		}
	}
	if together || isError(out[before:]) || c.srv.backend.Slots().Len() == 1 {
		return out
	}
	problem := c.copyLibraries()
	if pipeline.Repeatable([]byte("-" + problem)) { // the change stands in one tablet
		problem = request.Unknown.Word() + " the libraries have been changed, but not copied to all tablets: " + problem
	}
	if problem != "" {
		return resp.AppendError(out[:before], problem)
	}
	return out
}

// askDecider sends FUNCTION to the tablet that decides about the libraries.
func (c *session) askDecider(name string, args [][]byte, out []byte) []byte {
	return appendAnswer(out, c.srv.askSlot(0, c.functionCommand(name, args)))
}

// functionCommand returns the internal command with the arguments of FUNCTION.
func (c *session) functionCommand(name string, args [][]byte) request.Command {
	own := [][]byte{[]byte(name)} // the node may read a failed request after the session has reused its buffer
	for _, a := range args[1:] {
		own = append(own, bytes.Clone(a))
	}
	cmd := request.NewCommand(own...)
	cmd.RESP3 = c.proto == 3
	if cmd.Spec.IsWrite() {
		cmd.Attempt = c.pipeline.Attempt
	}
	return cmd
}

// copyLibraries copies the libraries from the tablet that decides to all others. problem is the text of an error.
func (c *session) copyLibraries() (problem string) {
	reply := c.askDecider("_libraries", [][]byte{nil}, nil)
	_, rest, err := resp.Elements(reply)
	var changes int64
	if err == nil {
		changes, rest, err = resp.IntAt(rest)
	}
	var payload []byte
	if err == nil {
		payload, _, err = resp.BulkAt(rest)
	}
	if err != nil {
		return string(reply[1 : len(reply)-2])
	}
	cmd := request.NewCommand([]byte("_setlibraries"), strconv.AppendInt(nil, changes, 10), payload)
	reply = c.changeAll(cmd, c.srv.fanout.Tablets(), "changed", nil)
	if isError(reply) {
		return string(reply[1 : len(reply)-2])
	}
	return ""
}
