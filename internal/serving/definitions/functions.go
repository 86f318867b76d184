package definitions

import (
	"fmt"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// ReadFunctions executes a subcommand of FUNCTION that changes nothing, and returns its reply. args begin with the subcommand.
func ReadFunctions(c *fanout.Client, args ...[]byte) ([]byte, error) {
	return fanout.Reply(askDecider(c, command.ReadFunctions(args)))
}

// ChangeFunctions executes a FUNCTION that changes the libraries in all tablets, and returns its reply. args are the whole command. Without a
// coordinator, one tablet decides, and the others get a copy of the result.
func ChangeFunctions(c *fanout.Client, args [][]byte) (reply []byte, err error) {
	change, together := command.ChangeFunctions(args[1:]), c.Rules().Coordinator
	if together {
		reply, err = fanout.ChangeTogether(c.Host, functionCommand(c, change))
	} else {
		reply, err = fanout.Reply(askDecider(c, change))
	}
	if err != nil && c.Shard != nil {
		reply, err = forgiveRepetition(c, args, err)
	}
	if err != nil || together || c.Slots().Len() == 1 {
		return reply, err
	}
	err = copyLibraries(c)
	if err != nil && pipeline.Repeatable(resp.AppendError(nil, err.Error())) { // the change stands in one tablet
		err = fmt.Errorf("%s the libraries have been changed, but not copied to all tablets: %w", request.Unknown.Word(), err)
	}
	return reply, err
}

// forgiveRepetition returns the reply of a success if a change has failed only because it was made before. A cluster-aware client sends it to
// every master.
func forgiveRepetition(c *fanout.Client, args [][]byte, failure error) ([]byte, error) {
	reply := command.RepeatedFunction(args, resp.AppendError(nil, failure.Error()), func() []byte {
		payload, _ := fanout.Parse(askDecider(c, command.ReadFunctions([][]byte{[]byte("dump")})), command.ParseText) // nil after an error
		return payload
	})
	if reply == nil {
		return nil, failure
	}
	return reply, nil
}

// askDecider sends a command to the tablet that decides about the libraries.
func askDecider(c *fanout.Client, args [][]byte) *request.Request {
	return fanout.AskSlot(c.Host, 0, functionCommand(c, args))
}

// functionCommand returns a command on the libraries, which belong to no database.
func functionCommand(c *fanout.Client, args [][]byte) request.Command {
	cmd := request.NewCommand(args...)
	cmd.RESP3 = c.RESP3
	if cmd.Spec.IsWrite() {
		cmd.Attempt = c.Attempt
	}
	return cmd
}

// copyLibraries copies the libraries from the tablet that decides to all others.
func copyLibraries(c *fanout.Client) error {
	libraries, err := fanout.Parse(askDecider(c, command.GetLibraries()), command.ParseLibraries)
	if err != nil {
		return err
	}
	return fanout.ChangeEach(c, fanout.Tablets(c.Slots()), request.NewCommand(command.SetLibraries(libraries)...), "changed")
}
