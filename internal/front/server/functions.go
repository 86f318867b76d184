package server

import (
	"bytes"
	"strconv"

	"github.com/quorddb/quord/internal/front/fanout"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// functionRead executes a subcommand of FUNCTION that changes nothing.
func (c *session) functionRead(args [][]byte, out []byte) []byte {
	return c.askDecider("_functionread", args, out)
}

// functionWrite changes the libraries of functions. One tablet decides, and the others get a copy of the result.
func (c *session) functionWrite(args [][]byte, out []byte) []byte {
	before := len(out)
	out = c.askDecider("_function", args, out)
	if isError(out[before:]) || c.srv.backend.Slots().Len() == 1 {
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
	own := [][]byte{[]byte(name)} // the node may read a failed request after the session has reused its buffer
	for _, a := range args[1:] {
		own = append(own, bytes.Clone(a))
	}
	cmd := request.NewCommand(own...)
	cmd.RESP3 = c.proto == 3
	reply, problem := fanout.Answer(c.srv.askSlot(0, cmd))
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return append(out, reply...)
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
	reply = c.changeAll(cmd, "changed", nil)
	if isError(reply) {
		return string(reply[1 : len(reply)-2])
	}
	return ""
}
